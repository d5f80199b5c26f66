# One server with all recipes and its data on disk. `./dev run` starts this file.
# It serves only this machine; docs/operate/install.md says how to serve other hosts.
# all-options.yaml lists all options with their defaults.

troupe: 1

node:
  id: 1
  data_dir: ./data

plugins: [ lock, scheduler, queue, topic, trigger, discovery, config, group, sync ]

components:
  log:       { type: storage.wal }
  tree:      { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions:  { type: session.replicated, timeout: { min: 4s, max: 40s } }
  clients:   { type: gateway.zookeeper, listen: "127.0.0.1:2181" }
  native:    { type: gateway.rpc, listen: "127.0.0.1:2190" }  # docs/internals/native-protocol.md
  http:      { type: gateway.http, listen: "127.0.0.1:2180", api: true }   # /v1 /metrics /health /status /commands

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
