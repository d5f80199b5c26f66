troupe: 1
node: { id: 1, data_dir: ./data }
components:
  before: { type: storage.wal }
  ping: { type: ring.ping }
  pong: { type: ring.pong }
