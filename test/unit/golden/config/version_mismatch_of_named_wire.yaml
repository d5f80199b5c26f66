troupe: 1
node: { id: 1, data_dir: ./data }
components:
  log: { type: storage.next }
  good: { type: storage.wal }
  tree: { type: tree.znode, wires: { storage: log } }
