troupe: 1
components:
  log: { type: storage.wal }
  tree: { type: tree.znode }
