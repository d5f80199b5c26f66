#! --set log.segment_bytes=64MB
#! --set log.segment_byte=1MiB
#! --set clients.listen=2181
#! --set sessions.timeout.min=5m
#! --set clients.words=${NOWHERE}
troupe: 1
node: { id: 1, data_dir: ./data }
components:
  log: { type: storage.wal }
  tree: { type: tree.znode }
  sessions: { type: session.replicated }
  clients: { type: gateway.zookeeper }
