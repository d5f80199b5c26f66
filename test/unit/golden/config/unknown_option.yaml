troupe: 1
node: { id: 1, data_dir: ./data }
components:
  log: { type: storage.wal, segment_byte: 1MiB, colour: blue }
  memory: { type: storage.memory, size: 3 }
  sessions: { type: session.replicated, timeout: { mni: 4s }, timeout.max: 4s, timeot: 3s }
  tree: { type: tree.znode, wires: { storage: log }, wire: { storage: log } }
