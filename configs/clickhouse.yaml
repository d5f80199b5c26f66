# One server in place of ClickHouse Keeper; see docs/use/clickhouse.md. For an ensemble, give the
# components `tree`, `sessions` and `clients` of ensemble-3.yaml the options below.

troupe: 1

node:
  id: 1
  data_dir: ./data/clickhouse

components:
  log:       { type: storage.wal }
  broadcast: { type: broadcast.local }
  native:    { type: gateway.rpc, listen: "127.0.0.1:2190" }
  http:      { type: gateway.http, listen: "127.0.0.1:2180", api: true }

  # ClickHouse removes subtrees of up to 10,000 znodes at once, with up to three accesses for each.
  tree:      { type: tree.znode, decision_accesses: 100000 }
  # ClickHouse asks for 30s by default, and Keeper allows up to 100s.
  sessions:  { type: session.replicated, timeout: { min: 4s, max: 100s } }
  clients:
    type: gateway.zookeeper
    listen: "127.0.0.1:2181"
    keeper_extensions: true
    max_packet_bytes: 32MiB  # An insert into a KeeperMap sends a whole block of rows in one packet.
