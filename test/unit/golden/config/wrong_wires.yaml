troupe: 1
node: { id: 1, data_dir: ./data }
components:
  log: { type: storage.wal }
  tree: { type: tree.znode, wires: { storage: lgo } }
  forest: { type: tree.znode, wires: { storag: log } }
  wood: { type: tree.znode, wires: { storage: sessions, peers: log } }
  sessions: { type: session.replicated, wires: { tree: tree } }
  memory: { type: storage.memory, wires: { storage: log } }
  shrub: { type: tree.znode, wires: { storage: zzzzzz } }
  bush: { type: tree.znode, wires: { storage: [ log ] } }
  hedge: { type: tree.znode, wires: log }
  fern: { type: tree.znode, wires: { storage: } }
