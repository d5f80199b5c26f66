troupe: 1
node: { id: 1, data_dir: ./data }
plugins:
  - { path: not_a_library.so }
  - { path: empty.so }
  - { path: directory.so }
  - { path: missing.so }
  - { path: /dev/null }
  - renamed
components:
  log: { type: storage.wal }
