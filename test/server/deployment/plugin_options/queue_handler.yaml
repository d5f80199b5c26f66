troupe: 1
node: { id: 1, data_dir: ./data }
plugins: [ queue_handler ]
components:
  log:       { type: storage.memory }
  tree:      { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions:  { type: session.replicated }
  local:     { type: gateway.local }
  keys:       { type: example.queue_handler, path: /keys, handlers: upper_case, batches: 5 }
  ranges:     { type: example.queue_handler, path: /ranges, handler: uper_case, batch: 0, batch_bytes: 17MiB }
  shapes:     { type: example.queue_handler, path: /shapes, handler: [], batch: some, batch_bytes: 1000 }
  nowhere:    { type: example.queue_handler }
  relative:   { type: example.queue_handler, path: orders }
