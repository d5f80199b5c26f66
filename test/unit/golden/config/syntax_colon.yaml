troupe: 1
node: { id: 1, data_dir: ./data }
runtime: reactors: 1
