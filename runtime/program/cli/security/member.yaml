# The options of a site's members; `troupe describe` lists all. Edit troupe.yaml at the top of the
# site, and run `troupe init` again. That copies the file to each member's directory, with the
# member's values in the lines that end with "# init".

troupe: 1

node:
  id: 1  # init
  data_dir: "${file.dir}/data"

plugins: [ lock, scheduler, queue, topic, trigger, discovery, config, group, sync ]

x-tls: &tls
  tls: required
  tls_certificate: "${file.dir}/server.pem"
  tls_key: "${file.dir}/server-key.pem"
  tls_ca: "${file.dir}/ca.pem"
  tls_client_certificates: optional   # a client with a token needs none

components:
  peers:
    <<: *tls
    type: peer.tcp
    members: { 1: "localhost:2888" }  # init
    tls_client_certificates: required
    secret_file: "${file.dir}/peer.secret"
  log:
    type: storage.wal
    damage: replace                   # a member with corrupt files copies the leader's state
    encryption_key_file: "${file.dir}/disk.key"
  tree:      { type: tree.znode, initial_access_control: true, enforce_quota: true }
  election:  { type: election.fast }
  broadcast: { type: broadcast.zab, reconfig: true }   # allows `troupe member add` and `remove`
  sessions:  { type: session.replicated }
  audit:     { type: audit.file, path: "${file.dir}/audit.log" }

  clients:
    <<: *tls
    type: gateway.zookeeper
    listen: "0.0.0.0:2181"  # init
    require_authentication: true
    super_users: [ "x509:CN=admin" ]
    four_letter_words: [ ruok, isro, srvr, mntr ]   # need no login, and reveal no client addresses
  native:
    <<: *tls
    type: gateway.rpc
    listen: "0.0.0.0:2190"  # init
    require_authentication: true      # also for the HTTP API
    super_users: [ "x509:CN=admin" ]
  http:
    <<: *tls
    type: gateway.http
    listen: "0.0.0.0:2180"  # init
    allowed_hosts: [ "localhost" ]  # init
    api: true
    admins: [ "x509:CN=admin" ]       # no command can take this right away

  # The recipes. They use only /troupe.
  local:     { type: gateway.local }
  locks:     { type: recipe.lock, mount: /troupe/locks }
  tasks:     { type: recipe.scheduler, mount: /troupe/tasks }
  queues:    { type: recipe.queue, mount: /troupe/queues }
  topics:    { type: recipe.topic, mount: /troupe/topics }
  triggers:  { type: recipe.trigger, mount: /troupe/triggers, webhook_hosts: [] }
  sync:      { type: recipe.sync, mount: /troupe/sync }
  groups:    { type: recipe.group, mount: /troupe/groups }
  config:    { type: recipe.config, mount: /troupe/config }
  services:  { type: recipe.discovery, mount: /troupe/services }
