troupe: 1
node: { id: 1, data_dir: ./data }
plugins: [ trigger ]
components:
  log:       { type: storage.memory }
  tree:      { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions:  { type: session.replicated }
  local:     { type: gateway.local }
  nowhere:   { type: recipe.trigger }
  common:
    type: recipe.trigger
    mount: /common
    max_calls: 0
    max_calls_per_session: ten
    max_decisions: -1
    watchdog: 2h
    max_mount_bytes: much
  ranges:
    type: recipe.trigger
    mount: /ranges
    webhook_timeout: 1h
    retry_delay: 0s
    max_pending: 0
    webhook_secret_file: [ a, b ]
  shapes:
    type: recipe.trigger
    mount: /shapes
    webhook_hosts: hooks.example.com
    webhook_host: [ hooks.example.com ]
  mounts:
    type: recipe.trigger
    mount: /mounts
    queues: queues
    topics: /
    tasks: /troupe/tasks/
  hosts:
    type: recipe.trigger
    mount: /hosts
    webhook_hosts:
      - hooks.example.com:8080
      - http://hooks.example.com
      - "*.example.com"
      - a.example.com, b.example.com
  cas: { type: recipe.trigger, mount: /cas, webhook_ca_file: [ a.pem, b.pem ] }
  receivers:
    type: recipe.trigger
    mount: /receivers
    receivers:
      ops: { url_file: ops.url, format: slak, shared: maybe }
      on call: { url_file: a.url }
      pager: { headers_file: pager.headers }
  routes:
    type: recipe.trigger
    mount: /routes
    proxy: socks5://gateway:1080
    findings_to: ops
  ageing: { type: recipe.trigger, mount: /ageing, max_data_version: new }
