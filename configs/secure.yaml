# One server with mutual TLS on every port, encryption at rest and an audit log. It serves other
# hosts, but only clients with a certificate from its CA. docs/operate/security.md explains it.
#   troupe init-security DIR
#   TROUPE_SECURITY_DIR=DIR troupe run configs/secure.yaml

troupe: 1

node:
  id: 1
  data_dir: ./data/secure/1

plugins: [ lock, scheduler, queue, topic, trigger, discovery, config, group, sync ]

x-tls: &tls
  tls: required
  tls_certificate: "${TROUPE_SECURITY_DIR}/server.pem"
  tls_key: "${TROUPE_SECURITY_DIR}/server-key.pem"
  tls_ca: "${TROUPE_SECURITY_DIR}/ca.pem"
  tls_client_certificates: required

components:
  log:       { type: storage.wal, encryption_key_file: "${TROUPE_SECURITY_DIR}/disk.key" }
  tree:      { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions:  { type: session.replicated, timeout: { min: 4s, max: 40s } }
  audit:     { type: audit.file, path: audit.log }   # in the data directory

  clients:
    <<: *tls
    type: gateway.zookeeper
    listen: "0.0.0.0:2181"
    require_authentication: true
    super_users: [ "x509:CN=admin" ]
    four_letter_words: [ ruok, isro, srvr, mntr ]   # need no login, and reveal no client addresses
  native:
    <<: *tls
    type: gateway.rpc
    listen: "0.0.0.0:2190"
    require_authentication: true   # also for the HTTP API
    super_users: [ "x509:CN=admin" ]
  http:
    <<: *tls
    type: gateway.http
    listen: "0.0.0.0:2180"
    api: true
    admins: [ "x509:CN=admin" ]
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
