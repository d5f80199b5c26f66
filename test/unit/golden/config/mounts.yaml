troupe: 1
node: { id: 1, data_dir: ./data }
components:
  log: { type: storage.wal }
  tree: { type: tree.znode }
  first: { type: recipe.lock, mount: /locks }
  same: { type: recipe.lock, mount: /locks }
  below: { type: recipe.lock, mount: /locks/fair }
  above: { type: recipe.lock, mount: /a/b }
  nested: { type: recipe.lock, mount: /a }
  beside: { type: recipe.lock, mount: /lock }
  longer: { type: recipe.lock, mount: /locksmith }
