# docs/operations/kubernetes.md shows how to use these values. A key that is not listed here is an error.

# For `condition: synod.enabled` in a chart that has this one as a dependency. Without that, false is an error.
enabled: true

# The number of members. Three tolerate one failure, and five tolerate two. Change it to add or remove members.
replicas: 3
# While there are more voters than replicas, one that has been down for this long is removed.
deadMemberTimeout: 5m

# The APIs to serve: etcd, zookeeper, consul and chubby.
apis: [etcd]
# Also serve Consul's DNS on port 8600, which has no TLS. It needs consul in `apis`.
consulDNS: false

# An image that you have built from Packaging/Containerfile.
image:
  repository: synod
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # The names of Secrets with credentials for the registry.
  pullSecrets: []

# The volume of each member. Kubernetes does not allow you to change these values after the installation.
persistence:
  size: 10Gi
  # The default is the cluster's default storage class.
  storageClass: ""

# Unless tls.peers is enabled, members authenticate each other with a secret that the chart generates. To use your own, name
# a Secret whose key `secret` has at least 16 characters. Do that if you apply the output of `helm template`, as Argo CD does.
peerSecretName: ""

# Each Secret has the keys tls.crt, tls.key and ca.crt. Without a secretName, cert-manager issues the certificate.
tls:
  # Certificates between members, instead of the secret. You cannot turn it on or off after the installation.
  peers:
    enabled: false
    secretName: ""
  # TLS for all APIs, which closes their plaintext ports. For ZooKeeper, the Secret also needs the key tls-combined.pem.
  clients:
    enabled: false
    secretName: ""
    # Accept only clients with a certificate that ca.crt verifies.
    requireCertificates: true
  certManager:
    issuerRef:
      name: ""
      kind: Issuer
      group: cert-manager.io

# Set either claimName or s3.url to turn on scheduled backups. Every member writes its own files.
backup:
  interval: 1h
  # The number of backups that each member keeps.
  keep: 24
  # How often each member saves its latest changes, for a restore to any point in time. 0s turns this off.
  archiveInterval: 0s
  # How often each member restores its backups into a temporary store on its volume, to test them. 0s turns this off.
  verifyInterval: 24h
  # A Secret whose key key.txt holds the output of age-keygen. It encrypts the backups, and decrypts them for a restore.
  keySecretName: ""
  # An existing PersistentVolumeClaim, which all pods mount at /backups. It usually needs the access mode ReadWriteMany.
  claimName: ""
  s3:
    # s3://BUCKET/PREFIX
    url: ""
    # The URL of the S3 server, as https://HOST[:PORT].
    endpoint: ""
    # The default is us-east-1.
    region: ""
    # A Secret with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Leave it empty for a web identity, which
    # your platform grants through serviceAccount.annotations, or you through AWS_WEB_IDENTITY_TOKEN_FILE in extraEnv.
    secretName: ""

# What a new cluster starts from: the path in the pod of a backup, such as /backups/FILE, or scheduled backups in /backups
# or in s3://BUCKET/PREFIX, which is read with the settings of backup.s3. It needs `replicas: 1`, and has no effect on a
# member that has data.
restoreFrom: ""
# For scheduled backups: latest, a revision, or a time such as 2026-01-02T15:04:05Z. The default is latest.
restoreTo: ""
# The value of --from-cluster, if the pod's log says that the backups have several timelines.
restoreTimeline: ""

serviceAccount:
  # Such as eks.amazonaws.com/role-arn, for access to S3.
  annotations: {}

# Only members can reach the peer port. Each list has entries of a NetworkPolicy's `from`, and an empty list admits no pod.
networkPolicy:
  enabled: true
  # The default is every pod in the release's namespace.
  clients:
    - podSelector: {}
  # The default is every pod in the Kubernetes cluster.
  metrics:
    - namespaceSelector: {}

# Lets a node drain evict only one member at a time.
podDisruptionBudget:
  enabled: true

# It needs the Prometheus Operator.
serviceMonitor:
  enabled: false
  interval: 15s
  # The labels by which your Prometheus selects ServiceMonitors.
  labels: {}

# Installs the alert rules for this release. It needs serviceMonitor.enabled.
prometheusRule:
  enabled: false
  # The labels by which your Prometheus selects PrometheusRules.
  labels: {}

# How much of etcd's revision history to keep. "0" keeps all of it.
autoCompactionRetention: 1h
logLevel: info

# Further flags of `synod serve`, such as --quota-backend-bytes=8589934592.
extraArgs: []
# Further entries of the container's `env`. Use them for secrets, such as SYNOD_CONSUL_ACL_TOKEN.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

resources:
  requests:
    cpu: 500m
    memory: 512Mi

# The user and group of the server. Set all three to null if the platform assigns them.
podSecurityContext:
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001

# When you lower `replicas`, a member tries to leave the cluster for all but the last 30 s of this time.
terminationGracePeriodSeconds: 120

# Whether members must run on different nodes (required) or do so if possible (preferred). `affinity` replaces this rule.
antiAffinity: preferred
affinity: {}
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
priorityClassName: ""
podAnnotations: {}
podLabels: {}

# The DNS domain of the Kubernetes cluster. You cannot change it after the installation.
clusterDomain: cluster.local
