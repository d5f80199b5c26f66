troupe: 1
node: { id: 1, data_dir: ./data }
plugins: good
components:
  log: { type: storage.wal }
