troupe: 1
node: { id: 1, data_dir: ./data }
components:
  log:
    type: storage.wal
    segment_bytes: >
      64MB
    sync: 'ye''s'
  tree:
    type: "tree.znode"
    max_nodes: "one\"two"
