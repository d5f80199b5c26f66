troupe: 1
node: { id: 1, data_dir: ./data }
components:
  first: { type: storage.wal }
  second: { type: storage.memory }
  tree: { type: tree.znode }
