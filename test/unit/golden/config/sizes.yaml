troupe: 1
node: { id: 1, data_dir: ./data }
components:
  a0: { type: storage.wal, segment_bytes: 64 }
  a1: { type: storage.wal, segment_bytes: 64MB }
  a2: { type: storage.wal, segment_bytes: 64mib }
  a3: { type: storage.wal, segment_bytes: 1_5MiB }
  a4: { type: storage.wal, segment_bytes: MiB }
  a5: { type: storage.wal, segment_bytes: 0x4MiB }
  a6: { type: storage.wal, segment_bytes: 512KiB }
  a7: { type: storage.wal, segment_bytes: 8GiB }
  a8: { type: storage.wal, segment_bytes: 99999999999TiB }
  a9: { type: storage.wal, segment_bytes: 64 MiB }
  a10: { type: storage.wal, segment_bytes: -1MiB }
  a11: { type: storage.wal, segment_bytes: 1Mi }
  a12: { type: storage.wal, segment_bytes: 64Potatoes }
  a13: { type: storage.wal, segment_bytes: [1MiB] }
  a14: { type: storage.wal, segment_bytes:  }
  a15: { type: storage.wal, segment_bytes: "" }
  a16: { type: storage.wal, segment_bytes: 0B }
