# An ensemble of three members on one machine, with TLS on every port, encryption at rest and an
# audit log. Clients log in with a token or a certificate. docs/operate/access-control.md explains
# it.
#   troupe init-security DIR
#   export TROUPE_SECURITY_DIR=DIR TROUPE_SERVER=127.0.0.1:2191,127.0.0.1:2192,127.0.0.1:2193
#   for id in 1 2 3; do troupe run configs/secure-ensemble.yaml --set node.id=$id & done
#   troupe auth enable
#
# For three machines, `troupe init` writes the files: see docs/operate/production.md.

troupe: 1

node:
  id: 1
  data_dir: "./data/secure-ensemble/${node.id}"

plugins: [ lock, scheduler, queue, topic, trigger, discovery, config, group, sync ]

x-tls: &tls
  tls: required
  tls_certificate: "${TROUPE_SECURITY_DIR}/server.pem"
  tls_key: "${TROUPE_SECURITY_DIR}/server-key.pem"
  tls_ca: "${TROUPE_SECURITY_DIR}/ca.pem"
  tls_client_certificates: optional   # a client with a token needs none

components:
  peers:
    <<: *tls
    type: peer.tcp
    members: { 1: "127.0.0.1:2881", 2: "127.0.0.1:2882", 3: "127.0.0.1:2883" }
    tls_client_certificates: required
    secret_file: "${TROUPE_SECURITY_DIR}/peer.secret"
  log:
    type: storage.wal
    damage: replace
    encryption_key_file: "${TROUPE_SECURITY_DIR}/disk.key"
  tree:      { type: tree.znode }
  election:  { type: election.fast }
  broadcast: { type: broadcast.zab }
  sessions:  { type: session.replicated, timeout: { min: 4s, max: 40s } }
  audit:     { type: audit.file, path: audit.log }   # in the data directory

  clients:
    <<: *tls
    type: gateway.zookeeper
    listen: "127.0.0.1:218${node.id}"
    require_authentication: true
    super_users: [ "x509:CN=admin" ]
    four_letter_words: [ ruok, isro, srvr, mntr ]   # need no login, and reveal no client addresses
  native:
    <<: *tls
    type: gateway.rpc
    listen: "127.0.0.1:219${node.id}"
    require_authentication: true   # also for the HTTP API
    super_users: [ "x509:CN=admin" ]
  http:
    <<: *tls
    type: gateway.http
    listen: "127.0.0.1:217${node.id}"
    api: true
    admins: [ "x509:CN=admin" ]    # no command can take this right away
    allowed_hosts: []              # DNS names that clients use for the API, besides localhost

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
