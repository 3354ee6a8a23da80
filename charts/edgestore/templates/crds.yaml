{{- /* Generated from crds/ by npm run generate. Do not edit. */ -}}
{{- if .Values.crds.enabled }}
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  labels:
    {{- include "edgestore.labels" . | nindent 4 }}
  {{- if .Values.crds.keep }}
  annotations:
    helm.sh/resource-policy: keep
  {{- end }}
  name: edgestores.edgestore.dev
spec:
  group: edgestore.dev
  scope: Namespaced
  names:
    kind: EdgeStore
    listKind: EdgeStoreList
    plural: edgestores
    singular: edgestore
    shortNames:
      - est
    categories:
      - edgestore
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
        scale:
          specReplicasPath: .spec.replicas
          statusReplicasPath: .status.replicas
          labelSelectorPath: .status.selector
      additionalPrinterColumns:
        - name: Desired
          type: integer
          jsonPath: .spec.replicas
          description: Desired number of replicas
        - name: Ready
          type: integer
          jsonPath: .status.readyReplicas
          description: Number of replicas that are ready
        - name: Synced
          type: string
          jsonPath: .status.conditions[?(@.type=='Synced')].status
          description: Whether every replica has caught up with the others
        - name: Status
          type: string
          jsonPath: .status.phase
          description: Summary of the conditions
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since the EdgeStore was created
        - name: Reason
          type: string
          jsonPath: .status.reason
          description: Why the EdgeStore is degraded or not ready
        - name: Primary
          type: string
          jsonPath: .status.primary
          description: The pod of the primary
          priority: 1
        - name: Cluster
          type: string
          jsonPath: .status.clusterId
          description: Cluster ID
          priority: 1
        - name: Image
          type: string
          jsonPath: .status.image
          description: Container image of the replicas
          priority: 1
        - name: Last backup
          type: date
          jsonPath: .status.backup.lastSuccessTime
          description: Age of the last backup
          priority: 1
        - name: Group
          type: string
          jsonPath: .status.group
          description: The group that the replicas have formed
          priority: 1
        - name: Open
          type: string
          jsonPath: .status.conditions[?(@.type=='OpenToAll')].status
          description: Whether any pod can read and delete all data
          priority: 1
        - name: Group kind
          type: string
          jsonPath: .status.groupKind
          description: Whether the group needs a quorum
          priority: 1
      schema:
        openAPIV3Schema:
          type: object
          description: EdgeStore is a datastore with the etcd v3 API. Each replica serves reads and writes on its own, and the replicas converge.
          properties:
            apiVersion:
              type: string
              description: API group and version of this object.
            kind:
              type: string
              description: 'Kind of this object: EdgeStore.'
            metadata:
              type: object
            spec:
              type: object
              description: Specification of the desired state of the EdgeStore.
              default:
                replicas: 3
                paused: false
                hibernated: false
                storage:
                  size: 1Gi
                  retention: Retain
                tls:
                  client:
                    source: SelfSigned
                    clientCertAuth: false
                  peer:
                    source: SelfSigned
                compaction:
                  mode: periodic
                  retention: 10m
                writeAcks: 1
                slotBase: 0
                drainTimeout: 10m
                progressDeadline: 10m
                probeInterval: 10m
                terminationGracePeriodSeconds: 60
                service:
                  type: ClusterIP
                  sessionAffinity: ClientIP
                  perReplica: true
                  perReplicaType: ClusterIP
                  perReplicaPeerPort: false
                podDisruptionBudget:
                  enabled: true
                monitoring:
                  enabled: false
                  kind: PodMonitor
                  interval: 30s
                networkPolicy:
                  enabled: true
                logLevel: info
              properties:
                replicas:
                  type: integer
                  description: >-
                    Desired number of replicas. If autoscaling is set, only the autoscaler changes the number: the operator ignores other changes of this field
                    and reverts them, so leave it out of manifests. Defaults to 3.
                  default: 3
                  format: int32
                  minimum: 1
                  maximum: 64
                group:
                  type: string
                  description: >-
                    Makes the replicas a group with this name. A group behaves like one etcd: clients may use any replica through the Service NAME-client, and
                    added replicas take over reads and watches. Set it if the replicas are at one site, because each write waits for a second replica. In a
                    federation, each EdgeStore needs another name. It can be added, but not changed, and removed only from a merging group. If unset, each
                    replica has its own revisions, and compare-and-swap, locks and elections need the Service NAME-primary.
                  pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                  maxLength: 63
                  x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: 'group cannot be renamed: during the rolling update, there would be two groups'
                withoutQuorum:
                  type: string
                  description: >-
                    What the replicas of a group do when they reach no majority. stop makes a quorum group, which is as safe as etcd, and needs three replicas
                    to survive the loss of one. continue makes a merging group, in which each part goes on alone, so that two clients can hold one lock. It can
                    be changed while the group serves. If unset, a group keeps its kind and a new one merges, except that writeAcks above 1 makes a quorum group
                    of a new group, and of one in which it is a majority of the replicas, or of autoscaling.maxReplicas.
                  enum:
                    - stop
                    - continue
                voters:
                  type: integer
                  description: >-
                    How many replicas of a quorum group vote, at most. The others serve clients, but no write waits for them. Defaults to 5, or to 3 if
                    autoscaling.minReplicas is below 5, but to at least twice writeAcks minus 1.
                  format: int32
                  minimum: 1
                  maximum: 7
                witness:
                  type: object
                  description: >-
                    A key in another store that lets either of two voters go on when the other fails. It makes the group a quorum group with two voters; further
                    replicas do not vote. Requires an image of 0.9.0 or later.
                  properties:
                    hub:
                      type: boolean
                      description: Whether the witness is the hub of spec.fleet. It needs none of the other fields.
                    endpoints:
                      type: array
                      description: Client URLs of an etcd, or of an EdgeStore that is one replica or one quorum group.
                      items:
                        type: string
                        description: A URL with a port, such as https://witness.example:2379.
                        pattern: ^https?://([A-Za-z0-9][-A-Za-z0-9.]*|\[[0-9a-fA-F:]+\]):[0-9]{1,5}$
                        maxLength: 512
                      maxItems: 16
                      x-kubernetes-list-type: atomic
                      x-kubernetes-validations:
                        - rule: size(self) > 0
                          message: at least one endpoint is required
                    key:
                      type: string
                      description: The key at the endpoints, such as /edgestore/witness/berlin. No other group may use it.
                      pattern: ^[-A-Za-z0-9_./:]+$
                      maxLength: 512
                    caSecretName:
                      type: string
                      description: Name of a Secret whose key ca.crt verifies the endpoints.
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      maxLength: 253
                    certificateSecretName:
                      type: string
                      description: 'Name of a Secret with a client certificate: tls.crt and tls.key.'
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      maxLength: 253
                    userSecretName:
                      type: string
                      description: Name of a Secret with username and password of a user who may read and write the key.
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      maxLength: 253
                  x-kubernetes-validations:
                    - rule: has(self.endpoints) != (has(self.hub) && self.hub)
                      message: set either endpoints or hub
                    - rule: '!has(self.endpoints) || has(self.key)'
                      message: endpoints need a key that no other group uses
                    - rule: has(self.endpoints) || !(has(self.key) || has(self.caSecretName) || has(self.certificateSecretName) || has(self.userSecretName))
                      message: 'hub takes neither a key nor Secrets: it knows the site by its certificate'
                    - rule: >-
                        !has(self.endpoints) || !(has(self.caSecretName) || has(self.certificateSecretName)) || self.endpoints.all(url,
                        url.startsWith('https:'))
                      message: caSecretName and certificateSecretName need https endpoints
                autoscaling:
                  type: object
                  description: >-
                    Creates a HorizontalPodAutoscaler that sets spec.replicas. If unset, the operator creates none, and any other autoscaler may use the scale
                    subresource.
                  required:
                    - maxReplicas
                  properties:
                    minReplicas:
                      type: integer
                      description: Lower limit for the number of replicas. Defaults to 2.
                      default: 2
                      format: int32
                      minimum: 1
                      maximum: 64
                    maxReplicas:
                      type: integer
                      description: Upper limit for the number of replicas.
                      format: int32
                      minimum: 1
                      maximum: 64
                    targetCPUUtilizationPercentage:
                      type: integer
                      description: >-
                        Target average CPU utilization over all replicas, as a percentage of the requested CPU (resources.requests.cpu). Defaults to 70 if
                        metrics is not set.
                      format: int32
                      minimum: 1
                      maximum: 1000
                    metrics:
                      type: array
                      description: >-
                        Further metrics to scale on, as in the HorizontalPodAutoscaler. Additional replicas take over reads, watches and connections, but not
                        writes: every write reaches every replica.
                      items:
                        type: object
                        description: A MetricSpec of autoscaling/v2.
                        x-kubernetes-preserve-unknown-fields: true
                      maxItems: 64
                      x-kubernetes-list-type: atomic
                    behavior:
                      type: object
                      description: >-
                        Scaling behavior, as in the HorizontalPodAutoscaler. By default the EdgeStore scales out immediately, and scales in by one replica per
                        minute after 300 seconds of lower load.
                      x-kubernetes-preserve-unknown-fields: true
                  x-kubernetes-validations:
                    - rule: self.minReplicas <= self.maxReplicas
                      message: minReplicas must not exceed maxReplicas
                      fieldPath: .minReplicas
                paused:
                  type: boolean
                  description: >-
                    Whether to pause the operator for this EdgeStore: it only updates the status, and does not scale, update or repair the replicas, nor renew
                    certificates. The replicas keep running. Defaults to false.
                  default: false
                hibernated:
                  type: boolean
                  description: Whether to stop all replicas and keep their volumes. When this is set to false, the replicas start again with their data. Defaults to false.
                  default: false
                image:
                  type: string
                  description: Container image of the replicas. Defaults to the operator's --replica-image.
                  minLength: 1
                  maxLength: 512
                imagePullPolicy:
                  type: string
                  description: When to pull the image. Defaults to the policy of Kubernetes for the tag of the image.
                  enum:
                    - Always
                    - IfNotPresent
                    - Never
                imagePullSecrets:
                  type: array
                  description: Secrets in the same namespace with credentials for the image registry.
                  items:
                    type: object
                    description: Reference to a Secret.
                    required:
                      - name
                    properties:
                      name:
                        type: string
                        description: Name of the Secret.
                        minLength: 1
                        maxLength: 253
                  maxItems: 16
                  x-kubernetes-list-type: atomic
                resources:
                  type: object
                  description: >-
                    Resource requests and limits of each replica's container, as in a Pod. If Kubernetes refuses them, the status says why, and running replicas
                    stay as they are. Defaults to requests of 100m CPU and 128Mi memory, without limits. EdgeStores that request the earlier default of 256Mi
                    keep it.
                  x-kubernetes-preserve-unknown-fields: true
                storage:
                  type: object
                  description: The persistent volume of each replica.
                  default:
                    size: 1Gi
                    retention: Retain
                  properties:
                    size:
                      description: Requested size of each volume. It can be increased if the storage class allows volume expansion, but not decreased. Defaults to 1Gi.
                      default: 1Gi
                      x-kubernetes-int-or-string: true
                      anyOf:
                        - type: integer
                        - type: string
                      pattern: ^[0-9]+(\.[0-9]+)?(m|k|M|G|T|P|E|Ki|Mi|Gi|Ti|Pi|Ei)?$
                    storageClassName:
                      type: string
                      description: Storage class of the volumes. Immutable. Defaults to the cluster's default storage class.
                      minLength: 1
                      maxLength: 253
                    replaceAfter:
                      type: string
                      description: >-
                        How long a pod may wait for a node that has its volume before the operator replaces the volume with an empty one, for example after the
                        loss of a node with local volumes. Writes that no other replica has received are lost. By default, volumes are replaced only if their
                        PersistentVolume no longer exists.
                      pattern: ^([0-9]+(ms|s|m|h))+$
                      maxLength: 32
                    retention:
                      type: string
                      description: >-
                        Whether the volumes are kept (Retain) or deleted (Delete) when the EdgeStore is deleted. Scaling in always deletes the volume of the
                        removed replica, once every other replica holds its data. Defaults to Retain.
                      default: Retain
                      enum:
                        - Retain
                        - Delete
                  x-kubernetes-validations:
                    - rule: >-
                        has(self.storageClassName) == has(oldSelf.storageClassName) && (!has(self.storageClassName) || self.storageClassName ==
                        oldSelf.storageClassName)
                      message: storageClassName is immutable
                      fieldPath: .storageClassName
                    - rule: quantity(string(self.size)).compareTo(quantity(string(oldSelf.size))) >= 0
                      message: size cannot be decreased
                      fieldPath: .size
                backup:
                  type: object
                  description: Backups. They remain when the EdgeStore is deleted.
                  required:
                    - target
                  properties:
                    target:
                      type: object
                      description: Where to store backups. They are in the folder PREFIX/NAMESPACE/NAME/UID.
                      properties:
                        s3:
                          type: object
                          description: A bucket of S3-compatible storage.
                          required:
                            - bucket
                          properties:
                            bucket:
                              type: string
                              description: Name of the bucket, which must exist.
                              pattern: ^[A-Za-z0-9][-A-Za-z0-9_.]*$
                              maxLength: 253
                            prefix:
                              type: string
                              description: Folder for the backups, such as the name of the site.
                              pattern: ^[A-Za-z0-9_][-A-Za-z0-9_.:=+@]*(/[A-Za-z0-9_][-A-Za-z0-9_.:=+@]*)*/?$
                              maxLength: 253
                            endpoint:
                              type: string
                              description: URL of the server. Defaults to Amazon S3.
                              pattern: ^https?://[^/@ ]+(/[^ ]*)?$
                              maxLength: 253
                            region:
                              type: string
                              description: Region of the bucket. Defaults to us-east-1.
                              minLength: 1
                              maxLength: 253
                            pathStyle:
                              type: boolean
                              description: Whether the bucket is in the path, not in the host name. Defaults to true if endpoint is set.
                            credentialsSecretName:
                              type: string
                              description: >-
                                Name of a Secret in the same namespace with the keys AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and, optionally,
                                AWS_SESSION_TOKEN.
                              minLength: 1
                              maxLength: 253
                            serviceAccountName:
                              type: string
                              description: ServiceAccount of the pods, for platforms that derive credentials from it.
                              minLength: 1
                              maxLength: 253
                            caSecretName:
                              type: string
                              description: Name of a Secret whose key ca.crt verifies a server with a private CA.
                              minLength: 1
                              maxLength: 253
                        volume:
                          type: object
                          description: A volume.
                          required:
                            - claimName
                          properties:
                            claimName:
                              type: string
                              description: Name of a PersistentVolumeClaim in the same namespace, which must exist.
                              minLength: 1
                              maxLength: 253
                            prefix:
                              type: string
                              description: Folder for the backups, such as the name of the site.
                              pattern: ^[A-Za-z0-9_][-A-Za-z0-9_.:=+@]*(/[A-Za-z0-9_][-A-Za-z0-9_.:=+@]*)*/?$
                              maxLength: 253
                      x-kubernetes-validations:
                        - rule: has(self.s3) != has(self.volume)
                          message: exactly one of s3 and volume must be set
                    schedule:
                      type: string
                      description: >-
                        When to create backups, in cron format, such as "0 3 * * *" or "@hourly". The first backup is created at once. Without a schedule,
                        backups are created only on request, with an EdgeStoreBackup.
                      pattern: ^(@(hourly|daily|weekly|monthly|yearly)|[-0-9A-Za-z*/,]+( +[-0-9A-Za-z*/,]+){4})$
                      maxLength: 253
                    timeZone:
                      type: string
                      description: Time zone of the schedule, such as Europe/Berlin. Defaults to UTC.
                      default: UTC
                      minLength: 1
                      maxLength: 253
                    suspend:
                      type: boolean
                      description: Whether to suspend the schedule. Defaults to false.
                      default: false
                    retention:
                      type: object
                      description: >-
                        Which scheduled backups to keep. Others are deleted after a successful one. Backups on request, and those of other EdgeStores, are never
                        deleted.
                      default:
                        count: 7
                      properties:
                        count:
                          type: integer
                          description: Number of scheduled backups to keep. Defaults to 7.
                          default: 7
                          format: int32
                          minimum: 1
                          maximum: 1000
                    timeout:
                      type: string
                      description: How long a backup may wait, and how long it may run. Defaults to 1h.
                      default: 1h
                      pattern: ^([0-9]+(ms|s|m|h))+$
                      maxLength: 32
                    podTemplate:
                      type: object
                      description: >-
                        Changes to the pod that does the work, merged as described for spec.podTemplate. Its container is called edgestore, and its volume for a
                        temporary copy of the backup is called scratch.
                      properties:
                        metadata:
                          type: object
                          description: Metadata of the pods.
                          properties:
                            labels:
                              type: object
                              description: Additional labels.
                              additionalProperties:
                                type: string
                                maxLength: 65536
                              maxProperties: 128
                            annotations:
                              type: object
                              description: Additional annotations.
                              additionalProperties:
                                type: string
                                maxLength: 65536
                              maxProperties: 128
                        spec:
                          type: object
                          description: A part of a PodSpec of core/v1.
                          x-kubernetes-preserve-unknown-fields: true
                bootstrap:
                  type: object
                  description: >-
                    The initial data of a new EdgeStore. They are loaded once, before the first replica starts. Until then this field can be corrected;
                    afterwards it has no effect, and can be removed.
                  properties:
                    restore:
                      type: object
                      description: Restores a backup of an EdgeStore, or a snapshot of etcd.
                      properties:
                        backupName:
                          type: string
                          description: Name of an EdgeStoreBackup in the same namespace.
                          minLength: 1
                          maxLength: 253
                        source:
                          type: object
                          description: Where the file is, if there is no EdgeStoreBackup for it.
                          properties:
                            s3:
                              type: object
                              description: A bucket of S3-compatible storage.
                              required:
                                - bucket
                              properties:
                                bucket:
                                  type: string
                                  description: Name of the bucket, which must exist.
                                  pattern: ^[A-Za-z0-9][-A-Za-z0-9_.]*$
                                  maxLength: 253
                                prefix:
                                  type: string
                                  description: Folder for the backups, such as the name of the site.
                                  pattern: ^[A-Za-z0-9_][-A-Za-z0-9_.:=+@]*(/[A-Za-z0-9_][-A-Za-z0-9_.:=+@]*)*/?$
                                  maxLength: 253
                                endpoint:
                                  type: string
                                  description: URL of the server. Defaults to Amazon S3.
                                  pattern: ^https?://[^/@ ]+(/[^ ]*)?$
                                  maxLength: 253
                                region:
                                  type: string
                                  description: Region of the bucket. Defaults to us-east-1.
                                  minLength: 1
                                  maxLength: 253
                                pathStyle:
                                  type: boolean
                                  description: Whether the bucket is in the path, not in the host name. Defaults to true if endpoint is set.
                                credentialsSecretName:
                                  type: string
                                  description: >-
                                    Name of a Secret in the same namespace with the keys AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and, optionally,
                                    AWS_SESSION_TOKEN.
                                  minLength: 1
                                  maxLength: 253
                                serviceAccountName:
                                  type: string
                                  description: ServiceAccount of the pods, for platforms that derive credentials from it.
                                  minLength: 1
                                  maxLength: 253
                                caSecretName:
                                  type: string
                                  description: Name of a Secret whose key ca.crt verifies a server with a private CA.
                                  minLength: 1
                                  maxLength: 253
                            volume:
                              type: object
                              description: A volume.
                              required:
                                - claimName
                              properties:
                                claimName:
                                  type: string
                                  description: Name of a PersistentVolumeClaim in the same namespace, which must exist.
                                  minLength: 1
                                  maxLength: 253
                                prefix:
                                  type: string
                                  description: Folder for the backups, such as the name of the site.
                                  pattern: ^[A-Za-z0-9_][-A-Za-z0-9_.:=+@]*(/[A-Za-z0-9_][-A-Za-z0-9_.:=+@]*)*/?$
                                  maxLength: 253
                          x-kubernetes-validations:
                            - rule: has(self.s3) != has(self.volume)
                              message: exactly one of s3 and volume must be set
                        path:
                          type: string
                          description: >-
                            Path of the file below the prefix of source. If it ends with a slash, as in NAMESPACE/NAME/, the newest backup below this folder is
                            restored.
                          pattern: ^[A-Za-z0-9_][-A-Za-z0-9_.:=+@]*(/[A-Za-z0-9_][-A-Za-z0-9_.:=+@]*)*/?$
                          maxLength: 768
                      x-kubernetes-validations:
                        - rule: has(self.backupName) != has(self.source)
                          message: exactly one of backupName and source must be set
                        - rule: has(self.source) == has(self.path)
                          message: source and path must be set together
                    import:
                      type: object
                      description: >-
                        Copies the keys, leases, users and roles of a running etcd or EdgeStore at one point in time. Later writes are not copied, so stop its
                        clients first.
                      required:
                        - endpoints
                      properties:
                        endpoints:
                          type: array
                          description: Client URLs. The first one that responds is used.
                          items:
                            type: string
                            description: A URL with a port, such as https://etcd.example:2379.
                            pattern: ^https?://[^/, ]+:[0-9]+$
                            maxLength: 253
                          maxItems: 16
                          x-kubernetes-list-type: atomic
                          x-kubernetes-validations:
                            - rule: size(self) > 0
                              message: at least one endpoint is required
                        caSecretName:
                          type: string
                          description: Name of a Secret whose key ca.crt verifies the server.
                          minLength: 1
                          maxLength: 253
                        certificateSecretName:
                          type: string
                          description: 'Name of a Secret with a client certificate: tls.crt and tls.key.'
                          minLength: 1
                          maxLength: 253
                        userSecretName:
                          type: string
                          description: Name of a Secret with username and password of a user with the role root.
                          minLength: 1
                          maxLength: 253
                    podTemplate:
                      type: object
                      description: >-
                        Changes to the pod that does the work, merged as described for spec.podTemplate. Its container is called edgestore, and its volume for a
                        temporary copy of the backup is called scratch.
                      properties:
                        metadata:
                          type: object
                          description: Metadata of the pods.
                          properties:
                            labels:
                              type: object
                              description: Additional labels.
                              additionalProperties:
                                type: string
                                maxLength: 65536
                              maxProperties: 128
                            annotations:
                              type: object
                              description: Additional annotations.
                              additionalProperties:
                                type: string
                                maxLength: 65536
                              maxProperties: 128
                        spec:
                          type: object
                          description: A part of a PodSpec of core/v1.
                          x-kubernetes-preserve-unknown-fields: true
                  x-kubernetes-validations:
                    - rule: has(self.restore) != has(self.__import__)
                      message: exactly one of restore and import must be set
                tls:
                  type: object
                  description: TLS certificates of the client port and of the peer port.
                  default:
                    client:
                      source: SelfSigned
                      clientCertAuth: false
                    peer:
                      source: SelfSigned
                  properties:
                    client:
                      type: object
                      description: TLS on the client port (2379).
                      default:
                        source: SelfSigned
                        clientCertAuth: false
                      properties:
                        source:
                          type: string
                          description: >-
                            Where the certificate comes from. None: no TLS. SelfSigned: the operator creates a CA for this EdgeStore, issues the certificate and
                            renews it. Secret: an existing Secret. CertManager: a Certificate that cert-manager issues. Defaults to SelfSigned. EdgeStores that
                            were created when the default was None keep it.
                          default: SelfSigned
                          enum:
                            - None
                            - SelfSigned
                            - Secret
                            - CertManager
                        secretName:
                          type: string
                          description: >-
                            Name of a Secret in the same namespace with the keys tls.crt, tls.key and ca.crt. Required when source is Secret. Replicas use the
                            certificate both as servers and as clients; it must be valid for *.NAME-headless.NAMESPACE.svc and, for commands that run in the
                            pod, for 127.0.0.1. Until the Secret is complete, the condition Degraded names what is missing.
                          minLength: 1
                          maxLength: 253
                        issuerRef:
                          type: object
                          description: The cert-manager issuer that signs the certificate. Required when source is CertManager.
                          required:
                            - name
                          properties:
                            name:
                              type: string
                              description: Name of the issuer.
                              minLength: 1
                              maxLength: 253
                            kind:
                              type: string
                              description: Kind of the issuer. An Issuer must be in the namespace of the EdgeStore; a ClusterIssuer has no namespace. Defaults to Issuer.
                              default: Issuer
                              enum:
                                - Issuer
                                - ClusterIssuer
                        extraNames:
                          type: array
                          description: >-
                            Additional DNS names and IP addresses that the certificate is valid for, such as those of a load balancer. Only for the sources
                            SelfSigned and CertManager.
                          items:
                            type: string
                            description: A DNS name, which may start with *., or an IP address.
                            pattern: ^(\*\.)?[A-Za-z0-9]([-A-Za-z0-9.]*[A-Za-z0-9])?$|^[0-9a-fA-F:.]+$
                            minLength: 1
                            maxLength: 253
                          maxItems: 64
                          x-kubernetes-list-type: atomic
                        clientCertAuth:
                          type: boolean
                          description: >-
                            Whether clients must present a certificate signed by the same CA. Unless users and roles are enabled (etcdctl auth enable), every
                            client that can connect has full access. With the source SelfSigned, the operator keeps a certificate for clients in the Secret
                            NAME-client-credentials. Defaults to false.
                          default: false
                      x-kubernetes-validations:
                        - rule: self.source != 'Secret' || has(self.secretName)
                          message: secretName is required when source is Secret
                          fieldPath: .secretName
                        - rule: self.source != 'CertManager' || has(self.issuerRef)
                          message: issuerRef is required when source is CertManager
                          fieldPath: .issuerRef
                        - rule: '!self.clientCertAuth || self.source != ''None'''
                          message: 'clientCertAuth requires TLS: source must not be None'
                          fieldPath: .source
                    peer:
                      type: object
                      description: TLS between replicas (port 2380). Both sides of a connection always present a certificate.
                      default:
                        source: SelfSigned
                      properties:
                        source:
                          type: string
                          description: >-
                            Where the certificate comes from; the values are those of tls.client.source. Cannot be changed from or to None. Before a change to a
                            source with another CA, install certificates that trust both CAs: during the rolling update, replicas with the old and with the new
                            certificate must accept each other. Defaults to SelfSigned.
                          default: SelfSigned
                          enum:
                            - None
                            - SelfSigned
                            - Secret
                            - CertManager
                        secretName:
                          type: string
                          description: >-
                            Name of a Secret in the same namespace with the keys tls.crt, tls.key and ca.crt. Required when source is Secret. Replicas use the
                            certificate both as servers and as clients; it must be valid for *.NAME-headless.NAMESPACE.svc and, for commands that run in the
                            pod, for 127.0.0.1. Until the Secret is complete, the condition Degraded names what is missing.
                          minLength: 1
                          maxLength: 253
                        issuerRef:
                          type: object
                          description: The cert-manager issuer that signs the certificate. Required when source is CertManager.
                          required:
                            - name
                          properties:
                            name:
                              type: string
                              description: Name of the issuer.
                              minLength: 1
                              maxLength: 253
                            kind:
                              type: string
                              description: Kind of the issuer. An Issuer must be in the namespace of the EdgeStore; a ClusterIssuer has no namespace. Defaults to Issuer.
                              default: Issuer
                              enum:
                                - Issuer
                                - ClusterIssuer
                        extraNames:
                          type: array
                          description: >-
                            Additional DNS names and IP addresses that the certificate is valid for, such as those of a load balancer. Only for the sources
                            SelfSigned and CertManager.
                          items:
                            type: string
                            description: A DNS name, which may start with *., or an IP address.
                            pattern: ^(\*\.)?[A-Za-z0-9]([-A-Za-z0-9.]*[A-Za-z0-9])?$|^[0-9a-fA-F:.]+$
                            minLength: 1
                            maxLength: 253
                          maxItems: 64
                          x-kubernetes-list-type: atomic
                      x-kubernetes-validations:
                        - rule: self.source != 'Secret' || has(self.secretName)
                          message: secretName is required when source is Secret
                          fieldPath: .secretName
                        - rule: self.source != 'CertManager' || has(self.issuerRef)
                          message: issuerRef is required when source is CertManager
                          fieldPath: .issuerRef
                        - rule: (self.source == 'None') == (oldSelf.source == 'None')
                          message: 'TLS between replicas cannot be enabled or disabled: during the rolling update, updated replicas could not reach the others'
                          fieldPath: .source
                quota:
                  description: >-
                    Maximum size of the store. At this size, a replica raises the alarm NOSPACE and rejects writes of its clients. Keep it below half of
                    storage.size, or the volume fills first: the files need two to three times the size of the store. Defaults to a third of storage.size, but
                    at most 2Gi.
                  x-kubernetes-int-or-string: true
                  anyOf:
                    - type: integer
                    - type: string
                  pattern: ^[0-9]+(\.[0-9]+)?(m|k|M|G|T|P|E|Ki|Mi|Gi|Ti|Pi|Ei)?$
                compaction:
                  type: object
                  description: 'Automatic compaction: how much history each replica keeps for watches and for reads at old revisions.'
                  default:
                    mode: periodic
                    retention: 10m
                  properties:
                    mode:
                      type: string
                      description: Whether retention is a duration (periodic) or a number of revisions (revision). Defaults to periodic.
                      default: periodic
                      enum:
                        - periodic
                        - revision
                    retention:
                      type: string
                      description: >-
                        How much history to keep: a duration such as 10m or, in mode revision, a number of revisions. 0 disables automatic compaction. Defaults
                        to 10m.
                      default: 10m
                      pattern: ^([0-9]+|([0-9]+(s|m|h))+)$
                      maxLength: 32
                writeAcks:
                  type: integer
                  description: >-
                    Number of replicas that must hold a write on disk before it is acknowledged. If too few of them can be reached, the client gets an error.
                    Defaults to 1.
                  default: 1
                  format: int32
                  minimum: 1
                  maximum: 64
                evictAfter:
                  type: string
                  description: >-
                    How long a replica may be unreachable before the others evict it, so that they can discard deleted keys. An evicted replica that returns
                    joins again. 0s disables eviction. Defaults to 168h.
                  pattern: ^([0-9]+(ms|s|m|h))+$
                  maxLength: 32
                maxConnectionAge:
                  type: string
                  description: >-
                    Maximum age of a client connection, varied by up to 10 percent. The replica then asks the client to reconnect. Without a group, a connection
                    with an open watch stays. New replicas get their share of clients without it (service.sessionAffinity). By default, connections do not
                    expire.
                  pattern: ^([0-9]+(ms|s|m|h))+$
                  maxLength: 32
                localKeys:
                  type: array
                  description: 'Prefixes of keys that are not replicated: each replica, or with spec.group the group, keeps its own values.'
                  items:
                    type: string
                    description: A prefix.
                    minLength: 1
                    maxLength: 1024
                  maxItems: 64
                  x-kubernetes-list-type: atomic
                slotBase:
                  type: integer
                  description: >-
                    First slot of the replicas: replica NAME-N has slot slotBase + N. With federation, the ranges of slots must not overlap. Immutable. Defaults
                    to 0.
                  default: 0
                  format: int32
                  minimum: 0
                  maximum: 192
                  x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: slotBase is immutable
                drainTimeout:
                  type: string
                  description: How long draining a replica may take before the condition ScaleInBlocked becomes True. The drain continues. Defaults to 10m.
                  default: 10m
                  pattern: ^([0-9]+(ms|s|m|h))+$
                  maxLength: 32
                progressDeadline:
                  type: string
                  description: >-
                    How long creating, scaling or updating may make no progress before the condition Degraded becomes True with the reason
                    ProgressDeadlineExceeded. The operator keeps trying. Defaults to 10m.
                  default: 10m
                  pattern: ^([0-9]+(ms|s|m|h))+$
                  maxLength: 32
                probeInterval:
                  type: string
                  description: >-
                    How often the operator tests replication: it writes a key below /edgestore.dev/probe/ at each replica, and reads it at all others. It also
                    does so after a pod has been replaced. 0s disables the test, and with it the condition Replicating. Defaults to 10m.
                  default: 10m
                  pattern: ^([0-9]+(ms|s|m|h))+$
                  maxLength: 32
                terminationGracePeriodSeconds:
                  type: integer
                  description: >-
                    Seconds that a replica has to shut down before it is killed. It spends up to two thirds of them on sending its last writes to the other
                    replicas. Its pod gets 3 s more, in which it leaves the Services. Defaults to 60.
                  default: 60
                  format: int32
                  minimum: 10
                  maximum: 3600
                nodeSelector:
                  type: object
                  description: Labels that a node must have to run a replica.
                  additionalProperties:
                    type: string
                    maxLength: 65536
                  maxProperties: 128
                affinity:
                  type: object
                  description: Scheduling constraints, as in Kubernetes. By default, the replicas prefer different nodes.
                  x-kubernetes-preserve-unknown-fields: true
                tolerations:
                  type: array
                  description: Tolerations of the pods, as in Kubernetes.
                  items:
                    type: object
                    description: A Toleration of core/v1.
                    x-kubernetes-preserve-unknown-fields: true
                  maxItems: 64
                  x-kubernetes-list-type: atomic
                topologySpreadConstraints:
                  type: array
                  description: >-
                    How the pods are spread over topology domains, as in Kubernetes. A constraint without labelSelector applies to the replicas of this
                    EdgeStore.
                  items:
                    type: object
                    description: A TopologySpreadConstraint of core/v1.
                    x-kubernetes-preserve-unknown-fields: true
                  maxItems: 64
                  x-kubernetes-list-type: atomic
                priorityClassName:
                  type: string
                  description: Name of the PriorityClass of the pods.
                  minLength: 1
                  maxLength: 253
                podLabels:
                  type: object
                  description: Additional labels for the pods.
                  additionalProperties:
                    type: string
                    maxLength: 65536
                  maxProperties: 128
                podAnnotations:
                  type: object
                  description: Additional annotations for the pods.
                  additionalProperties:
                    type: string
                    maxLength: 65536
                  maxProperties: 128
                podTemplate:
                  type: object
                  description: >-
                    Changes to the pod template, for example sidecars, environment variables, security contexts and volumes. They are merged into the template
                    of the operator. Containers are matched by name; the container of the replica is called edgestore. Environment variables and volumes with
                    the same name, ports with the same containerPort, and mounts with the same mountPath are replaced. Other lists are replaced as a whole, so
                    use extraArgs for flags.
                  properties:
                    metadata:
                      type: object
                      description: Metadata of the pods.
                      properties:
                        labels:
                          type: object
                          description: Additional labels.
                          additionalProperties:
                            type: string
                            maxLength: 65536
                          maxProperties: 128
                        annotations:
                          type: object
                          description: Additional annotations.
                          additionalProperties:
                            type: string
                            maxLength: 65536
                          maxProperties: 128
                    spec:
                      type: object
                      description: A part of a PodSpec of core/v1.
                      x-kubernetes-preserve-unknown-fields: true
                commonLabels:
                  type: object
                  description: Additional labels for all objects of the EdgeStore, except pods and volumes.
                  additionalProperties:
                    type: string
                    maxLength: 65536
                  maxProperties: 128
                commonAnnotations:
                  type: object
                  description: Additional annotations for all objects of the EdgeStore, except pods and volumes.
                  additionalProperties:
                    type: string
                    maxLength: 65536
                  maxProperties: 128
                service:
                  type: object
                  description: >-
                    The Services for clients. NAME-client leads to all replicas; with spec.group, it suits every client, and NAME-primary is another name for
                    it. Without a group, NAME-primary leads to one replica at a time, and fails over: use it for compare-and-swap, locks and elections. NAME-0,
                    NAME-1 and so on lead to one replica each.
                  default:
                    type: ClusterIP
                    sessionAffinity: ClientIP
                    perReplica: true
                    perReplicaType: ClusterIP
                    perReplicaPeerPort: false
                  properties:
                    primaryType:
                      type: string
                      description: Type of the Service NAME-primary. Defaults to ClusterIP.
                      enum:
                        - ClusterIP
                        - NodePort
                        - LoadBalancer
                    primaryAnnotations:
                      type: object
                      description: Annotations for the Service NAME-primary.
                      additionalProperties:
                        type: string
                        maxLength: 65536
                      maxProperties: 128
                    type:
                      type: string
                      description: Type of the Service NAME-client. Defaults to ClusterIP.
                      default: ClusterIP
                      enum:
                        - ClusterIP
                        - NodePort
                        - LoadBalancer
                    loadBalancerClass:
                      type: string
                      description: Load balancer class of the Services of type LoadBalancer. Immutable while a Service exists.
                      minLength: 1
                      maxLength: 253
                    loadBalancerSourceRanges:
                      type: array
                      description: Sources that may connect to the Services of type LoadBalancer. Defaults to all.
                      items:
                        type: string
                        description: A range of addresses, for example 192.0.2.0/24.
                        pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$
                        maxLength: 253
                      maxItems: 128
                      x-kubernetes-list-type: atomic
                    ipFamilies:
                      type: array
                      description: IP families of the Services for clients, the preferred one first. Defaults to that of the cluster.
                      items:
                        type: string
                        description: An IP family.
                        enum:
                          - IPv4
                          - IPv6
                      maxItems: 2
                      x-kubernetes-list-type: atomic
                    ipFamilyPolicy:
                      type: string
                      description: IP family policy of the Services for clients, as in Kubernetes. Defaults to SingleStack.
                      enum:
                        - SingleStack
                        - PreferDualStack
                        - RequireDualStack
                    sessionAffinity:
                      type: string
                      description: >-
                        Session affinity of the Service NAME-client. ClientIP sends the connections of a client to the same replica for a while, but different
                        clients to different replicas. That is not enough for a kube-apiserver, compare-and-swap or locks: they need NAME-primary or the Service
                        of a replica. With None, and without trafficDistribution, the operator moves clients without an open watch to new replicas. Defaults to
                        ClientIP. With spec.group, the Service always has None.
                      default: ClientIP
                      enum:
                        - ClientIP
                        - None
                    aliases:
                      type: array
                      description: >-
                        Addresses at which clients reach the Service NAME-client, apart from its own names and addresses: for example a node port, or a DNS name
                        of the load balancer. With spec.group or sessionAffinity None, their clients are moved to new replicas, too.
                      items:
                        type: string
                        description: HOST:PORT, as clients dial it.
                        pattern: ^[^/ ]+:[0-9]{1,5}$
                        maxLength: 259
                      maxItems: 16
                      x-kubernetes-list-type: atomic
                    trafficDistribution:
                      type: string
                      description: 'Traffic distribution of the Service NAME-client, as in Kubernetes: which replicas are preferred for a client. By default, none is.'
                      enum:
                        - PreferSameNode
                        - PreferSameZone
                        - PreferClose
                    annotations:
                      type: object
                      description: Annotations for the Service NAME-client.
                      additionalProperties:
                        type: string
                        maxLength: 65536
                      maxProperties: 128
                    perReplica:
                      type: boolean
                      description: Whether to create a Service for each replica (NAME-0, NAME-1, and so on). Defaults to true.
                      default: true
                    perReplicaType:
                      type: string
                      description: Type of the Services of single replicas. Defaults to ClusterIP.
                      default: ClusterIP
                      enum:
                        - ClusterIP
                        - NodePort
                        - LoadBalancer
                    perReplicaPeerPort:
                      type: boolean
                      description: >-
                        Whether the Services of single replicas also have the peer port (2380), so that replicas of other clusters can connect (federation).
                        Defaults to false.
                      default: false
                    perReplicaAnnotations:
                      type: object
                      description: Annotations for the Services of single replicas. {pod} is replaced by the name of the pod, for example in a host name for external-dns.
                      additionalProperties:
                        type: string
                        maxLength: 65536
                      maxProperties: 128
                podDisruptionBudget:
                  type: object
                  description: A PodDisruptionBudget for the replicas.
                  default:
                    enabled: true
                  properties:
                    enabled:
                      type: boolean
                      description: Whether to create the PodDisruptionBudget. Defaults to true.
                      default: true
                    maxUnavailable:
                      description: Number or percentage of replicas that may be unavailable during an eviction. Defaults to 1, or to 0 while status.witness has a problem.
                      x-kubernetes-int-or-string: true
                      anyOf:
                        - type: integer
                        - type: string
                      pattern: ^[0-9]+%?$
                monitoring:
                  type: object
                  description: >-
                    Scraping of the replicas by the Prometheus Operator. It has no effect until the custom resources of the Prometheus Operator are installed.
                    The value monitoring.enabled of the chart scrapes all EdgeStores instead.
                  default:
                    enabled: false
                    kind: PodMonitor
                    interval: 30s
                  properties:
                    enabled:
                      type: boolean
                      description: Whether to create a PodMonitor or ServiceMonitor. Defaults to false.
                      default: false
                    kind:
                      type: string
                      description: Kind of the object to create. Defaults to PodMonitor.
                      default: PodMonitor
                      enum:
                        - PodMonitor
                        - ServiceMonitor
                    interval:
                      type: string
                      description: How often Prometheus scrapes each replica. Defaults to 30s.
                      default: 30s
                      pattern: ^([0-9]+(ms|s|m|h))+$
                      maxLength: 32
                    labels:
                      type: object
                      description: Additional labels for the created object. Prometheus may select monitors by them.
                      additionalProperties:
                        type: string
                        maxLength: 65536
                      maxProperties: 128
                networkPolicy:
                  type: object
                  description: >-
                    A NetworkPolicy that restricts ingress to the replicas. Only the operator reaches the admin port (2382). The metrics port (2381) always
                    stays open.
                  default:
                    enabled: true
                  properties:
                    enabled:
                      type: boolean
                      description: Whether to create the NetworkPolicy. Defaults to true. EdgeStores that were created when the default was false keep it.
                      default: true
                    clientFrom:
                      type: array
                      description: Sources that may connect to the client port, as in the field "from" of a NetworkPolicy. If unset, every source may.
                      items:
                        type: object
                        description: A NetworkPolicyPeer of networking.k8s.io/v1.
                        x-kubernetes-preserve-unknown-fields: true
                      maxItems: 64
                      x-kubernetes-list-type: atomic
                    peerFrom:
                      type: array
                      description: >-
                        Sources that may connect to the peer port in addition to the replicas of this EdgeStore. With federation, every source may connect if
                        this is unset.
                      items:
                        type: object
                        description: A NetworkPolicyPeer of networking.k8s.io/v1.
                        x-kubernetes-preserve-unknown-fields: true
                      maxItems: 64
                      x-kubernetes-list-type: atomic
                    operatorFrom:
                      type: array
                      description: >-
                        Where the operator runs: it must be able to connect to the admin port. Defaults to the pods of the operator's release in its namespace.
                        Needed if the operator runs outside the cluster or in the network of its node.
                      items:
                        type: object
                        description: A NetworkPolicyPeer of networking.k8s.io/v1.
                        x-kubernetes-preserve-unknown-fields: true
                      maxItems: 64
                      x-kubernetes-list-type: atomic
                federation:
                  type: object
                  description: >-
                    Joins this EdgeStore with those of other Kubernetes clusters into one store. Each of them needs its own range of slots (slotBase) and its
                    own pod names. Cannot be added or removed after creation.
                  required:
                    - token
                    - advertisePeerURL
                  properties:
                    token:
                      type: string
                      description: 'Identifies the store: the same value in every Kubernetes cluster, and a different one for each store. Has 8 to 128 characters.'
                      minLength: 8
                      maxLength: 128
                    founder:
                      type: boolean
                      description: >-
                        Whether the replicas of this EdgeStore create the store. Set it to true in exactly one Kubernetes cluster; the others join. Defaults to
                        false.
                      default: false
                    peers:
                      type: array
                      description: >-
                        Replicas in other Kubernetes clusters to contact first. One that can be reached is enough: it names the others. Required unless founder
                        is true.
                      default: []
                      items:
                        type: object
                        description: A replica in another Kubernetes cluster.
                        required:
                          - name
                          - url
                        properties:
                          name:
                            type: string
                            description: Name of its pod.
                            minLength: 1
                            maxLength: 63
                          url:
                            type: string
                            description: Its peer URL, for example https://north-0.example.com:2380.
                            pattern: ^https?://[^/,=]+:[0-9]+$
                            maxLength: 253
                      maxItems: 64
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys:
                        - name
                    advertisePeerURL:
                      type: string
                      description: >-
                        URL at which the other Kubernetes clusters reach a replica of this one. {pod} is replaced by the name of the pod, for example
                        https://{pod}.south.example.com:2380.
                      pattern: ^https?://[^/,=]*\{pod\}[^/,=]*:[0-9]+$
                      maxLength: 253
                  x-kubernetes-validations:
                    - rule: self.founder || size(self.peers) > 0
                      message: peers is required unless founder is true
                      fieldPath: .peers
                fleet:
                  type: object
                  description: >-
                    Links this store to the hub of a fleet, which then shows and edits the Kubernetes objects in it. Removing this field does not end the link:
                    run `edgestore fleet leave` in a replica afterwards.
                  required:
                    - hub
                    - tokenSecretName
                  properties:
                    hub:
                      type: string
                      description: URL of the hub, for example wss://hub.example:2390.
                      pattern: ^wss://([A-Za-z0-9][-A-Za-z0-9.]*|\[[0-9a-fA-F:]+\])(:[0-9]{1,5})?/?$
                      maxLength: 512
                    tokenSecretName:
                      type: string
                      description: >-
                        Name of a Secret in the same namespace whose key token has what `edgestore fleet add` has printed. The replicas serve without it, and it
                        may be deleted once the site has joined.
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      maxLength: 253
                    site:
                      type: string
                      description: Name of this site in the fleet. Needed with an enrolment token, from `edgestore fleet token`.
                      pattern: ^[a-z0-9]+(-[a-z0-9]+)*$
                      maxLength: 40
                    apiserver:
                      type: object
                      description: >-
                        The kube-apiserver that uses this store. What the hub sends is written through it, so that its validation, admission and encryption
                        apply. Without it, objects are written into the store.
                      required:
                        - kubeconfigSecretName
                      properties:
                        kubeconfigSecretName:
                          type: string
                          description: >-
                            Name of a Secret in the same namespace whose key kubeconfig gives the rights of cluster-admin. The replicas serve without it, so it
                            may be created later.
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                          maxLength: 253
                        logs:
                          type: boolean
                          description: Answer `kubectl logs` at the hub. Defaults to false.
                        sendEncrypted:
                          type: boolean
                          description: Also send what the apiserver encrypts to the hub. Defaults to false.
                logLevel:
                  type: string
                  description: Lowest level of the messages that replicas log. Defaults to info.
                  default: info
                  enum:
                    - debug
                    - info
                    - warn
                    - error
                extraArgs:
                  type: array
                  description: >-
                    Additional flags for `edgestore serve`, each as --name=value. A replica does not start with an unknown flag. Not allowed, because the
                    operator sets them: --listen-admin-urls, --admin-token-file, --recover-from-peers, --peer-insecure.
                  items:
                    type: string
                    description: A flag.
                    pattern: ^--[a-z][a-z0-9-]*(=.*)?$
                    maxLength: 1024
                  maxItems: 64
                  x-kubernetes-list-type: atomic
              x-kubernetes-validations:
                - rule: '!has(self.witness) || !has(self.withoutQuorum) || self.withoutQuorum == ''stop'''
                  message: 'with a witness, withoutQuorum must be stop: only one voter goes on'
                  fieldPath: .witness
                - rule: '!has(self.witness) || !has(self.voters) || self.voters == 2'
                  message: with a witness, voters must be 2
                  fieldPath: .witness
                - rule: '!has(self.witness) || self.writeAcks == 1'
                  message: 'with a witness, writeAcks must be 1: a voter must be able to write alone'
                  fieldPath: .witness
                - rule: '!has(self.witness) || (has(self.autoscaling) ? self.autoscaling.minReplicas : self.replicas) >= 2'
                  message: a witness needs at least two replicas
                  fieldPath: .witness
                - rule: '!has(self.witness) || has(self.witness.endpoints) || has(self.fleet)'
                  message: witness.hub needs fleet
                  fieldPath: .witness
                - rule: '!has(self.witness) || !has(self.extraArgs) || self.extraArgs.all(a, !a.startsWith(''--witness''))'
                  message: with a witness, extraArgs must have no --witness flags
                  fieldPath: .witness
                - rule: '!has(self.withoutQuorum) || has(self.group)'
                  message: 'withoutQuorum needs group: without it, each replica writes alone'
                  fieldPath: .withoutQuorum
                - rule: >-
                    !has(self.withoutQuorum) || !has(self.extraArgs) || self.extraArgs.all(a, !a.startsWith('--without-quorum') &&
                    !a.startsWith('--group-voters'))
                  message: with withoutQuorum, extraArgs must have neither --without-quorum nor --group-voters
                  fieldPath: .extraArgs
                - rule: '!has(self.voters) || has(self.group)'
                  message: 'voters needs group: without it, each replica writes alone'
                  fieldPath: .voters
                - rule: '!has(self.voters) || !has(self.extraArgs) || self.extraArgs.all(a, !a.startsWith(''--without-quorum'') && !a.startsWith(''--group-voters''))'
                  message: with voters, extraArgs must have neither --without-quorum nor --group-voters
                  fieldPath: .extraArgs
                - rule: '!has(self.witness) || has(self.group)'
                  message: 'witness needs group: without it, each replica writes alone'
                  fieldPath: .witness
                - rule: '!has(self.witness) || !has(self.extraArgs) || self.extraArgs.all(a, !a.startsWith(''--without-quorum'') && !a.startsWith(''--group-voters''))'
                  message: with witness, extraArgs must have neither --without-quorum nor --group-voters
                  fieldPath: .extraArgs
                - rule: '!has(self.bootstrap) || has(oldSelf.bootstrap)'
                  message: 'bootstrap cannot be added after creation: data are only loaded into a new EdgeStore'
                  fieldPath: .bootstrap
                - rule: '!has(self.bootstrap) || !has(self.federation) || self.federation.founder'
                  message: 'only the founder of a federation can have bootstrap: the others copy its data'
                  fieldPath: .bootstrap
                - rule: has(self.federation) == has(oldSelf.federation)
                  message: federation cannot be added or removed after creation
                  fieldPath: .federation
                - rule: '!has(self.federation) || self.tls.peer.source != ''SelfSigned'''
                  message: >-
                    federation requires certificates that the other clusters trust: set tls.peer.source to Secret or CertManager, or to None on an isolated
                    network
                  fieldPath: .tls
                - rule: '!has(self.autoscaling) || self.writeAcks <= self.autoscaling.minReplicas || has(self.federation)'
                  message: 'writeAcks must not exceed autoscaling.minReplicas: with fewer replicas, no write is acknowledged'
                  fieldPath: .writeAcks
                - rule: >-
                    has(self.autoscaling) || has(self.federation) || self.writeAcks <= self.replicas || (oldSelf.hasValue() && oldSelf.value().writeAcks ==
                    self.writeAcks && oldSelf.value().replicas == self.replicas)
                  optionalOldSelf: true
                  message: 'writeAcks must not exceed replicas: with fewer replicas, no write is acknowledged'
                  fieldPath: .writeAcks
            status:
              type: object
              description: Observed state of the EdgeStore. Written by the operator.
              properties:
                observedGeneration:
                  type: integer
                  description: The metadata.generation that the operator last acted on; -1 until it has seen the resource.
                  format: int32
                  minimum: -1
                  maximum: 2147483647
                replicas:
                  type: integer
                  description: Number of pods that exist.
                  format: int32
                  minimum: 0
                  maximum: 256
                readyReplicas:
                  type: integer
                  description: Number of pods that are ready.
                  format: int32
                  minimum: 0
                  maximum: 256
                desiredReplicas:
                  type: integer
                  description: Desired number of replicas. With autoscaling, this is the number that the autoscaler has chosen.
                  format: int32
                  minimum: 0
                  maximum: 256
                lastScaleTime:
                  type: string
                  description: When the autoscaler last changed the number of replicas, as its status says.
                  maxLength: 64
                lastProgressTime:
                  type: string
                  description: 'While Progressing is True: when the EdgeStore last came closer to its spec.'
                  maxLength: 64
                selector:
                  type: string
                  description: Label selector of the pods, for the scale subresource.
                  maxLength: 1024
                phase:
                  type: string
                  description: >-
                    Summary of the conditions, for `kubectl get`. Refused: the operator does nothing until the problem that Degraded describes has been
                    resolved.
                  enum:
                    - Pending
                    - Bootstrapping
                    - Starting
                    - Ready
                    - ScalingOut
                    - ScalingIn
                    - Updating
                    - Degraded
                    - Paused
                    - Hibernated
                    - Refused
                    - Deleting
                reason:
                  type: string
                  description: The reason of Degraded or, without that, why the EdgeStore is not ready. For `kubectl get`.
                  maxLength: 1024
                clusterId:
                  type: string
                  description: Cluster ID, in hexadecimal. Set once the first replica has created the cluster.
                  maxLength: 16
                image:
                  type: string
                  description: Container image of the replicas, as soon as all run the same.
                  maxLength: 512
                primary:
                  type: string
                  description: The pod that the group has elected or, without a group, that the Service NAME-primary leads to. Absent while there is none.
                  maxLength: 253
                group:
                  type: string
                  description: The name in spec.group, once the replicas have formed the group. From then on, clients may use any.
                  maxLength: 253
                groupKind:
                  type: string
                  description: Whether the group stops without a quorum, or each part goes on and is merged later.
                  enum:
                    - Quorum
                    - Merging
                voters:
                  type: array
                  description: The replicas that vote in a quorum group.
                  items:
                    type: string
                    description: Name of a pod.
                    maxLength: 253
                  maxItems: 256
                  x-kubernetes-list-type: atomic
                witness:
                  type: object
                  description: What the voters say about their witness.
                  required:
                    - inSync
                  properties:
                    inSync:
                      type: array
                      description: The replicas that may go on alone.
                      items:
                        type: string
                        description: Name of a pod.
                        maxLength: 253
                      maxItems: 256
                      x-kubernetes-list-type: atomic
                    problem:
                      type: string
                      description: Why the next fault would stop the group. Unset if either voter may fail.
                      maxLength: 253
                drain:
                  type: object
                  description: The replica that is being removed. After a restart, the operator continues the drain from this record.
                  required:
                    - ordinal
                    - pod
                    - phase
                    - since
                  properties:
                    ordinal:
                      type: integer
                      description: Ordinal of the pod.
                      format: int32
                      minimum: 0
                      maximum: 255
                    pod:
                      type: string
                      description: Name of the pod.
                      maxLength: 253
                    memberId:
                      type: string
                      description: Member ID of the replica, in hexadecimal.
                      maxLength: 16
                    phase:
                      type: string
                      description: >-
                        Draining: the replica hands over its data to the others. Removed: the replica has left the cluster; its pod and its volume are being
                        deleted.
                      enum:
                        - Draining
                        - Removed
                    since:
                      type: string
                      description: When the drain started.
                      maxLength: 64
                    configuration:
                      type: integer
                      description: Number of the first cluster configuration without the replica. The operator ignores reports that are based on an earlier one.
                      format: int32
                      minimum: 0
                      maximum: 2147483647
                bootstrap:
                  type: object
                  description: Progress and result of spec.bootstrap.
                  required:
                    - phase
                  properties:
                    phase:
                      type: string
                      description: >-
                        Failing: the last attempt has failed, and more follow. Skipped: the EdgeStore has adopted volumes with data. Completed and Skipped are
                        final.
                      enum:
                        - Running
                        - Failing
                        - Completed
                        - Skipped
                    message:
                      type: string
                      description: The progress, or what is wrong.
                      maxLength: 2048
                    startTime:
                      type: string
                      description: When the work started.
                      maxLength: 64
                    completionTime:
                      type: string
                      description: When the work ended.
                      maxLength: 64
                    location:
                      type: string
                      description: URL of the file, its path with the volume at /backups, or the imported endpoint.
                      maxLength: 2048
                    revision:
                      type: integer
                      description: Revision of the data in the store that they are from.
                      format: int64
                    keys:
                      type: integer
                      description: Number of keys.
                      format: int64
                    sizeBytes:
                      type: integer
                      description: Size of the file.
                      format: int64
                backup:
                  type: object
                  description: Summary of the backups. Each EdgeStoreBackup has the details of one.
                  properties:
                    lastSuccessTime:
                      type: string
                      description: When the last successful backup ended.
                      maxLength: 64
                    lastSuccessName:
                      type: string
                      description: Name of the last successful EdgeStoreBackup.
                      maxLength: 253
                    lastScheduleTime:
                      type: string
                      description: When the schedule last started a backup.
                      maxLength: 64
                    nextScheduleTime:
                      type: string
                      description: When the schedule starts the next backup.
                      maxLength: 64
                    dueTime:
                      type: string
                      description: The first time of the schedule after the last success. In the past, a backup is missing.
                      maxLength: 64
                    problem:
                      type: string
                      description: Why scheduled backups do not succeed.
                      maxLength: 4096
                fleet:
                  type: object
                  description: The link to the hub of a fleet.
                  required:
                    - connected
                  properties:
                    site:
                      type: string
                      description: Name of the site at the hub. Set once it has joined.
                      maxLength: 64
                    connected:
                      type: boolean
                      description: Whether a replica carries the link.
                    message:
                      type: string
                      description: Why none does.
                      maxLength: 2048
                conditions:
                  type: array
                  description: Conditions of the EdgeStore.
                  items:
                    type: object
                    description: A condition, as metav1.Condition.
                    required:
                      - type
                      - status
                      - reason
                      - message
                      - lastTransitionTime
                      - observedGeneration
                    properties:
                      type:
                        type: string
                        description: >-
                          Type of the condition. Ready: the EdgeStore matches its spec and, unless it is hibernated, serves clients. Reconciling: it is not
                          ready yet. Stalled: it will not become ready without a person. Available: clients can read and write. Progressing: the operator is
                          creating, scaling or updating replicas. Degraded: something needs attention; message says what. Synced: every replica has caught up
                          with the others. Replicating: a test write at each replica was read at all others. ScaleInBlocked: a replica cannot be drained within
                          spec.drainTimeout. WriteBound: most of the load is writes, so more replicas would not help. OpenToAll: any pod can read and delete all
                          data. HasQuorum, only in a group: it is a quorum group, and most of its voters reach each other.
                        maxLength: 316
                      status:
                        type: string
                        description: Whether the condition applies.
                        enum:
                          - 'True'
                          - 'False'
                          - Unknown
                      reason:
                        type: string
                        description: Machine-readable reason for the status, in CamelCase.
                        maxLength: 1024
                      message:
                        type: string
                        description: Human-readable details.
                        maxLength: 32768
                      lastTransitionTime:
                        type: string
                        description: When the status of the condition last changed.
                        maxLength: 64
                      observedGeneration:
                        type: integer
                        description: The metadata.generation that the condition was determined from.
                        format: int32
                        minimum: 0
                        maximum: 2147483647
                  maxItems: 16
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - type
                replicaStatus:
                  type: array
                  description: Status of each replica.
                  items:
                    type: object
                    description: Status of one replica.
                    required:
                      - name
                      - slot
                      - ready
                      - lag
                    properties:
                      name:
                        type: string
                        description: Name of the pod.
                        maxLength: 253
                      slot:
                        type: integer
                        description: 'Slot of the replica: spec.slotBase plus the ordinal of the pod.'
                        format: int32
                        minimum: 0
                        maximum: 255
                      memberId:
                        type: string
                        description: Member ID, in hexadecimal, as in `edgestore member list`.
                        maxLength: 16
                      incarnation:
                        type: string
                        description: >-
                          Slot and incarnation of the log that the replica writes. The incarnation changes when the replica starts with an empty or restored
                          volume.
                        maxLength: 32
                      volume:
                        type: string
                        description: UID of the PersistentVolumeClaim from which the replica last served.
                        maxLength: 64
                      ready:
                        type: boolean
                        description: Whether the pod is ready, that is, receives connections of clients.
                      state:
                        type: string
                        description: >-
                          Starting: has not been ready yet. NotReady: has been ready, but is not any more. Draining: is being removed. Stopped: is hibernated.
                          Evicted: the others have evicted it, because it was away for too long. Removed: it is no longer a member of the cluster. Missing: its
                          pod does not exist.
                        enum:
                          - Starting
                          - Ready
                          - NotReady
                          - Draining
                          - Stopped
                          - Evicted
                          - Removed
                          - Missing
                      problem:
                        type: string
                        description: Why the pod is not ready, as Kubernetes reports it, for example ErrImagePull.
                        maxLength: 2048
                      lag:
                        type: string
                        description: >-
                          How old the oldest write is that another replica has and this one does not. CaughtUp: less than 5 seconds. Behind: less than 60
                          seconds. FarBehind: 60 seconds or more. Unknown: no replica could report it.
                        enum:
                          - CaughtUp
                          - Behind
                          - FarBehind
                          - Unknown
                      version:
                        type: string
                        description: Version of EdgeStore that the replica runs.
                        maxLength: 64
                  maxItems: 256
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
              default:
                observedGeneration: -1
          x-kubernetes-validations:
            - rule: >-
                !has(oldSelf.status) || !has(oldSelf.status.groupKind) || oldSelf.status.groupKind != 'Quorum' || !has(oldSelf.spec.group) ||
                has(self.spec.group)
              message: >-
                the replicas of a quorum group do not start without spec.group: first set spec.withoutQuorum to continue, and wait until status.groupKind is
                Merging
            - rule: size(self.metadata.name) <= 44
              message: the name must have at most 44 characters
            - rule: self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')
              message: >-
                the name must start with a lowercase letter, end with a letter or digit, and contain only lowercase letters, digits and '-', because Services
                are named after it
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  labels:
    {{- include "edgestore.labels" . | nindent 4 }}
  {{- if .Values.crds.keep }}
  annotations:
    helm.sh/resource-policy: keep
  {{- end }}
  name: edgestorebackups.edgestore.dev
spec:
  group: edgestore.dev
  scope: Namespaced
  names:
    kind: EdgeStoreBackup
    listKind: EdgeStoreBackupList
    plural: edgestorebackups
    singular: edgestorebackup
    shortNames:
      - estb
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: EdgeStore
          type: string
          jsonPath: .spec.edgeStoreName
          description: Name of the EdgeStore
        - name: Status
          type: string
          jsonPath: .status.phase
          description: State of the backup
        - name: Keys
          type: integer
          jsonPath: .status.keys
          description: Number of keys
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since the backup was requested
        - name: Message
          type: string
          jsonPath: .status.message
          description: Progress, or what is wrong
        - name: Location
          type: string
          jsonPath: .status.location
          description: Where the file is
          priority: 1
      schema:
        openAPIV3Schema:
          type: object
          description: >-
            EdgeStoreBackup requests one backup of an EdgeStore, and records where it is. Deleting it cancels a running backup, but does not delete the file of
            a completed one.
          required:
            - spec
          properties:
            apiVersion:
              type: string
              description: API group and version of this object.
            kind:
              type: string
              description: 'Kind of this object: EdgeStoreBackup.'
            metadata:
              type: object
            spec:
              type: object
              description: What to back up, and where to. Immutable.
              required:
                - edgeStoreName
              properties:
                edgeStoreName:
                  type: string
                  description: Name of an EdgeStore in the same namespace.
                  minLength: 1
                  maxLength: 253
                target:
                  type: object
                  description: Where to store the backup. Defaults to spec.backup.target of the EdgeStore.
                  properties:
                    s3:
                      type: object
                      description: A bucket of S3-compatible storage.
                      required:
                        - bucket
                      properties:
                        bucket:
                          type: string
                          description: Name of the bucket, which must exist.
                          pattern: ^[A-Za-z0-9][-A-Za-z0-9_.]*$
                          maxLength: 253
                        prefix:
                          type: string
                          description: Folder for the backups, such as the name of the site.
                          pattern: ^[A-Za-z0-9_][-A-Za-z0-9_.:=+@]*(/[A-Za-z0-9_][-A-Za-z0-9_.:=+@]*)*/?$
                          maxLength: 253
                        endpoint:
                          type: string
                          description: URL of the server. Defaults to Amazon S3.
                          pattern: ^https?://[^/@ ]+(/[^ ]*)?$
                          maxLength: 253
                        region:
                          type: string
                          description: Region of the bucket. Defaults to us-east-1.
                          minLength: 1
                          maxLength: 253
                        pathStyle:
                          type: boolean
                          description: Whether the bucket is in the path, not in the host name. Defaults to true if endpoint is set.
                        credentialsSecretName:
                          type: string
                          description: Name of a Secret in the same namespace with the keys AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and, optionally, AWS_SESSION_TOKEN.
                          minLength: 1
                          maxLength: 253
                        serviceAccountName:
                          type: string
                          description: ServiceAccount of the pods, for platforms that derive credentials from it.
                          minLength: 1
                          maxLength: 253
                        caSecretName:
                          type: string
                          description: Name of a Secret whose key ca.crt verifies a server with a private CA.
                          minLength: 1
                          maxLength: 253
                    volume:
                      type: object
                      description: A volume.
                      required:
                        - claimName
                      properties:
                        claimName:
                          type: string
                          description: Name of a PersistentVolumeClaim in the same namespace, which must exist.
                          minLength: 1
                          maxLength: 253
                        prefix:
                          type: string
                          description: Folder for the backups, such as the name of the site.
                          pattern: ^[A-Za-z0-9_][-A-Za-z0-9_.:=+@]*(/[A-Za-z0-9_][-A-Za-z0-9_.:=+@]*)*/?$
                          maxLength: 253
                  x-kubernetes-validations:
                    - rule: has(self.s3) != has(self.volume)
                      message: exactly one of s3 and volume must be set
              x-kubernetes-validations:
                - rule: self == oldSelf
                  message: 'spec is immutable: create another EdgeStoreBackup'
            status:
              type: object
              description: Progress and result of the backup. Written by the operator.
              required:
                - phase
              properties:
                observedGeneration:
                  type: integer
                  description: The metadata.generation that the operator last acted on; -1 until it has seen the resource.
                  format: int32
                  minimum: -1
                  maximum: 2147483647
                phase:
                  type: string
                  description: State of the backup. Completed and Failed are final.
                  enum:
                    - Pending
                    - Running
                    - Completed
                    - Failed
                message:
                  type: string
                  description: The progress, or what is wrong.
                  maxLength: 2048
                startTime:
                  type: string
                  description: When the work started.
                  maxLength: 64
                completionTime:
                  type: string
                  description: When the work ended.
                  maxLength: 64
                location:
                  type: string
                  description: URL of the file, its path with the volume at /backups, or the imported endpoint.
                  maxLength: 2048
                revision:
                  type: integer
                  description: Revision of the data in the store that they are from.
                  format: int64
                keys:
                  type: integer
                  description: Number of keys.
                  format: int64
                sizeBytes:
                  type: integer
                  description: Size of the file.
                  format: int64
                target:
                  type: object
                  description: Where the backup is stored.
                  properties:
                    s3:
                      type: object
                      description: A bucket of S3-compatible storage.
                      required:
                        - bucket
                      properties:
                        bucket:
                          type: string
                          description: Name of the bucket, which must exist.
                          pattern: ^[A-Za-z0-9][-A-Za-z0-9_.]*$
                          maxLength: 253
                        prefix:
                          type: string
                          description: Folder for the backups, such as the name of the site.
                          pattern: ^[A-Za-z0-9_][-A-Za-z0-9_.:=+@]*(/[A-Za-z0-9_][-A-Za-z0-9_.:=+@]*)*/?$
                          maxLength: 253
                        endpoint:
                          type: string
                          description: URL of the server. Defaults to Amazon S3.
                          pattern: ^https?://[^/@ ]+(/[^ ]*)?$
                          maxLength: 253
                        region:
                          type: string
                          description: Region of the bucket. Defaults to us-east-1.
                          minLength: 1
                          maxLength: 253
                        pathStyle:
                          type: boolean
                          description: Whether the bucket is in the path, not in the host name. Defaults to true if endpoint is set.
                        credentialsSecretName:
                          type: string
                          description: Name of a Secret in the same namespace with the keys AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and, optionally, AWS_SESSION_TOKEN.
                          minLength: 1
                          maxLength: 253
                        serviceAccountName:
                          type: string
                          description: ServiceAccount of the pods, for platforms that derive credentials from it.
                          minLength: 1
                          maxLength: 253
                        caSecretName:
                          type: string
                          description: Name of a Secret whose key ca.crt verifies a server with a private CA.
                          minLength: 1
                          maxLength: 253
                    volume:
                      type: object
                      description: A volume.
                      required:
                        - claimName
                      properties:
                        claimName:
                          type: string
                          description: Name of a PersistentVolumeClaim in the same namespace, which must exist.
                          minLength: 1
                          maxLength: 253
                        prefix:
                          type: string
                          description: Folder for the backups, such as the name of the site.
                          pattern: ^[A-Za-z0-9_][-A-Za-z0-9_.:=+@]*(/[A-Za-z0-9_][-A-Za-z0-9_.:=+@]*)*/?$
                          maxLength: 253
                  x-kubernetes-validations:
                    - rule: has(self.s3) != has(self.volume)
                      message: exactly one of s3 and volume must be set
                path:
                  type: string
                  description: Path of the file below the prefix of target.
                  maxLength: 768
                edgeStoreUID:
                  type: string
                  description: UID of the EdgeStore.
                  maxLength: 64
                edgeStoreSpec:
                  type: object
                  description: The spec of the EdgeStore, for `kubectl edgestore restore`.
                  x-kubernetes-preserve-unknown-fields: true
                conditions:
                  type: array
                  description: Conditions of the backup.
                  items:
                    type: object
                    description: A condition, as metav1.Condition.
                    required:
                      - type
                      - status
                      - reason
                      - message
                      - lastTransitionTime
                      - observedGeneration
                    properties:
                      type:
                        type: string
                        description: 'Type of the condition. Ready: the backup is complete. Reconciling: it is pending or running. Stalled: it has failed.'
                        maxLength: 316
                      status:
                        type: string
                        description: Whether the condition applies.
                        enum:
                          - 'True'
                          - 'False'
                          - Unknown
                      reason:
                        type: string
                        description: Machine-readable reason for the status, in CamelCase.
                        maxLength: 1024
                      message:
                        type: string
                        description: Human-readable details.
                        maxLength: 32768
                      lastTransitionTime:
                        type: string
                        description: When the status of the condition last changed.
                        maxLength: 64
                      observedGeneration:
                        type: integer
                        description: The metadata.generation that the condition was determined from.
                        format: int32
                        minimum: 0
                        maximum: 2147483647
                  maxItems: 16
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - type
              default:
                phase: Pending
                observedGeneration: -1
          x-kubernetes-validations:
            - rule: size(self.metadata.name) <= 200
              message: the name must have at most 200 characters
{{- end }}
