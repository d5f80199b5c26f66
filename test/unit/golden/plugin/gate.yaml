troupe: 1
node: { id: 1, data_dir: ./data }
plugins:
  - wrong_magic
  - wrong_abi
  - wrong_size
  - no_symbol
  - unresolved
components:
  log: { type: storage.wal }
