# One server with the recipe. Start it with
#   troupe run seats.yaml --plugin-path build/plugins
troupe: 1
node: { id: 1, data_dir: ./data }
plugins: [ seats, queue, scheduler ]
components:
  log:       { type: storage.wal }
  tree:      { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions:  { type: session.replicated }
  clients:   { type: gateway.zookeeper, listen: "127.0.0.1:2181" }
  native:    { type: gateway.rpc, listen: "127.0.0.1:2190" }
  http:      { type: gateway.http, listen: "127.0.0.1:2180", api: true }
  local:     { type: gateway.local }
  queues:    { type: recipe.queue, mount: /troupe/queues }
  tasks:     { type: recipe.scheduler, mount: /troupe/tasks }
  seats:     { type: recipe.seats, mount: /troupe/seats, queue: cinema-expiries, job: cinema-remind }
