troupe: 1
node: { id: 1, data_dir: ./data }
plugins: [ barrier ]
components:
  log:       { type: storage.memory }
  tree:      { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions:  { type: session.replicated }
  local:     { type: gateway.local }
  keys:       { type: recipe.barrier, mounted: /barrier }
  ranges:     { type: recipe.barrier, mount: /ranges, max_calls: 0, max_calls_per_session: 0, max_decisions: 0, watchdog: 2h }
  shapes:     { type: recipe.barrier, mount: /shapes, max_calls: [], max_calls_per_session: ten, max_decisions: }
  relative:   { type: recipe.barrier, mount: barrier }
  unsure:     { type: recipe.barrier, mount: /unsure, max_mount_bytes: much }
  limits:     { type: recipe.barrier, mount: /limits, max_members: 0 }
  ageing: { type: recipe.barrier, mount: /ageing, max_data_version: new }
