troupe: 1
node: { id: 1, data_dir: ./data }
components:
  tree: { type: tree.znode }
  ping: { type: ring.ping }
