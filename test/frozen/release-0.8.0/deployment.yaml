# A deployment file of release 0.8.0. The data in this folder was written with it.

troupe: 1

node:
  id: 1
  data_dir: ./data

plugins: [ lock, scheduler, queue, topic, trigger, discovery, config, group, sync ]

components:
  log:       { type: storage.wal, segment_bytes: 16KiB, first_segment_bytes: 16KiB, snapshots_kept: 1, retain: 0s }
  tree:      { type: tree.znode, max_bytes: 64MiB, change_window: 3MiB, retry_window: 2m, enforce_quota: true }
  broadcast: { type: broadcast.local }
  sessions:  { type: session.replicated, timeout: { min: 4s, max: 1h } }
  clients:   { type: gateway.zookeeper, listen: "127.0.0.1:2181" }
  native:    { type: gateway.rpc, listen: "127.0.0.1:2190" }
  http:      { type: gateway.http, listen: "127.0.0.1:2180", api: true }
  local:     { type: gateway.local }
  locks:     { type: recipe.lock, mount: /troupe/locks, inherit_acl: true }
  tasks:     { type: recipe.scheduler, mount: /troupe/tasks, inherit_acl: true }
  queues:    { type: recipe.queue, mount: /troupe/queues, max_deliveries: 2 }
  topics:    { type: recipe.topic, mount: /troupe/topics }
  triggers:  { type: recipe.trigger, mount: /troupe/triggers, webhook_hosts: [] }
  sync:      { type: recipe.sync, mount: /troupe/sync }
  groups:    { type: recipe.group, mount: /troupe/groups }
  config:    { type: recipe.config, mount: /troupe/config }
  services:  { type: recipe.discovery, mount: /troupe/services }
