# Generated from operator/resource/ by npm run generate. Do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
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
