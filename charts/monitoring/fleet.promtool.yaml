# Tests when each alert of a fleet fires: `promtool test rules charts/monitoring/fleet.promtool.yaml`.
rule_files: [../edgestore-hub/rules/edgestore-fleet.yaml]
evaluation_interval: 1m

tests:
  - name: FleetHubDown, if all gateways are unready or gone, but not while one serves
    interval: 1m
    input_series:
      - series: 'edgestore_fleet_gateway_ready{namespace="ns", job="unready", instance="g-0"}'
        values: '1x10 0x50'
      - series: 'edgestore_fleet_gateway_ready{namespace="ns", job="gone", instance="g-1"}'
        values: '1x10'
      - series: 'edgestore_fleet_gateway_ready{namespace="ns", job="half", instance="g-2"}'
        values: '1x10 0x50'
      - series: 'edgestore_fleet_gateway_ready{namespace="ns", job="half", instance="g-3"}'
        values: '1x60'
    alert_rule_test:
      - { alertname: FleetHubDown, eval_time: 14m, exp_alerts: [] }
      - alertname: FleetHubDown
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: critical, namespace: ns, job: unready }
            exp_annotations:
              summary: No gateway of a fleet serves its sites.
              description: 'No gateway of unready has been ready for 5 minutes. The sites work on alone.'
              runbook_url: https://edgestore.dev/docs/runbooks/FleetHubDown.md
          - exp_labels: { severity: critical, namespace: ns, job: gone }
            exp_annotations:
              summary: No gateway of a fleet serves its sites.
              description: 'No gateway of gone has been ready for 5 minutes. The sites work on alone.'
              runbook_url: https://edgestore.dev/docs/runbooks/FleetHubDown.md

  - name: FleetSiteDisconnected, once for all gateways, and not for a short break
    interval: 1m
    input_series:
      - series: 'edgestore_fleet_site_connected{namespace="ns", job="hub", instance="g-0", site="berlin"}'
        values: '1x10 0x50'
      - series: 'edgestore_fleet_site_connected{namespace="ns", job="hub", instance="g-1", site="berlin"}'
        values: '1x10 0x50'
      - series: 'edgestore_fleet_site_connected{namespace="ns", job="hub", instance="g-0", site="paris"}'
        values: '1x20 0x10 1x30'
    alert_rule_test:
      - { alertname: FleetSiteDisconnected, eval_time: 20m, exp_alerts: [] }
      - alertname: FleetSiteDisconnected
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: ns, job: hub, site: berlin }
            exp_annotations:
              summary: A site has no link to its hub.
              description: 'berlin has had no link for 15 minutes. The hub shows its last known objects.'
              runbook_url: https://edgestore.dev/docs/runbooks/FleetSiteDisconnected.md

  - name: FleetSiteBehind, but not for a short backlog or a disconnected site
    interval: 1m
    input_series:
      - series: 'edgestore_fleet_site_connected{namespace="ns", job="hub", instance="g-0", site="berlin"}'
        values: '1x60'
      - series: 'edgestore_fleet_site_pending{namespace="ns", job="hub", instance="g-0", site="berlin"}'
        values: '500x60'
      - series: 'edgestore_fleet_site_connected{namespace="ns", job="hub", instance="g-0", site="paris"}'
        values: '1x60'
      - series: 'edgestore_fleet_site_pending{namespace="ns", job="hub", instance="g-0", site="paris"}'
        values: '5x60'
      - series: 'edgestore_fleet_site_connected{namespace="ns", job="hub", instance="g-0", site="rome"}'
        values: '0x60'
      - series: 'edgestore_fleet_site_pending{namespace="ns", job="hub", instance="g-0", site="rome"}'
        values: '500x60'
    alert_rule_test:
      - { alertname: FleetSiteBehind, eval_time: 25m, exp_alerts: [] }
      - alertname: FleetSiteBehind
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: ns, job: hub, site: berlin }
            exp_annotations:
              summary: The changes of a connected site do not get through.
              description: '500 objects of berlin wait to cross, although it is connected.'
              runbook_url: https://edgestore.dev/docs/runbooks/FleetSiteBehind.md

  - name: FleetObjectsRefused, but not for a site without any
    interval: 1m
    input_series:
      - series: 'edgestore_fleet_site_refused{namespace="ns", job="hub", instance="g-0", site="berlin"}'
        values: '2x60'
      - series: 'edgestore_fleet_site_refused{namespace="ns", job="hub", instance="g-0", site="paris"}'
        values: '0x60'
    alert_rule_test:
      - { alertname: FleetObjectsRefused, eval_time: 10m, exp_alerts: [] }
      - alertname: FleetObjectsRefused
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: ns, job: hub, site: berlin }
            exp_annotations:
              summary: Objects cannot cross between a site and its hub.
              description: '2 objects of berlin cannot cross. All its other objects do.'
              runbook_url: https://edgestore.dev/docs/runbooks/FleetObjectsRefused.md

  - name: FleetRolloutStopped, once for all gateways
    interval: 1m
    input_series:
      - series: 'edgestore_fleet_rollouts_stopped{namespace="ns", job="hub", instance="g-0"}'
        values: '2x60'
      - series: 'edgestore_fleet_rollouts_stopped{namespace="ns", job="hub", instance="g-1"}'
        values: '0x60'
    alert_rule_test:
      - { alertname: FleetRolloutStopped, eval_time: 10m, exp_alerts: [] }
      - alertname: FleetRolloutStopped
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: ns, job: hub }
            exp_annotations:
              summary: The rollout of an application has stopped.
              description: '2 rollouts of hub have been stopped for 15 minutes.'
              runbook_url: https://edgestore.dev/docs/runbooks/FleetRolloutStopped.md
