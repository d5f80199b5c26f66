#! --set log.segment_bytes=128MiB
#! env DATA=/var/lib/troupe
troupe: 1
node: { id: 254, data_dir: "${DATA}/one" }
runtime: { reactors: 2 }
plugins: []
components:
  clients:
    type: gateway.zookeeper
    on: 1
    listen: "[::1]:${PORT:-2181}"
    words: [ ruok, stat ]
    super_digest: "super:$${plain}"
  locks: { type: recipe.lock, mount: /locks, dialect: kazoo }
  tree: { type: tree.znode, wires: { storage: log }, max_nodes: 10 }
  log: { type: storage.wal, segment_bytes: 1MiB, sync: false }
  spare: { type: storage.memory }
  sessions: { type: session.replicated, timeout: { min: 100ms, max: 1m } }
  peers: { type: peer.tcp, members: { 1: "a:2888", 2: "b:2888" } }
