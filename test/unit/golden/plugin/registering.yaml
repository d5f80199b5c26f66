troupe: 1
node: { id: 1, data_dir: ./data }
plugins:
  - { path: libtroupe_throwing.so }
  - { path: libtroupe_throwing_number.so }
  - { path: libtroupe_no_types.so }
  - { path: libtroupe_twice.so }
  - { path: libtroupe_built_in_type.so }
components:
  log: { type: storage.wal }
