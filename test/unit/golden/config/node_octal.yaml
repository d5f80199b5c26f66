troupe: 1
node: { id: 010, data_dir: [a] }
runtime: []
components:
  log: { type: storage.wal }
  tree: { type: tree.znode }
