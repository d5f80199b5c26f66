# One server that stores nothing on disk, for tests and experiments. It loses all data
# when it stops.

troupe: 1

node:
  id: 1
  data_dir: ./data        # optional: relative paths start here; this deployment writes nothing

components:
  log:       { type: storage.memory }
  tree:      { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions:  { type: session.replicated, timeout: { min: 4s, max: 40s } }
  clients:   { type: gateway.zookeeper, listen: "127.0.0.1:2181" }
  native:    { type: gateway.rpc, listen: "127.0.0.1:2190" }  # docs/internals/native-protocol.md
  http:      { type: gateway.http, listen: "127.0.0.1:2180", api: true }   # /v1 /metrics /health /status /commands
