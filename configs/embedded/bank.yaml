# The ensemble of three `bank` processes. Each process sets its own `node.id`.
troupe: 1
node: { id: 1, data_dir: "./bank-data/${node.id}" }
plugins: [ group ]
components:
  peers:     { type: peer.tcp, members: { 1: "127.0.0.1:2881", 2: "127.0.0.1:2882", 3: "127.0.0.1:2883" } }
  log:       { type: storage.wal, damage: replace }
  tree:      { type: tree.znode }
  election:  { type: election.fast }
  broadcast: { type: broadcast.zab }
  sessions:  { type: session.replicated, timeout: { min: 2s, max: 40s }, tick: 200ms }
  local:     { type: gateway.local }
  native:    { type: gateway.rpc, listen: "127.0.0.1:219${node.id}" }
  groups:    { type: recipe.group, mount: /troupe/groups }
