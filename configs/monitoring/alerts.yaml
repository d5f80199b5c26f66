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

      - alert: TroupeAllMembersDown
        expr: max by (job) (up{job=~".*troupe.*"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus cannot scrape any member of {{ $labels.job }}."
          description: Check the processes, and the network between them and Prometheus.

      - alert: TroupeTargetsMissing
        expr: >-
          max by (job) (present_over_time(up{job=~".*troupe.*"}[1d])) unless on (job) up
          or on () absent(up{job=~".*troupe.*"})
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'Prometheus has no targets for {{ or $labels.job "Troupe" }}.'
          description: >-
            Check the members, service discovery, and that the job's name contains "troupe". For an
            ensemble that you have removed, this alert ends after a day.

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

      - alert: TroupeLogLinesDropped
        expr: increase(troupe_log_lines_dropped_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has dropped lines of its log."
          description: Check the program that reads its standard error.

      # Only the leader reports a recipe's state, so these rules combine the members' series.
      - alert: TroupeRecipeQuarantined
        expr: max by (job, component) (troupe_recipe_quarantines) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.component }} of {{ $labels.job }} has a quarantined handler."
          description: Run `troupe recipe list` for the reason, and then `troupe recipe resume`.

      - alert: TroupeQueueDeadLetters
        expr: max by (job, component) (queue_messages{job=~".*troupe.*", state="dead"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.component }} of {{ $labels.job }} has dead letters."
          description: Run `troupe queue list`, and then redrive or purge them.

      - alert: TroupeTopicGroupBehindRetention
        expr: max by (job, component) (topic_groups_behind_retention{job=~".*troupe.*"}) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "A group in {{ $labels.component }} of {{ $labels.job }} has missed messages."
          description: Run `troupe topic show`. Add consumers, or raise the topic's retention.

      - alert: TroupeTriggerDeadLetters
        expr: max by (job, component) (trigger_dead_letters{job=~".*troupe.*"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.component }} of {{ $labels.job }} has undelivered events."
          description: Run `troupe trigger dead-letters`, repair the receiver, and redrive them.

      - alert: TroupeTriggerEventsMissed
        expr: >-
          sum by (job, component)
          (increase(trigger_events_total{job=~".*troupe.*", event=~"gap|dropped|loop"}[1h]))
          > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.component }} of {{ $labels.job }} has missed events."
          description: Run `troupe trigger list`. Receivers must read their znodes again.

      - alert: TroupeRunsFailed
        expr: >-
          sum by (job, component)
          (increase(scheduler_runs_total{job=~".*troupe.*", ended="failed"}[1h])) > 0
        labels: { severity: warning }
        annotations:
          summary: "A run in {{ $labels.component }} of {{ $labels.job }} has failed."
          description: Run `troupe tasks runs --state failed`.

      - alert: TroupeRunsMissed
        expr: sum by (job, component) (increase(scheduler_missed_total{job=~".*troupe.*"}[1h])) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.component }} of {{ $labels.job }} has skipped fire times."
          description: Run `troupe tasks jobs`, and backfill the runs that you need.

      - alert: TroupeJobQuarantined
        expr: max by (job, component) (scheduler_set_aside{job=~".*troupe.*"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.component }} of {{ $labels.job }} has quarantined a job or run."
          description: The event scheduler_set_aside gives the reason.

      - alert: TroupeGroupMemberExcluded
        expr: max by (job, component) (group_members_excluded{job=~".*troupe.*"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A group in {{ $labels.component }} of {{ $labels.job }} excludes a member."
          description: Run `troupe group show`. Correct the member's name, or raise the limit.
