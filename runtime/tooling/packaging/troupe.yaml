# The deployment file of the systemd service "troupe". `troupe check /etc/troupe/troupe.yaml`
# reports every mistake; `systemctl restart troupe` applies a change. All options are in
# /usr/share/troupe/configs/all-options.yaml.

troupe: 1

node:
  id: 1
  data_dir: /var/lib/troupe

plugins: [ lock, scheduler, queue, topic, trigger, discovery, config, group, sync ]

components:
  log:       { type: storage.wal }
  tree:      { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions:  { type: session.replicated, timeout: { min: 4s, max: 40s } }

  # These ports serve only this machine. See "Serve other hosts" in
  # /usr/share/doc/troupe/operate/install.md.
  clients:   { type: gateway.zookeeper, listen: "127.0.0.1:2181" }
  native:    { type: gateway.rpc, listen: "127.0.0.1:2190" }
  http:      { type: gateway.http, listen: "127.0.0.1:2180", api: true }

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
