troupe: 1
node: { id: 1, data_dir: ./data }
plugins: [ lock ]
components:
  log:       { type: storage.memory }
  tree:      { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions:  { type: session.replicated }
  local:     { type: gateway.local }
  keys:
    type: recipe.lock
    mount: /keys
    max_claim: 5
    colour: blue
    dialect: curater
    max_claims: 0
    max_permits: many
    max_calls: 10000001
    max_calls_per_session: 1.5
    max_decisions: -1
    watchdog: 2h
    lock_delay: 5
    guards: /data=/keys/data
  ranges:
    type: recipe.lock
    mount: /ranges
    max_claims: 5001
    max_permits: 99999999999999999999
    lock_delay: 2h
    guards: [ [ /data=/ranges/data ] ]
  shapes:
    type: recipe.lock
    mount: [ /shapes ]
    dialect:
    max_permits: { at_most: 5 }
    lock_delay: soon
    token_key_file: [ lock.key ]
  nowhere:    { type: recipe.lock }
  relative:   { type: recipe.lock, mount: locks }
  root:       { type: recipe.lock, mount: / }
  taken:      { type: recipe.lock, mount: /zookeeper/locks }
  fine:       { type: recipe.lock, mount: /zookeeper-locks }
  guarded:
    type: recipe.lock
    mount: /guarded
    guards:
      - /data/orders=/guarded/orders
      - /data/orders
      - data=/guarded/data
      - /=/guarded/root
      - /guarded/data=/guarded/data
      - /data=/elsewhere/data
      - /data=/guarded//data
  same:       { type: recipe.lock, mount: /guarded }
  below:      { type: recipe.lock, mount: /guarded/locks, max_mount_bytes: much }
  ageing: { type: recipe.lock, mount: /ageing, keep_idle: 9000h }
