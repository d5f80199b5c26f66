troupe: 1
node: { id: 1, data_dir: ./data }
component: {}
runtme: { reactors: 1 }
foo: 1
components:
  log: { type: storage.wal }
  tree: { type: tree.znode }
