troupe: 1
node: { id: 255, data_dir: "", name: x }
runtime: { reactors: 0, threads: 2, scheduling: fast, io_uring: maybe, busy_poll: 1s }
components:
  log: { type: storage.wal }
  tree: { type: tree.znode }
