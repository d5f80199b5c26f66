troupe: 1
node: { id: 1, data_dir: ./data }
plugins:
  - good
  - { path: link.so }
  - { path: ./libtroupe_good.so }
  - { path: libtroupe_same_name.so }
  - { path: libtroupe_same_type.so }
  - good
components:
  log: { type: storage.wal }
