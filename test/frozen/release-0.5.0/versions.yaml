# The deployment file of the directories in `versions`. The plugin is configs/shows/v2.

troupe: 1

node:
  id: 1
  data_dir: ./data

plugins: [ { path: "PLUGIN" } ]

components:
  log:       { type: storage.wal, segment_bytes: 16KiB, first_segment_bytes: 16KiB, snapshots_kept: 1, retain: 0s }
  tree:      { type: tree.znode, max_bytes: 64MiB, change_window: 3MiB, retry_window: 2m, enforce_quota: true }
  broadcast: { type: broadcast.local }
  sessions:  { type: session.replicated, timeout: { min: 4s, max: 1h } }
  clients:   { type: gateway.zookeeper, listen: "127.0.0.1:2181" }
  native:    { type: gateway.rpc, listen: "127.0.0.1:2190" }
  http:      { type: gateway.http, listen: "127.0.0.1:2180", api: true }
  local:     { type: gateway.local }
  shows:     { type: recipe.shows, mount: /shows }
