troupe: 1
node: { id: 1, data_dir: ./data }
plugins: [ scheduler ]
components:
  log:       { type: storage.memory }
  tree:      { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions:  { type: session.replicated }
  local:     { type: gateway.local }
  keys:
    type: recipe.scheduler
    mount: /keys
    batches: 5
    batch: 257
    ageing: 25h
    keep_runs: 30w
    max_log_bytes: 64MB
    protect: yes
    max_calls: 0
    max_calls_per_session: all
    max_decisions: 010
    watchdog: 10
  shapes:
    type: recipe.scheduler
    mount: { path: /shapes }
    batch: [ 5 ]
    ageing: 60
    keep_runs: 721h
    max_job_metrics: -1
    protect: mostly
    rebalance: often
    preempt: 1
  nowhere:    { type: recipe.scheduler }
  relative:   { type: recipe.scheduler, mount: tasks }
  trailing:   { type: recipe.scheduler, mount: /tasks/ }
  deaf:       { type: recipe.scheduler, mount: /deaf, alerts: alertmanager }
  unsure:     { type: recipe.scheduler, mount: /unsure, max_mount_bytes: much }
  cas:        { type: recipe.scheduler, mount: /cas, alerts_ca_file: [ a.pem, b.pem ] }
