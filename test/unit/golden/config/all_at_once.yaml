troupe: 1
node: { id: 0 }
components:
  clients: { type: gateway.zookeeper, listen: 2181 }
  log: { type: storage.wal, segment_bytes: 64MB }
  tree: { type: tree.znod }
  sessions: { type: session.replicated, timeout: { min: 4 } }
