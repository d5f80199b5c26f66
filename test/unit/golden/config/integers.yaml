troupe: 1
node: { id: 1, data_dir: ./data }
components:
  log: { type: storage.wal }
  a0: { type: tree.znode, max_nodes: 010 }
  a1: { type: tree.znode, max_nodes: 08 }
  a2: { type: tree.znode, max_nodes: 0x10 }
  a3: { type: tree.znode, max_nodes: 1e3 }
  a4: { type: tree.znode, max_nodes: 1_000 }
  a5: { type: tree.znode, max_nodes: -1 }
  a6: { type: tree.znode, max_nodes: 0 }
  a7: { type: tree.znode, max_nodes: 2000000000 }
  a8: { type: tree.znode, max_nodes: 99999999999999999999 }
  a9: { type: tree.znode, max_nodes: ten }
  a10: { type: tree.znode, max_nodes: 3.5 }
  a11: { type: tree.znode, max_nodes: +3 }
  a12: { type: tree.znode, max_nodes: true }
