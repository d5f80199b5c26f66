troupe: 1
node: { id: 1, data_dir: ./data }
components:
  a: { type: ring.ping, wires: { pong: b } }
  b: { type: ring.pong, wires: { ping: a } }
  c: { type: ring.ping, wires: { pong: d } }
  d: { type: ring.pong, wires: { ping: c } }
