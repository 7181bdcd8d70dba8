# The manual is docs/operating/kubernetes.md.

# Required: the image that you built and pushed, with its tag.
image: ""
# For example [{name: registry-login}].
imagePullSecrets: []

# The number of pods. Each is one node. Change it with `helm upgrade`, not with `kubectl scale`.
replicas: 3

# The names of two Secrets, each with tls.crt, tls.key and ca.crt.
tls:
  # The certificate that all nodes share.
  nodeSecret: ""
  # The certificate of the user admin. The nodes do not get it.
  adminSecret: ""
# Without TLS, this must be true. Anyone who reaches a pod can then read and write everything.
insecure: false

# Serves Redis clients on port 6379 of the Service RELEASE-redis. You create the keyspace.
redis:
  enabled: false
  keyspace: redis
  # Sets kvd --resp-redirects. Clients must then reach the pods by their own names.
  redirects: false

# Each pod's volume. Kubernetes refuses to change these after the installation.
storage:
  size: 20Gi
  # Empty means the default class.
  className: ""

# kvd sizes its caches from the memory limit, and its threads from the CPU limit or the machine.
resources:
  requests: {cpu: "1", memory: 2Gi}
  limits: {memory: 2Gi}

# More options of kvd (docs/operating/kvd.md), for example {cores: 4, cache-bytes: 1GiB}.
options: {}

# The region, which goes before each pod's zone. Without it, each zone counts as a region.
region: ""

spread:
  # Each pod needs a host of its own, and is Pending without one. With true, pods may share a host,
  # whose loss can then take all replicas of a partition.
  shareHosts: false
  # What the scheduler does if it cannot spread the pods evenly: ScheduleAnyway or DoNotSchedule.
  zones: ScheduleAnyway
  hosts: ScheduleAnyway
  # Before Kubernetes 1.35, pods get no zone label, so the chart refuses more than three on hosts in
  # several zones. With true it does not, and one zone may hold most replicas of a partition.
  skipZoneCheck: false

# How long a restarted pod must be ready before a rolling upgrade stops the next one.
minReadySeconds: 10

# Backups by a CronJob. A schedule needs either url or claim.
backup:
  # For example "0 3 * * *". Empty means no CronJob.
  schedule: ""
  # s3://BUCKET/PREFIX
  url: ""
  # A Secret with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, and AWS_REGION or AWS_ENDPOINT_URL.
  secret: ""
  # An existing PersistentVolumeClaim. The backups are in /backup/RELEASE.
  claim: ""
  # Each backup is followed by `kvctl backup prune --keep-for`, with these hours or days.
  keepFor: 14d
  # Public keys of age, with commas. Empty means no encryption.
  encryptTo: ""
  # A backup that runs longer is stopped, so that it does not block the next ones.
  deadlineSeconds: 82800
  # If set, the backup and admin pods get the ServiceAccount RELEASE-backup with these annotations,
  # for example eks.amazonaws.com/role-arn.
  serviceAccountAnnotations: {}
  # Or the name of a ServiceAccount that exists.
  serviceAccount: ""

nodeSelector: {}
tolerations: []
podAnnotations: {}

# The DNS domain of the Kubernetes cluster.
clusterDomain: cluster.local
