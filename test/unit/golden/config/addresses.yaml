troupe: 1
node: { id: 1, data_dir: ./data }
components:
  log: { type: storage.wal }
  tree: { type: tree.znode }
  sessions: { type: session.replicated }
  a0: { type: gateway.zookeeper, listen: 2181 }
  a1: { type: gateway.zookeeper, listen: ":2181" }
  a2: { type: gateway.zookeeper, listen: "*:2181" }
  a3: { type: gateway.zookeeper, listen: localhost }
  a4: { type: gateway.zookeeper, listen: localhost:http }
  a5: { type: gateway.zookeeper, listen: localhost:65536 }
  a6: { type: gateway.zookeeper, listen: "::1" }
  a7: { type: gateway.zookeeper, listen: "[::1]" }
  a8: { type: gateway.zookeeper, listen: "[::1" }
  a9: { type: gateway.zookeeper, listen: "a b:1" }
  a10: { type: gateway.zookeeper, listen: localhost:-1 }
  a11: { type: gateway.zookeeper, listen: "[fe80::1%eth0]:1" }
  a12: { type: gateway.zookeeper, listen: "localhost:02181" }
  a13: { type: gateway.zookeeper, listen: 10.0.0.1:2181:2 }
