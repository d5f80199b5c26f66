troupe: 1
node: { id: 1, data_dir: ./data }
components:
  log: storage.wal
  tree: { wires: { storage: log } }
  Bad.Name: { type: storage.memory }
  node: { type: storage.memory }
  empty:
  blank: { type: "" }
  list: { type: [a] }
  9lives: { type: storage.memory }
