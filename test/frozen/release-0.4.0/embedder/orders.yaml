# The server inside orders.cpp. Its actors need no port; this one lets other programs put orders.
troupe: 1
node: { id: 1, data_dir: ./orders-data }
plugins: [ lock, queue ]
components:
  log:       { type: storage.wal }
  tree:      { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions:  { type: session.replicated }
  local:     { type: gateway.local }
  native:    { type: gateway.rpc, listen: "127.0.0.1:2190" }
  locks:     { type: recipe.lock, mount: /troupe/locks }
  queues:    { type: recipe.queue, mount: /troupe/queues }
