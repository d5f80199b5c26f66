#! --set log.segment_bytes=2MiB
#! --set node.id=7
#! --set node.data_dir=/tmp/a=b
#! --set runtime.reactors=3
#! --set tree.on=2
#! --set sessions.timeout.min=1s
#! --set clients.words=ruok,stat
#! --set clients.listen=[::1]:2182
#! --set peers.members.2=b:1
#! --set log.segment_bytes=4MiB
troupe: 1
node: { id: 1, data_dir: ./data }
components:
  log: { type: storage.wal, segment_bytes: wrong }
  tree: { type: tree.znode }
  sessions: { type: session.replicated }
  clients: { type: gateway.zookeeper }
  peers: { type: peer.tcp }
