troupe: 1
node: { id: 1, data_dir: ./data }
runtime: { reactors: 2 }
components:
  log: { type: storage.wal, on: 2 }
  tree: { type: tree.znode, on: 1 }
  sessions: { type: session.replicated, on: first }
  c: { type: gateway.zookeeper, on: }
