# Generated from charts/monitoring/ by npm run generate. Do not edit.
groups:
  - name: edgestore.gateways
    rules:
      - alert: FleetHubDown
        expr: (sum by (namespace, job) (edgestore_fleet_gateway_ready) or sum by (namespace, job) (last_over_time(edgestore_fleet_gateway_ready[1d]) * 0)) == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: No gateway of a fleet serves its sites.
          description: No gateway of {{ $labels.job }} has been ready for 5 minutes. The sites work on alone.
          runbook_url: https://edgestore.dev/docs/runbooks/FleetHubDown.md
      - alert: FleetSiteDisconnected
        expr: max by (namespace, job, site) (edgestore_fleet_site_connected) == 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A site has no link to its hub.
          description: '{{ $labels.site }} has had no link for 15 minutes. The hub shows its last known objects.'
          runbook_url: https://edgestore.dev/docs/runbooks/FleetSiteDisconnected.md
      - alert: FleetSiteBehind
        expr: (max by (namespace, job, site) (edgestore_fleet_site_pending) > 100) and max by (namespace, job, site) (edgestore_fleet_site_connected) == 1
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: The changes of a connected site do not get through.
          description: '{{ $value }} objects of {{ $labels.site }} wait to cross, although it is connected.'
          runbook_url: https://edgestore.dev/docs/runbooks/FleetSiteBehind.md
      - alert: FleetObjectsRefused
        expr: max by (namespace, job, site) (edgestore_fleet_site_refused) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Objects cannot cross between a site and its hub.
          description: '{{ $value }} objects of {{ $labels.site }} cannot cross. All its other objects do.'
          runbook_url: https://edgestore.dev/docs/runbooks/FleetObjectsRefused.md
      - alert: FleetRolloutStopped
        expr: max by (namespace, job) (edgestore_fleet_rollouts_stopped) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The rollout of an application has stopped.
          description: '{{ $value }} rollouts of {{ $labels.job }} have been stopped for 15 minutes.'
          runbook_url: https://edgestore.dev/docs/runbooks/FleetRolloutStopped.md
