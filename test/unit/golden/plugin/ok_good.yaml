troupe: 1
node: { id: 1, data_dir: ./data }
plugins: [ good ]
components:
  one: { type: toy.one }
  two: { type: toy.two }
