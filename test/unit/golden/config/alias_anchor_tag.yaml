troupe: 1
node: { id: &id 1, data_dir: ./data }
x-log: &log { type: storage.wal, sync: maybe }
components:
  log: { <<: *log, sync: true }
  other: { type: !!str tree.znode, <<: *id }
