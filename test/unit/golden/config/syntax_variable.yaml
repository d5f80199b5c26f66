troupe: 1
node: { id: 1, data_dir: ./data/${node.id} }
components:
  log: { type: storage.wal }
