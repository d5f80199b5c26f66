# Prometheus alert rules for Troupe's /metrics. Scrape each ensemble as a job of its own, with
# "troupe" in the job's name. After a change, run `promtool test rules alerts_test.yaml`.

groups:
  - name: troupe
    rules:
      - alert: TroupeDown
        expr: up{job=~".*troupe.*"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}."
          description: Check the process and its HTTP gateway.

      - alert: TroupeNoLeader
        expr: max by (job) (troupe_broadcast_leading) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has no leader."
          description: The event no_leader in a member's log names the missing members.

      - alert: TroupeMemberNotServing
        expr: troupe_broadcast_serving == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not serve clients."
          description: Check its links to the other members.

      - alert: TroupeVoterMissing
        expr: >-
          troupe_broadcast_synced_followers + 1 < troupe_broadcast_voters
          and troupe_broadcast_leading == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A voter of {{ $labels.job }} does not follow the leader."
          description: Repair it before you restart another member.

      - alert: TroupeHistoryConflict
        expr: troupe_peer_history_conflict == 1
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} sees a second ensemble, or a member with other data."
          description: GET /health says what to do. Change no data directory before you read it.

      - alert: TroupeFrequentElections
        expr: changes(troupe_broadcast_epoch[15m]) > 5
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has seen more than five elections in 15 minutes."
          description: Look for a slow disk, a slow network or a paused process.

      - alert: TroupeMemberLagging
        expr: troupe_broadcast_learner_lag_transactions > 1e5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Member {{ $labels.server }} of {{ $labels.job }} is falling behind."
          description: Check its disk and its network.

      - alert: TroupeNotWritable
        expr: troupe_broadcast_writable == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The single server {{ $labels.instance }} refuses writes."
          description: Free space on its disk, unless it is still starting.

      - alert: TroupeMemberNotLogging
        expr: troupe_broadcast_logging == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.instance }} is full or hangs."
          description: The member does not count towards the quorum until its disk works.

      - alert: TroupeDiskNearlyFull
        expr: troupe_storage_free_bytes < 1e9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has less than 1 GB of free disk space."
          description: A snapshot and two log segments must fit.

      - alert: TroupeSlowDisk
        expr: histogram_quantile(0.99, rate(troupe_storage_sync_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Syncs of the log on {{ $labels.instance }} take more than 100 ms."
          description: Give the data directory a disk of its own.

      - alert: TroupeTreeNearlyFull
        expr: troupe_tree_nearly_full == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The tree of {{ $labels.instance }} has reached 80 % of its limit."
          description: Delete znodes, or raise tree.max_bytes.

      - alert: TroupeComponentDown
        expr: troupe_component_ready{type!="gateway.http"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.component }} on {{ $labels.instance }} is not ready."
          description: GET /health gives the reason.

      - alert: TroupeComponentRestarting
        expr: increase(troupe_component_restarts_total[10m]) > 2
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.component }} on {{ $labels.instance }} keeps failing."
          description: The event component_failed gives the reason.

      - alert: TroupeComponentStalled
        expr: >-
          troupe_component_answer_seconds > 0.5
          or troupe_component_answer_seconds != troupe_component_answer_seconds
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.component }} on {{ $labels.instance }} answers slowly or not at all."
          description: Check the load and the CPU limit.

      - alert: TroupeSlowRequests
        expr: >-
          histogram_quantile(0.99,
          sum by (job, instance, le) (rate(troupe_zookeeper_request_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Replies of {{ $labels.instance }} take more than 500 ms."
          description: Check the disks of the quorum and the load.

      - alert: TroupeSessionsExpiring
        expr: rate(troupe_session_closed_total{cause="expired"}[5m]) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Clients of {{ $labels.job }} are losing their sessions."
          description: Look for paused clients and network faults.

      - alert: TroupeClientsRejected
        expr: rate(troupe_zookeeper_rejected_total[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} rejects clients: {{ $labels.reason }}."
          description: Raise the limit, or repair the client.

      - alert: TroupeBusyClient
        expr: >-
          troupe_busiest_client_requests_per_second > 10000
          or troupe_busiest_client_bytes_per_second > 50000000
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "One client puts a heavy load on {{ $labels.component }} of {{ $labels.instance }}."
          description: Run `troupe top` against this member to identify the client.

      - alert: TroupeMountNearlyFull
        expr: troupe_mount_bytes / (troupe_mount_max_bytes > 0) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.mount }} on {{ $labels.instance }} approaches max_mount_bytes."
          description: Consume or delete its data, or raise the limit.

      - alert: TroupeBulkDataNearlyFull
        expr: troupe_tree_bulk_bytes / (troupe_tree_bulk_max_bytes > 0) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is running out of room for messages and events."
          description: Run `troupe top` to find the largest mount, and consume or delete its data.

      - alert: TroupeFileDescriptorsLow
        expr: process_open_fds / process_max_fds > 0.8 and on (job, instance) troupe_build_info
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is running out of file descriptors."
          description: Raise the limit of open files, or set max_connections.

      - alert: TroupeMembersDiffer
        expr: max by (job, kind) (troupe_member_differences) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "The members of {{ $labels.job }} differ: {{ $labels.kind }}."
          description: Run troupe doctor, which names each difference, and finish the rollout.

      - alert: TroupeCertificateExpiring
        expr: troupe_tls_expiry_seconds < 7 * 86400
        labels: { severity: warning }
        annotations:
          summary: "A TLS file of {{ $labels.instance }} expires within a week."
          description: Renew the certificate, the CA or the revocation list.

      - alert: TroupeTlsReloadFailing
        expr: troupe_tls_reload_failing == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot load its new TLS files."
          description: The event tls_reload_failed gives the reason.

      - alert: TroupeAuditEventsLost
        expr: increase(troupe_audit_lines_lost_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has dropped audit events."
          description: Check the disk of the audit log.
