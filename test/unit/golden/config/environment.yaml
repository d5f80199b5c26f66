#! env EMPTY=
#! env SIZE=64MB
#! env NAME=storage.wal
troupe: 1
node: { id: 1, data_dir: ./data }
components:
  a: { type: "${NAME}", segment_bytes: "${SIZE}" }
  b: { type: storage.wal, segment_bytes: "${MISSING}" }
  c: { type: storage.wal, segment_bytes: "${EMPTY}" }
  d: { type: storage.wal, segment_bytes: "${EMPTY:-2MiB}" }
  e: { type: storage.wal, segment_bytes: "${MISSING:-3MB}" }
  f: { type: storage.wal, segment_bytes: "${no end" }
  g: { type: storage.wal, segment_bytes: "${bad name}" }
  h: { type: storage.wal, segment_bytes: "${}" }
