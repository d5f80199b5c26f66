# One server with locks: for Curator's clients below /locks, for kazoo's below /kazoo, and for native
# clients below both (docs/locks.md). Every option of every component is shown by
# `troupe describe TYPE`.

troupe: 1

node:
  id: 1
  data_dir: ./data

# Who waits for a lock waits for the server, too: it stays awake for the holder's next word. That
# takes a processor while locks are handed on all the time; leave it out where there is none to spare.
runtime: { busy_poll: 200us }

plugins: [ lock ]

components:
  log:       { type: storage.wal }
  tree:      { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions:  { type: session.replicated, timeout: { min: 4s, max: 40s } }
  clients:   { type: gateway.zookeeper, listen: "0.0.0.0:2181" }
  native:    { type: gateway.rpc, listen: "127.0.0.1:2190" }       # docs/native-protocol.md
  http:      { type: gateway.http, listen: "127.0.0.1:2180", api: true }   # /v1 /metrics /health /status /commands
  local:     { type: gateway.local }
  # Whose names the nodes have decides which clients can take part, and who is turned away.
  locks:     { type: recipe.lock, mount: /locks, dialect: curator }
  kazoo:     { type: recipe.lock, mount: /kazoo, dialect: kazoo }
