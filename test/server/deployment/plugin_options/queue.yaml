troupe: 1
node: { id: 1, data_dir: ./data }
plugins: [ queue ]
components:
  log:       { type: storage.memory }
  tree:      { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions:  { type: session.replicated }
  local:     { type: gateway.local }
  nowhere:   { type: recipe.queue }
  common:
    type: recipe.queue
    mount: /common
    max_calls: 0
    max_calls_per_session: ten
    max_decisions: -1
    watchdog: 2h
    max_mount_bytes: much
  ranges:
    type: recipe.queue
    mount: /ranges
    format: curater
    max_queues: 0
    max_messages: 1000000001
    max_message_bytes: 1MiB
    max_deliveries: -1
    visibility: 25h
    dedup_window: 0s
  shapes:
    type: recipe.queue
    mount: /shapes
    visibility: 30
    max_message_bytes: 256KB
    max_delivery: 5
  ageing: { type: recipe.queue, mount: /ageing, max_data_version: new, keep_idle: 9000h }
