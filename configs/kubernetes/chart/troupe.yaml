# The members' deployment file. The chart adds the members, TLS and the value `config`.
# A test keeps the copy in ../statefulset.yaml equal to it.

troupe: 1

node:
  id: 1   # The entry point sets it to the pod's ordinal plus one.
  data_dir: /var/lib/troupe/data
  # Once the ensemble has had data, it never begins with an empty tree again.
  zookeeper_has_data: "${TROUPE_FOUNDED:-false}"

plugins: [ lock, scheduler, queue, topic, trigger, discovery, config, group, sync ]

components:
  peers:
    type: peer.tcp
    secret: "${TROUPE_SECRET}"
  log:       { type: storage.wal, damage: replace }
  tree:      { type: tree.znode }
  election:  { type: election.fast }
  broadcast: { type: broadcast.zab, reconfig: true }
  sessions:  { type: session.replicated, timeout: { min: 4s, max: 40s } }
  clients:   { type: gateway.zookeeper, listen: "${TROUPE_LISTEN_HOST:-0.0.0.0}:2181" }
  native:
    type: gateway.rpc
    listen: "${TROUPE_LISTEN_HOST:-0.0.0.0}:2190"
    # The entry point derives it from TROUPE_AUTH. No password matches the default.
    super_digest: "${TROUPE_SUPER_DIGEST:-super:AAAAAAAAAAAAAAAAAAAAAAAAAAA=}"
  http:      { type: gateway.http, listen: "${TROUPE_LISTEN_HOST:-0.0.0.0}:2180", api: true }

  # The recipes. They use only /troupe.
  local:     { type: gateway.local }
  locks:     { type: recipe.lock, mount: /troupe/locks }
  tasks:     { type: recipe.scheduler, mount: /troupe/tasks }
  queues:    { type: recipe.queue, mount: /troupe/queues }
  topics:    { type: recipe.topic, mount: /troupe/topics }
  triggers:  { type: recipe.trigger, mount: /troupe/triggers, webhook_hosts: [] }
  sync:      { type: recipe.sync, mount: /troupe/sync }
  groups:    { type: recipe.group, mount: /troupe/groups }
  config:    { type: recipe.config, mount: /troupe/config }
  services:  { type: recipe.discovery, mount: /troupe/services }
