# An ensemble of three members on one machine. It tolerates the loss of one member. All members use
# this file, and `node.id` selects each member's ports and data directory:
#   for id in 1 2 3; do troupe run configs/ensemble-3.yaml --set node.id=$id & done
#
# To run it on three machines (docs/operate/ensembles.md):
#   * put their host names in `members`, and add `secret: "${TROUPE_SECRET}"` to `peers`;
#   * set `listen` to "0.0.0.0:2181" in `clients`, and to "0.0.0.0:2190" in `native`.

troupe: 1

node:
  id: 1
  data_dir: "./data/ensemble-3/${node.id}"

plugins: [ lock, scheduler, queue, topic, trigger, discovery, config, group, sync ]

components:
  peers:     { type: peer.tcp, members: { 1: "127.0.0.1:2881", 2: "127.0.0.1:2882", 3: "127.0.0.1:2883" } }
  log:       { type: storage.wal, damage: replace }
  tree:      { type: tree.znode }
  election:  { type: election.fast }
  broadcast: { type: broadcast.zab }
  sessions:  { type: session.replicated, timeout: { min: 4s, max: 40s } }
  clients:   { type: gateway.zookeeper, listen: "127.0.0.1:218${node.id}" }
  native:    { type: gateway.rpc, listen: "127.0.0.1:219${node.id}" }
  http:      { type: gateway.http, listen: "127.0.0.1:217${node.id}", api: true }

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
