troupe: 1
node: { id: 1, data_dir: ./data }
plugins:
  - wrong_sdk
  - wrong_caf
  - wrong_compiler
  - wrong_library
  - wrong_checks
  - wrong_sanitizers
  - wrong_everything
components:
  log: { type: storage.wal }
