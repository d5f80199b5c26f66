# What the program in this folder runs inside itself: one server for the actors of the process, with
# a door for ZooKeeper's clients, so that others can look in. See README.md.
troupe: 1
node: { id: 1, data_dir: ./crew-data }
components:
  log:       { type: storage.wal }
  tree:      { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions:  { type: session.replicated }
  crew:      { type: gateway.local }
  visitors:  { type: gateway.zookeeper, listen: "127.0.0.1:2191" }
