# One server with a scheduler mounted at /tasks (docs/recipes/scheduler.md). Define jobs with
# `troupe tasks define`. Run their tasks with `troupe worker`, or with your own native, HTTP or
# ZooKeeper client (docs/recipes/workers.md). To list the recipe's options:
#   troupe describe recipe.scheduler --plugin scheduler

troupe: 1

node:
  id: 1
  data_dir: ./data

plugins: [ scheduler ]

components:
  log:       { type: storage.wal }
  tree:      { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions:  { type: session.replicated, timeout: { min: 4s, max: 40s } }
  clients:   { type: gateway.zookeeper, listen: "127.0.0.1:2181" }
  native:    { type: gateway.rpc, listen: "127.0.0.1:2190" }  # docs/internals/native-protocol.md
  http:      { type: gateway.http, listen: "127.0.0.1:2180", api: true }   # /v1 /metrics /health /status /commands
  local:     { type: gateway.local }
  tasks:     { type: recipe.scheduler, mount: /tasks }
