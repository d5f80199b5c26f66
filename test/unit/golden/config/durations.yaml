troupe: 1
node: { id: 1, data_dir: ./data }
components:
  log: { type: storage.wal }
  tree: { type: tree.znode }
  a0: { type: session.replicated, timeout: { min: 4 } }
  a1: { type: session.replicated, timeout: { min: 4S } }
  a2: { type: session.replicated, timeout: { min: 4sec } }
  a3: { type: session.replicated, timeout: { min: 1_5s } }
  a4: { type: session.replicated, timeout: { min: nan } }
  a5: { type: session.replicated, timeout: { min: 2h } }
  a6: { type: session.replicated, timeout: { min: 100ns } }
  a7: { type: session.replicated, timeout: { min: 999999999999h } }
  a8: { type: session.replicated, timeout: { min: -4s } }
  a9: { type: session.replicated, timeout: { min: 4 s } }
  a10: { type: session.replicated, timeout: { min: 1m30s } }
  a11: { type: session.replicated, timeout: { min: 0 } }
  a12: { type: session.replicated, timeout: { min: soon } }
  a13: { type: session.replicated, timeout: { min: { a: 1 } } }
