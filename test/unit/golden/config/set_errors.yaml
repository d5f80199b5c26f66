#! --set log.segment_bytes=64MB
#! --set log.segment_byte=1MiB
#! --set lgo.segment_bytes=1MiB
#! --set nowhere
#! --set =1
#! --set log=1
#! --set .log.x=1
#! --set node.id=0
#! --set runtime.reactors=many
#! --set log.type=storage.wla
#! --set node.dat_dir=/tmp
#! --set tree.wires.storage=nobody
#! --set a.b.c.d.e.f.g=1
#! --set zzzzzzzz.x=1
#! --set tree.on=5
troupe: 1
node: { id: 1, data_dir: ./data }
components:
  log: { type: storage.wal }
  tree: { type: tree.znode }
