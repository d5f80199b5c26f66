troupe: 1
node: { id: 1, data_dir: ./data }
plugins: [ sync ]
components:
  log:       { type: storage.memory }
  tree:      { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions:  { type: session.replicated }
  local:     { type: gateway.local }
  nowhere:   { type: recipe.sync }
  common:
    type: recipe.sync
    mount: /common
    max_calls: 0
    max_calls_per_session: ten
    max_decisions: -1
    watchdog: 2h
    max_mount_bytes: much
  ranges:
    type: recipe.sync
    mount: /ranges
    max_objects: 0
    max_parties: 1001
  shapes:
    type: recipe.sync
    mount: /shapes
    max_objects: many
    max_party: 5
  ageing: { type: recipe.sync, mount: /ageing, max_data_version: new, keep_idle: 9000h }
