# What `foremen NAME foremen.yaml` runs inside itself: one server with locks, and a port for others.
troupe: 1
node: { id: 1, data_dir: ./foremen-data }
plugins: [ lock ]
components:
  log:       { type: storage.wal }
  tree:      { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions:  { type: session.replicated }
  local:     { type: gateway.local }
  native:    { type: gateway.rpc, listen: "127.0.0.1:2192" }
  locks:     { type: recipe.lock, mount: /locks, dialect: curator }
