troupe: 1
node: { id: 1, data_dir: ./data }
components:
  log: { type: storage.next }
  tree: { type: tree.znode }
