troupe: 1
node: { id: 1, data_dir: ./data }
plugins: [ discovery ]
components:
  log:       { type: storage.memory }
  tree:      { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions:  { type: session.replicated }
  local:     { type: gateway.local }
  nowhere:   { type: recipe.discovery }
  common:
    type: recipe.discovery
    mount: /common
    max_calls: 0
    max_calls_per_session: ten
    max_decisions: -1
    watchdog: 2h
    max_mount_bytes: much
  ranges:
    type: recipe.discovery
    mount: /ranges
    max_services: 0
    max_instances: 10001
    check_timeout: 2m
    check_fall: 0
    check_rise: 101
    eject_after: 0
    eject_time: 30
  addresses:
    type: recipe.discovery
    mount: /addresses
    check_ranges: [ 127.0.0.0/8, 127.0.0.1, localhost/8, "::1/129" ]
  ageing: { type: recipe.discovery, mount: /ageing, max_data_version: new, keep_idle: 9000h }
