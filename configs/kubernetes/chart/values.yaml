# docs/operate/kubernetes.md has the procedures. NAME stands for the name of the release.

image:
  repository: localhost/troupe   # `./dev image` builds it.
  tag: ""                        # If empty, the chart's appVersion.
  pullSecrets: []                # Names of Secrets.

# Required: the name of your Secret. Its key `secret` authenticates the members to each other, and
# `admin` holds the administrator's login, digest:super:PASSWORD. The members see all its keys as
# files in /etc/troupe-secret, so `config` can name a disk key, SASL users or a keytab there.
secret: ""

# 3 or 5. It cannot change while the voters' volumes exist.
voters: 3

# Members that serve clients but do not vote. They have no persistent volume.
observers: 0

# Each voter's volume. Uninstalling the release keeps the volumes.
storage:
  size: 10Gi
  className: ""   # If empty, the cluster's default.

# For each member, and for the jobs that read a backup. The tree may use a little under half of the
# memory limit.
resources:
  requests: { cpu: 500m, memory: 1Gi }
  limits: { memory: 1Gi }

# Gives each voter its own node. Turn it off only for a trial.
antiAffinity: true
nodeSelector: {}
tolerations: []

tls:
  # The name of a Secret with tls.crt, tls.key and ca.crt; if empty, TLS is off. The certificate
  # must be valid for serverAuth, clientAuth, *.NAME-peers.NAMESPACE.svc, and the names that your
  # clients use.
  secret: ""
  # With `optional`, the ports also accept plain connections.
  mode: required

console:
  enabled: true   # Serves /ui/ and the HTTP API.
  hosts: []       # DNS names for them, /status and /commands, besides those of the Services and pods.

# Pods that run the scheduler's tasks.
workers:
  replicas: 0
  image: ""   # An image with `troupe` and your tasks' programs. If empty, the members' image.
  args: [ --shell ]   # For `troupe worker`.
  env: []             # With access control, set TROUPE_AUTH_TOKEN from a Secret.
  resources:
    requests: { cpu: 100m, memory: 128Mi }
  terminationGracePeriodSeconds: 600   # The time for running tasks to finish.

backup:
  claim: ""   # The name of your PersistentVolumeClaim for backups; if empty, there are none.
  schedule: "0 * * * *"
  keep: 48
  copyTo: ""   # A directory of an rclone remote that gets a copy of each backup: s3:bucket/troupe
  rcloneSecret: ""   # The name of your Secret whose key rclone.conf defines that remote.

# Stops the ensemble and restores `latest`, a file in backup.claim or backup.copyTo, or the data of a
# surviving voter such as NAME-1. The ensemble starts when the value is empty again.
restore: ""
# With restore, for a planned move: starts the runs that a restore would hold.
runMissed: false

# Needs the Prometheus Operator.
serviceMonitor:
  enabled: false
  labels: {}

# Merged into troupe.yaml, for example: { components: { tree: { extended_types: true } } }
config: {}
