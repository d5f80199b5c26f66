# One server with two lock mounts: /locks for Curator clients and /kazoo for kazoo clients. Native
# clients can use both (docs/recipes/locks.md). To list the recipe's options:
#   troupe describe recipe.lock --plugin lock

troupe: 1

node:
  id: 1
  data_dir: ./data

# The server polls for the next request before it sleeps, which speeds up lock hand-offs. Under load
# this takes a whole processor; remove the setting if the machine has none to spare.
runtime: { busy_poll: 200us }

plugins: [ lock ]

components:
  log:       { type: storage.wal }
  tree:      { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions:  { type: session.replicated, timeout: { min: 4s, max: 40s } }
  clients:   { type: gateway.zookeeper, listen: "127.0.0.1:2181" }
  native:    { type: gateway.rpc, listen: "127.0.0.1:2190" }  # docs/internals/native-protocol.md
  http:      { type: gateway.http, listen: "127.0.0.1:2180", api: true }   # /v1 /metrics /health /status /commands
  local:     { type: gateway.local }
  # The dialect sets the names of lock znodes. A mount rejects lock znodes of other dialects.
  locks:     { type: recipe.lock, mount: /locks, dialect: curator }
  kazoo:     { type: recipe.lock, mount: /kazoo, dialect: kazoo }
