troupe: 1
node: { id: 1, data_dir: ./data }
components:
  a0: { type: storage.wal, sync: yes }
  a1: { type: storage.wal, sync: on }
  a2: { type: storage.wal, sync: no }
  a3: { type: storage.wal, sync: True }
  a4: { type: storage.wal, sync: OFF }
  a5: { type: storage.wal, sync: 1 }
  a6: { type: storage.wal, sync: maybe }
  a7: { type: storage.wal, sync: ~ }
