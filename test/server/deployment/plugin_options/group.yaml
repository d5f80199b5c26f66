troupe: 1
node: { id: 1, data_dir: ./data }
plugins: [ group ]
components:
  log:       { type: storage.memory }
  tree:      { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions:  { type: session.replicated }
  local:     { type: gateway.local }
  nowhere:   { type: recipe.group }
  common:
    type: recipe.group
    mount: /common
    max_calls: 0
    max_calls_per_session: ten
    max_decisions: -1
    watchdog: 2h
    max_mount_bytes: much
  ranges:
    type: recipe.group
    mount: /ranges
    max_groups: 0
    max_members: 501
    max_partitions: 4097
    max_views: 0
  shapes:
    type: recipe.group
    mount: /shapes
    max_views: all
    max_member: 5
  ageing: { type: recipe.group, mount: /ageing, max_data_version: new, keep_idle: 9000h }
