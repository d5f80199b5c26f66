troupe: 1
node: { id: 1, data_dir: ./data }
plugins: [ topic ]
components:
  log:       { type: storage.memory }
  tree:      { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions:  { type: session.replicated }
  local:     { type: gateway.local }
  nowhere:   { type: recipe.topic }
  common:
    type: recipe.topic
    mount: /common
    max_calls: 0
    max_calls_per_session: ten
    max_decisions: -1
    watchdog: 2h
    max_mount_bytes: much
  ranges:
    type: recipe.topic
    mount: /ranges
    max_topics: 0
    max_groups: 501
    max_message_bytes: 1MiB
    max_messages: 0
    max_bytes: 2TiB
    max_age: 0s
    dedup_window: 8d
  shapes:
    type: recipe.topic
    mount: /shapes
    max_age: 7
    max_bytes: 64MB
    max_group: 5
  ageing: { type: recipe.topic, mount: /ageing, max_data_version: new }
