troupe: 1
node: { id: 1, data_dir: ./data }
node: { id: 2 }
components:
  log: { type: storage.wal, sync: true, sync: false }
  log: { type: storage.memory }
  tree: { type: tree.znode }
