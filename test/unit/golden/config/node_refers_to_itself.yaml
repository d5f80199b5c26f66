troupe: 1
node: { id: "${node.id}", data_dir: "./${node.id}" }
components:
  log: { type: storage.wal }
  tree: { type: tree.znode }
