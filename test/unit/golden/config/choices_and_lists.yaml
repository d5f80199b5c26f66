troupe: 1
node: { id: 1, data_dir: ./data }
components:
  log: { type: storage.wal }
  tree: { type: tree.znode }
  sessions: { type: session.replicated }
  a: { type: recipe.lock, mount: /a, dialect: curater }
  b: { type: recipe.lock, mount: /b, dialect: zzz }
  c: { type: gateway.zookeeper, words: ruok }
  d: { type: gateway.zookeeper, words: [ ruok, [ stat ], ~ ] }
  e: { type: gateway.zookeeper, words: }
