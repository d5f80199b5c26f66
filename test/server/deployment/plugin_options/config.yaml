troupe: 1
node: { id: 1, data_dir: ./data }
plugins: [ config ]
components:
  log:       { type: storage.memory }
  tree:      { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions:  { type: session.replicated }
  local:     { type: gateway.local }
  nowhere:   { type: recipe.config }
  common:
    type: recipe.config
    mount: /common
    max_calls: 0
    max_calls_per_session: ten
    max_decisions: -1
    watchdog: 2h
    max_mount_bytes: much
  ranges:
    type: recipe.config
    mount: /ranges
    max_keys: 0
    max_value_bytes: 1MiB
    max_revisions: 1
    max_subscribers: 5001
    max_revision: 5
  ageing: { type: recipe.config, mount: /ageing, max_data_version: new, keep_idle: 9000h }
