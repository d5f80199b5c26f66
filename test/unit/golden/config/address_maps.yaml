troupe: 1
node: { id: 1, data_dir: ./data }
components:
  a: { type: peer.tcp, members: { 0: "a:1", one: "a:2", 3: "a", 4: [ ], 255: "a:4", 05: "a:6" } }
  b: { type: peer.tcp, members: [ "a:1" ] }
  c: { type: peer.tcp, members: { 1: "a:1", 1: "a:2" } }
