# Three sites of three members each. A quorum needs two members at each of two sites, so the
# ensemble tolerates the loss of one whole site and of one member at each other site.
# All members use this file. To start them on one machine:
#   for id in 1 2 3 4 5 6 7 8 9; do troupe run configs/three-sites.yaml --set node.id=$id & done
# To use separate machines, see ensemble-3.yaml.

troupe: 1

node:
  id: 1
  data_dir: "./data/three-sites/${node.id}"

plugins: [ lock, scheduler, queue, topic, trigger, discovery, config, group, sync ]

components:
  peers:
    type: peer.tcp
    members:
      1: "127.0.0.1:2881"
      2: "127.0.0.1:2882"
      3: "127.0.0.1:2883"
      4: "127.0.0.1:2884"
      5: "127.0.0.1:2885"
      6: "127.0.0.1:2886"
      7: "127.0.0.1:2887"
      8: "127.0.0.1:2888"
      9: "127.0.0.1:2889"
    groups: [ [ 1, 2, 3 ], [ 4, 5, 6 ], [ 7, 8, 9 ] ]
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
