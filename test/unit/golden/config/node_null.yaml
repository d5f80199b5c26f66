troupe: 1
node:
runtime:
components:
  log: { type: storage.wal }
  tree: { type: tree.znode }
