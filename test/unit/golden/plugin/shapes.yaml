troupe: 1
node: { id: 1, data_dir: ./data }
plugins:
  - { paht: x.so }
  - { path: [ a ] }
  - [ good ]
  - ""
  - { path: "" }
  - {}
  - ~
components:
  log: { type: storage.wal }
