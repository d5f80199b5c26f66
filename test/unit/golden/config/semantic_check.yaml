troupe: 1
node: { id: 1, data_dir: ./data }
components:
  log: { type: storage.wal }
  tree: { type: tree.znode }
  first: { type: session.replicated, timeout: { min: 5s, max: 4s } }
  second: { type: session.replicated, timeout: { min: 1m } }
