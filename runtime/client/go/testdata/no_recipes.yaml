troupe: 1

node:
  id: 1

components:
  log:       { type: storage.memory }
  tree:      { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions:  { type: session.replicated }
  local:     { type: gateway.local }
  native:    { type: gateway.rpc, listen: "127.0.0.1:0" }
  http:      { type: gateway.http, listen: "127.0.0.1:0", api: true }
