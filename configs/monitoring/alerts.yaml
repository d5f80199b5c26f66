# Prometheus alert rules for Troupe's /metrics. Scrape each ensemble as a job of its own, with
# "troupe" in the job's name. After a change, run `promtool test rules alerts_test.yaml`.
#
# An alert with the label `finding` covers that finding of docs/operate/health.md. Most such rules
# read its gauge. The others read a metric with more detail, such as the component or member.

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
        expr: max by (job) (troupe_broadcast_leading) == 0 unless on (job) troupe_follow_serving
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has no leader."
          description: The event no_leader in a member's log names the missing members.

      - alert: TroupeMemberNotServing
        expr: troupe_broadcast_serving == 0 or troupe_follow_serving == 0
        for: 1m
        labels: { severity: warning, finding: not_serving }
        annotations:
          summary: "{{ $labels.instance }} does not serve clients."
          description: Check its links to the other members.

      # A congested link often lets a member serve for moments.
      - alert: TroupeQuorumUnproven
        expr: avg_over_time(troupe_health_finding{finding="quorum_unproven"}[2m]) > 0.2
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} takes no requests, because its links are too slow."
          description: Look for a congested link between the members.

      - alert: TroupeVoterMissing
        expr: >-
          troupe_broadcast_synced_followers + 1 < troupe_broadcast_voters
          and troupe_broadcast_leading == 1
        for: 5m
        labels: { severity: warning, finding: voter_missing }
        annotations:
          summary: "A voter of {{ $labels.job }} does not follow the leader."
          description: Repair it before you restart another member.

      - alert: TroupeWritesStalled
        expr: max by (job, finding) (troupe_health_finding{finding="writes_stalled"}) == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "Writes to {{ $labels.job }} hang."
          description: Run `troupe doctor`, which names the voters that do not acknowledge.

      # A member that is down or out of the quorum has its own alert.
      - alert: TroupeLinkDown
        expr: >-
          max by (job, finding) (troupe_health_finding{finding="link_down"}) == 1 unless on (job)
          (up == 0 or troupe_health_finding{finding=~"voter_missing|not_serving"} == 1)
        for: 5m
        labels: { severity: warning, finding: link_down }
        annotations:
          summary: "Two members of {{ $labels.job }} have no link."
          description: Run `troupe doctor` against each member, and check the network.

      - alert: TroupeLevelBlocked
        expr: max by (job, finding) (troupe_health_finding{finding="level_blocked"}) == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "An absent member holds back the feature level of {{ $labels.job }}."
          description: Run `troupe doctor`. Start that member, or remove it.

      - alert: TroupeDuplicateId
        expr: max by (job, finding) (troupe_health_finding{finding="duplicate_id"}) == 1
        labels: { severity: critical }
        annotations:
          summary: "Two servers of {{ $labels.job }} have started with one id."
          description: Run `troupe doctor`, and follow its advice before you restart either server.

      - alert: TroupeMembersOutdated
        expr: troupe_health_finding{finding="members_outdated"} == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The deployment file of {{ $labels.instance }} lacks a voter."
          description: Add the voter to `members` in that file, and run `troupe reload`.

      - alert: TroupeHistoryConflict
        expr: troupe_peer_history_conflict == 1
        labels: { severity: critical, finding: history_conflict }
        annotations:
          summary: "{{ $labels.instance }} sees a second ensemble, or a member with other data."
          description: GET /health says what to do. Change no data directory before you read it.

      - alert: TroupeTrialMismatch
        expr: troupe_health_finding{finding="trial_mismatch"} == 1
        labels: { severity: critical }
        annotations:
          summary: "The tree of {{ $labels.instance }} has differed from ZooKeeper's digest."
          description: Do not switch to Troupe yet. `troupe doctor` names the transaction.

      - alert: TroupeTrialLagging
        expr: troupe_health_finding{finding="trial_lagging"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is over 5 s behind ZooKeeper's leader."
          description: Check the load of its machine, and its network.

      - alert: TroupeFrequentElections
        expr: max by (job) (changes(troupe_broadcast_epoch[15m])) > 5
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} has seen more than five elections in 15 minutes."
          description: Look for a slow disk, a slow network or a paused process.

      - alert: TroupeMemberLagging
        expr: troupe_broadcast_learner_lag_transactions > 1e5
        for: 5m
        labels: { severity: warning, finding: member_lagging }
        annotations:
          summary: "Member {{ $labels.server }} of {{ $labels.job }} is falling behind."
          description: Check its disk and its network.

      - alert: TroupeObserverStale
        expr: troupe_broadcast_observer_staleness_seconds > 30
        for: 2m
        labels: { severity: warning, finding: observer_stale }
        annotations:
          summary: "The copy on the observer {{ $labels.instance }} is out of date."
          description: >-
            Promoting it would lose writes. Run `troupe doctor` against it, and check its link to the
            leader and its disk.

      - alert: TroupeNotWritable
        expr: >-
          troupe_broadcast_writable * on (job, instance) group_left (finding)
          (troupe_health_finding{finding=~"disk_full|disk_stalled"} == 1)
          or on (job, instance) troupe_broadcast_writable == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The disk of the single server {{ $labels.instance }} is full or hangs."
          description: The server accepts no writes until its disk works. GET /health says what to do.

      - alert: TroupeMemberNotLogging
        expr: >-
          troupe_broadcast_logging * on (job, instance) group_left (finding)
          (troupe_health_finding{finding=~"disk_full|disk_stalled"} == 1)
          or on (job, instance) troupe_broadcast_logging == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.instance }} is full or hangs."
          description: The member does not count towards the quorum until its disk works.

      - alert: TroupeDiskNearlyFull
        expr: >-
          troupe_storage_free_bytes and on (job, instance)
          troupe_health_finding{finding="disk_low"} == 1
          or troupe_storage_free_bytes < 1e9 unless on (job, instance) troupe_health_finding
        for: 5m
        labels: { severity: warning, finding: disk_low }
        annotations:
          summary: "{{ $labels.instance }} is running out of disk space."
          description: Free space. Run `troupe doctor` to see how much the next snapshot needs.

      - alert: TroupeSlowDisk
        expr: >-
          histogram_quantile(0.99, rate(troupe_storage_sync_seconds_bucket[5m])) > 0.1
          or on (job, instance) troupe_storage_free_bytes and on (job, instance)
          troupe_health_finding{finding="disk_slow"} == 1
        for: 10m
        labels: { severity: warning, finding: disk_slow }
        annotations:
          summary: "Syncs of the log on {{ $labels.instance }} take more than 100 ms."
          description: Give the data directory a disk of its own.

      - alert: TroupeMemoryLow
        expr: troupe_health_finding{finding="memory_low"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses over 80 % of its memory."
          description: Give it more memory. Run `troupe top` to find the busiest clients.

      - alert: TroupeClockSkew
        expr: troupe_health_finding{finding="clock_skew"} == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The clock of {{ $labels.instance }} is over 5 s off."
          description: Correct the machine's clock, and check its time synchronisation.

      - alert: TroupeClockStepped
        expr: max by (job, finding) (troupe_health_finding{finding="clock_stepped"}) == 1
        labels: { severity: warning }
        annotations:
          summary: "The time of {{ $labels.job }} has followed a step of the clocks."
          description: Check that the clocks are right now. Schedules follow the new time.

      - alert: TroupeTreeNearlyFull
        expr: max by (job) (troupe_tree_nearly_full) == 1
        for: 5m
        labels: { severity: warning, finding: tree_nearly_full }
        annotations:
          summary: "The tree of {{ $labels.job }} has reached 80 % of its limit."
          description: Run `troupe du` to find the largest subtrees, or raise tree.max_bytes.

      - alert: TroupeComponentDown
        expr: troupe_component_ready{type!="gateway.http"} == 0
        for: 5m
        labels: { severity: warning, finding: component_down }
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
        labels: { severity: warning, finding: component_stalled }
        annotations:
          summary: "{{ $labels.component }} on {{ $labels.instance }} answers slowly or not at all."
          description: Check the load and the CPU limit.

      - alert: TroupeComponentWarning
        expr: troupe_health_finding{finding="component_warning"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A component on {{ $labels.instance }} reports a warning."
          description: GET /health gives the warning.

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

      - alert: TroupeWatchesRefused
        expr: troupe_health_finding{finding="watches_refused"} == 1
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} refuses watches."
          description: Run `troupe doctor`, which names the client.

      - alert: TroupeWaitingRefused
        expr: troupe_health_finding{finding="waiting_refused"} == 1
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} refuses waiting HTTP requests."
          description: Run `troupe doctor`, which names the client.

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
        # The finding leaves out the data that goes when room is short.
        expr: >-
          max by (job, mount) (troupe_mount_bytes / (troupe_mount_max_bytes > 0)) > 0.8
          unless on (job) max by (job) (troupe_health_finding{finding="mount_nearly_full"}) == 0
        for: 5m
        labels: { severity: warning, finding: mount_nearly_full }
        annotations:
          summary: "{{ $labels.mount }} of {{ $labels.job }} approaches max_mount_bytes."
          description: Consume or delete its data, or raise the limit.

      - alert: TroupeBulkDataNearlyFull
        expr: >-
          max by (job) (troupe_tree_bulk_bytes / (troupe_tree_bulk_max_bytes > 0)) > 0.8
          unless on (job) max by (job) (troupe_health_finding{finding="bulk_nearly_full"}) == 0
        for: 5m
        labels: { severity: warning, finding: bulk_nearly_full }
        annotations:
          summary: "{{ $labels.job }} is running out of room for messages and events."
          description: Run `troupe top` to find the largest mount, and consume or delete its data.

      - alert: TroupeFileDescriptorsLow
        expr: >-
          process_open_fds and on (job, instance) troupe_health_finding{finding="files_low"} == 1
          or process_open_fds / process_max_fds > 0.8 and on (job, instance) troupe_build_info
        for: 5m
        labels: { severity: warning, finding: files_low }
        annotations:
          summary: "{{ $labels.instance }} is running out of file descriptors."
          description: Raise the limit of open files, or set max_connections.

      - alert: TroupeMembersDiffer
        expr: max by (job, kind) (troupe_member_differences) > 0
        for: 30m
        labels: { severity: warning, finding: members_differ }
        annotations:
          summary: "The members of {{ $labels.job }} differ: {{ $labels.kind }}."
          description: Run troupe doctor, which names each difference, and finish the rollout.

      - alert: TroupeTimersFailing
        expr: max by (job, finding) (troupe_health_finding{finding="timers_failing"}) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A recipe's timers keep failing in {{ $labels.job }}."
          description: Run troupe doctor, which names the handler and the reason.

      - alert: TroupeLeaderLacksRecipe
        expr: max by (job, finding) (troupe_health_finding{finding="leader_lacks_recipe"}) == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The leader lacks a recipe that another member has in {{ $labels.job }}."
          description: Mount the same recipes on all voters.

      - alert: TroupeRecipeUpgrade
        expr: max by (job, finding) (troupe_health_finding{finding=~"recipe_upgrade_failed|recipe_outdated"}) == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The upgrade of a recipe in {{ $labels.job }} is incomplete: {{ $labels.finding }}."
          description: Run troupe doctor, which names the mount, and the failing step or the member.

      - alert: TroupeUnservedMount
        expr: max by (job, finding) (troupe_health_finding{finding="unserved_mount"}) == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The tree has a removed recipe's data in {{ $labels.job }}."
          description: Mount the recipe again, or run troupe recipe purge.

      - alert: TroupeDeploymentInvalid
        expr: troupe_health_finding{finding="deployment_invalid"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The deployment file of {{ $labels.instance }} is invalid."
          description: Correct it and run `troupe reload`. The server could not restart now.

      - alert: TroupeUnsafeSetup
        expr: >-
          max by (job, finding)
          (troupe_health_finding{finding=~"open_port|open_acl|zookeeper_package|voters"}) == 1
        for: 10m
        labels: { severity: info }
        annotations:
          summary: "{{ $labels.job }} has the finding {{ $labels.finding }}."
          description: Run `troupe doctor`, which says what to do. Silence this if it is intended.

      - alert: TroupeCertificateExpiring
        expr: troupe_tls_expiry_seconds < 7 * 86400
        labels: { severity: warning, finding: certificate_expiring }
        annotations:
          summary: "A TLS file of {{ $labels.instance }} expires within a week."
          description: Renew the certificate, the CA or the revocation list.

      - alert: TroupeTlsReloadFailing
        expr: troupe_tls_reload_failing == 1
        for: 5m
        labels: { severity: warning, finding: tls_reload_failing }
        annotations:
          summary: "{{ $labels.instance }} cannot load its new TLS files."
          description: The event tls_reload_failed gives the reason.

      - alert: TroupeAuditEventsLost
        expr: increase(troupe_audit_lines_lost_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has dropped audit events."
          description: Check the disk of the audit log.

      - alert: TroupeBackupOverdue
        expr: max by (job, finding) (troupe_health_finding{finding="backup_overdue"}) == 1
        labels: { severity: warning }
        annotations:
          summary: "The regular backups of {{ $labels.job }} have stopped."
          description: Read `journalctl -u troupe-backup` on the machine that saves them.

      - alert: TroupeBackupCopyFailed
        expr: max by (job, finding) (troupe_health_finding{finding="backup_copy_failed"}) == 1
        # A failed copy is repeated after a minute.
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The backups of {{ $labels.job }} do not reach their remote."
          description: Read `journalctl -u troupe-backup`, or the log of the chart's backup job.

      - alert: TroupeReplacedDataKept
        expr: troupe_health_finding{finding="replaced_data"} == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The volume of {{ $labels.instance }} still holds data from before a restore."
          description: GET /health names the directory. Delete it when you no longer need it.

      - alert: TroupeThreadSaturated
        expr: troupe_health_finding{finding="thread_saturated"} == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The serving thread of {{ $labels.instance }} is saturated."
          description: Find the load with `troupe top --all --paths`, or set runtime.io_threads.

      - alert: TroupeLogLinesDropped
        expr: troupe_health_finding{finding="log_stalled"} == 1
        labels: { severity: warning }
        annotations:
          summary: "The log of {{ $labels.instance }} has stalled or dropped lines."
          description: Check the program that reads its standard error.

      # Only the leader reports a recipe's state, so these rules combine the members' series.
      - alert: TroupeRecipeQuarantined
        expr: max by (job, component) (troupe_recipe_quarantines) > 0
        labels: { severity: warning, finding: quarantine }
        annotations:
          summary: "{{ $labels.component }} of {{ $labels.job }} has a quarantined handler."
          description: Run `troupe recipe list` for the reason, and then `troupe recipe resume`.

      - alert: TroupeQueueDeadLetters
        expr: >-
          max by (job, component, finding) (troupe_health_finding{finding="queue_dead_letters"}) ==
          1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.component }} of {{ $labels.job }} has dead letters."
          description: Run `troupe queue list`, and then redrive or purge them.

      - alert: TroupeTopicGroupBehindRetention
        expr: >-
          max by (job, component, finding) (troupe_health_finding{finding="topic_groups_behind"}) ==
          1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "A group in {{ $labels.component }} of {{ $labels.job }} has missed messages."
          description: Run `troupe topic show`. Add consumers, or raise the topic's retention.

      - alert: TroupeTriggerDeadLetters
        expr: >-
          max by (job, component, finding) (troupe_health_finding{finding="trigger_dead_letters"})
          == 1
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

      # These two name the job if it has series of its own. To alert on a job that has stopped
      # succeeding, see docs/recipes/job-failures.md.
      - alert: TroupeRunsFailed
        expr: >-
          max by (job, component, job_name) (scheduler_job_failing) == 1
          or on (job, component)
          max by (job, component) (troupe_health_finding{finding="scheduler_runs_failed"}) == 1
        labels: { severity: warning, finding: scheduler_runs_failed }
        annotations:
          summary: '{{ or $labels.job_name "A job" }} in {{ $labels.component }} of {{ $labels.job }} has failed.'
          description: Run `troupe tasks runs --state failed`.

      - alert: TroupeRunsMissed
        expr: >-
          max by (job, component, job_name) (scheduler_job_last_missed_timestamp_seconds > 0)
          > time() - 3600
          or on (job, component)
          max by (job, component) (troupe_health_finding{finding="scheduler_runs_missed"}) == 1
        labels: { severity: warning, finding: scheduler_runs_missed }
        annotations:
          summary: '{{ or $labels.job_name "A job" }} in {{ $labels.component }} of {{ $labels.job }} has missed a fire time.'
          description: Run `troupe tasks explain JOB`, and backfill the runs that you need.

      - alert: TroupeRetentionCutShort
        expr: >-
          max by (job, component) (troupe_health_finding{finding="scheduler_retention_cut_short"}) == 1
        labels: { severity: warning, finding: scheduler_retention_cut_short }
        annotations:
          summary: "Jobs in {{ $labels.component }} of {{ $labels.job }} lose history or logs early."
          description: Run `troupe doctor`. Raise the limit that is nearly full, or lower `history_days`.

      - alert: TroupeSlaMissed
        expr: >-
          sum by (job, component) (increase(scheduler_runs_overdue_total[1h])
          + increase(scheduler_tasks_overdue_total[1h])) > 0
        labels: { severity: warning, finding: scheduler_sla_missed }
        annotations:
          summary: "A run or task in {{ $labels.component }} of {{ $labels.job }} has missed its SLA."
          description: The event scheduler_overdue names the run. Run `troupe tasks explain JOB RUN`.

      - alert: TroupeFailureNotAnnounced
        expr: sum by (job, component) (increase(scheduler_unannounced_total[1h])) > 0
        labels: { severity: warning, finding: scheduler_failure_not_announced }
        annotations:
          summary: "A failed run in {{ $labels.component }} of {{ $labels.job }} did not reach its on_failure."
          description: The event scheduler_failure_not_announced names the run and the reason.

      - alert: TroupeJobQuarantined
        expr: >-
          max by (job, component, finding) (troupe_health_finding{finding="scheduler_quarantined"})
          == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.component }} of {{ $labels.job }} has quarantined a job or run."
          description: The event scheduler_set_aside gives the reason.

      - alert: TroupeGroupMemberExcluded
        expr: >-
          max by (job, component, finding) (troupe_health_finding{finding="group_members_excluded"})
          == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A group in {{ $labels.component }} of {{ $labels.job }} excludes a member."
          description: Run `troupe group show`. Correct the member's name, or raise the limit.

      - alert: TroupeRestoreUnfinished
        expr: >-
          max by (job, component, finding) (troupe_health_finding{
          finding=~"scheduler_runs_held|scheduler_backlog_restored|restore_hook_failed|sync_counters_held"
          }) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.component }} of {{ $labels.job }} holds back or may repeat work after a restore."
          description: Run `troupe doctor`, and see docs/operate/after-a-restore.md.

      - alert: TroupeUpgradeAffectsJobs
        expr: >-
          max by (job, component, finding) (troupe_health_finding{
          finding=~"scheduler_jobs_changed_by_upgrade|scheduler_worker_without_jobs"}) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The upgrade affects a job or a worker in {{ $labels.component }} of {{ $labels.job }}: {{ $labels.finding }}."
          description: Run `troupe doctor`, which names the jobs or workers, and says what to change.

      - alert: TroupeNoWorker
        expr: >-
          max by (job, component, finding)
          (troupe_health_finding{finding="scheduler_no_worker"}) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Tasks in {{ $labels.component }} of {{ $labels.job }} have no eligible worker."
          description: Run `troupe tasks waiting`, and start a worker that fits.

      - alert: TroupeWorkStalled
        expr: >-
          max by (job, component, finding) (troupe_health_finding{
          finding=~"scheduler_tasks_stalled|scheduler_slots_deadlocked|scheduler_runs_replaced|topic_groups_stalled|trigger_backlog|group_members_unreachable|group_keys_stuck|group_alarms_overdue|group_alarms_failing|group_messages_stuck"}) == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Work in {{ $labels.component }} of {{ $labels.job }} makes no progress: {{ $labels.finding }}."
          description: Run `troupe doctor`, which names the job, topic, rule or group, and says what to do.

      - alert: TroupeBacklogFull
        expr: >-
          max by (job, component, finding)
          (troupe_health_finding{finding="scheduler_backlog_full"}) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A job in {{ $labels.component }} of {{ $labels.job }} has a nearly full backlog."
          description: Run `troupe doctor`, which names the job. Add workers, or raise its limits.

      - alert: TroupeWorkerHung
        expr: >-
          max by (job, component, finding)
          (troupe_health_finding{finding="scheduler_worker_hung"}) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A worker of {{ $labels.component }} of {{ $labels.job }} has a handler that hangs."
          description: Run `troupe tasks workers`, and restart the worker that it names.

      - alert: TroupeServiceDown
        expr: >-
          max by (job, component, finding)
          (troupe_health_finding{finding="discovery_service_down"}) == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "A service in {{ $labels.component }} of {{ $labels.job }} has no available instance."
          description: Run `troupe doctor`, which names it. Repair it, or delete it if it is retired.

      - alert: TroupeQueueUnconsumed
        expr: >-
          max by (job, component, finding)
          (troupe_health_finding{finding="queue_unconsumed"}) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A queue in {{ $labels.component }} of {{ $labels.job }} has a backlog that no consumer takes."
          description: Run `troupe doctor`, which names it. Start a consumer, restart one that hangs, or purge it.

      - alert: TroupeQueueMessageHeld
        expr: >-
          max by (job, component, finding)
          (troupe_health_finding{finding="queue_message_held"}) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A consumer in {{ $labels.component }} of {{ $labels.job }} does not finish its message."
          description: Run `troupe doctor`, which names the queue. Restart the consumer, or raise its visibility.

      - alert: TroupePartitionUnreleased
        expr: >-
          max by (job, component, finding)
          (troupe_health_finding{finding="group_partitions_unreleased"}) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A member of a group in {{ $labels.component }} of {{ $labels.job }} keeps a revoked partition."
          description: Run `troupe doctor`, which names it. Restart or remove that member.

      # It names the quota if Prometheus may read its series.
      - alert: TroupeQuota
        expr: >-
          max by (job, quota) (troupe_quota_used >= 0.8 * troupe_quota_limit)
          * on (job) group_left (finding)
          max by (job, finding) (troupe_health_finding{finding="quota_nearly_full"} == 1)
          or on (job, finding) max by (job, finding) (troupe_health_finding{
          finding=~"quota_nearly_full|quota_exceeded|quota_not_enforced|quota_acls_full|quota_watched_object_removed|scheduler_quota_full"}) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} has the finding {{ $labels.finding }}{{ with $labels.quota }}: {{ . }}{{ end }}."
          description: Run `troupe quota`, which shows each quota's usage and warnings.

      # The findings of recipes that have no rule above. Removing idle data is normal operation.
      - alert: TroupeRecipeFinding
        expr: >-
          max by (job, component, finding) (troupe_health_finding{component!="",
          finding!~"(queue|quota|topic|group|scheduler)_.*|trigger_dead_letters|trigger_backlog|discovery_service_down|restore_hook_failed|sync_counters_held"}) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.component }} of {{ $labels.job }} has the finding {{ $labels.finding }}."
          description: Run `troupe doctor`, which says what to do.
