troupe: 1
node: {}
components:
  log: { type: storage.wal }
  tree: { type: tree.znode }
