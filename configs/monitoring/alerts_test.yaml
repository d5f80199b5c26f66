# Unit tests of alerts.yaml: promtool test rules alerts_test.yaml

rule_files: [ alerts.yaml ]
evaluation_interval: 1m

tests:
  - name: a healthy leader, a follower and another job's faults raise nothing
    interval: 1m
    input_series:
      - series: 'up{job="troupe", instance="a"}'
        values: 1x20
      - series: 'troupe_broadcast_leading{job="troupe", instance="a"}'
        values: 1x20
      - series: 'troupe_broadcast_epoch{job="troupe", instance="a"}'
        values: 1x10 2x9
      - series: 'troupe_broadcast_learner_lag_transactions{job="troupe", instance="a", server="2"}'
        values: 50x20
      - series: 'troupe_broadcast_writable{job="troupe", instance="a"}'
        values: 1x20
      - series: 'troupe_broadcast_logging{job="troupe", instance="a"}'
        values: 1x20
      - series: 'troupe_component_ready{job="troupe", instance="a", type="tree.znode"}'
        values: 1x20
      - series: 'troupe_component_restarts_total{job="troupe", instance="a"}'
        values: 0x15 1x4
      - series: 'troupe_component_answer_seconds{job="troupe", instance="a"}'
        values: 0.01x20
      - series: 'troupe_session_closed_total{job="troupe", instance="a", cause="expired"}'
        values: 0+6x20
      - series: 'troupe_zookeeper_rejected_total{job="troupe", instance="a"}'
        values: 5x20
      - series: 'troupe_audit_lines_lost_total{job="troupe", instance="a"}'
        values: 3x20
      - series: 'troupe_storage_sync_seconds_bucket{job="troupe", instance="a", le="0.05"}'
        values: 0+60x20
      - series: 'troupe_storage_sync_seconds_bucket{job="troupe", instance="a", le="2"}'
        values: 0+60x20
      - series: 'troupe_storage_sync_seconds_bucket{job="troupe", instance="a", le="+Inf"}'
        values: 0+60x20
      - series: 'troupe_zookeeper_request_seconds_bucket{job="troupe", instance="a", le="0.05"}'
        values: 0+60x20
      - series: 'troupe_zookeeper_request_seconds_bucket{job="troupe", instance="a", le="2"}'
        values: 0+60x20
      - series: 'troupe_zookeeper_request_seconds_bucket{job="troupe", instance="a", le="+Inf"}'
        values: 0+60x20
      - series: 'troupe_broadcast_leading{job="troupe", instance="b"}'
        values: 0x20
      - series: 'up{job="other", instance="x"}'
        values: 0x20
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="not_serving"}'
        values: 0x18 1 0
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="disk_full"}'
        values: 0x20
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="clock_skew"}'
        values: 0x17 1 1 0
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: []

  - name: each fault of a server raises its alert
    interval: 1m
    input_series:
      - series: 'up{job="troupe", instance="a"}'
        values: 0x20
      - series: 'troupe_broadcast_leading{job="troupe", instance="a"}'
        values: 1x20
      - series: 'troupe_broadcast_epoch{job="troupe", instance="a"}'
        values: 1+1x20
      - series: 'troupe_broadcast_learner_lag_transactions{job="troupe", instance="a", server="2"}'
        values: 200000x20
      - series: 'troupe_broadcast_writable{job="troupe", instance="a"}'
        values: 0x20
      - series: 'troupe_broadcast_logging{job="troupe", instance="a"}'
        values: 0x20
      - series: 'troupe_component_ready{job="troupe", instance="a", type="tree.znode"}'
        values: 0x20
      - series: 'troupe_component_restarts_total{job="troupe", instance="a"}'
        values: 0+1x20
      - series: 'troupe_component_answer_seconds{job="troupe", instance="a"}'
        values: NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN
      - series: 'troupe_session_closed_total{job="troupe", instance="a", cause="expired"}'
        values: 0+120x20
      - series: 'troupe_zookeeper_rejected_total{job="troupe", instance="a"}'
        values: 0+1x20
      - series: 'troupe_audit_lines_lost_total{job="troupe", instance="a"}'
        values: 0+1x20
      - series: 'troupe_storage_sync_seconds_bucket{job="troupe", instance="a", le="0.05"}'
        values: 0+30x20
      - series: 'troupe_storage_sync_seconds_bucket{job="troupe", instance="a", le="2"}'
        values: 0+60x20
      - series: 'troupe_storage_sync_seconds_bucket{job="troupe", instance="a", le="+Inf"}'
        values: 0+60x20
      - series: 'troupe_zookeeper_request_seconds_bucket{job="troupe", instance="a", le="0.05"}'
        values: 0+30x20
      - series: 'troupe_zookeeper_request_seconds_bucket{job="troupe", instance="a", le="2"}'
        values: 0+60x20
      - series: 'troupe_zookeeper_request_seconds_bucket{job="troupe", instance="a", le="+Inf"}'
        values: 0+60x20
      - series: 'troupe_broadcast_serving{job="troupe", instance="a"}'
        values: 0x20
      - series: 'troupe_broadcast_voters{job="troupe", instance="a"}'
        values: 3x20
      - series: 'troupe_broadcast_synced_followers{job="troupe", instance="a"}'
        values: 1x20
      - series: 'troupe_peer_history_conflict{job="troupe", instance="a"}'
        values: 1x20
      - series: 'troupe_storage_free_bytes{job="troupe", instance="old"}'
        values: 5e8x20
      - series: 'troupe_tree_nearly_full{job="troupe", instance="b"}'
        values: 1x20
      - series: 'troupe_tree_nearly_full{job="troupe", instance="a"}'
        values: 1x20
      - series: 'troupe_build_info{job="troupe", instance="a"}'
        values: 1x20
      - series: 'process_max_fds{job="troupe", instance="a"}'
        values: 1000x20
      - series: 'process_open_fds{job="troupe", instance="a"}'
        values: 900x20
      - series: 'troupe_tls_expiry_seconds{job="troupe", instance="a"}'
        values: 86400x20
      - series: 'troupe_tls_reload_failing{job="troupe", instance="a"}'
        values: 1x20
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="log_stalled"}'
        values: 1x20
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="backup_overdue"}'
        values: 1x20
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="backup_copy_failed"}'
        values: 1x20
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="TroupeDown"}', value: 1 }
          - { labels: '{alertname="TroupeAllMembersDown"}', value: 1 }
          - { labels: '{alertname="TroupeMemberNotServing"}', value: 1 }
          - { labels: '{alertname="TroupeVoterMissing"}', value: 1 }
          - { labels: '{alertname="TroupeHistoryConflict"}', value: 1 }
          - { labels: '{alertname="TroupeFrequentElections"}', value: 1 }
          - { labels: '{alertname="TroupeMemberLagging"}', value: 1 }
          - { labels: '{alertname="TroupeNotWritable"}', value: 1 }
          - { labels: '{alertname="TroupeMemberNotLogging"}', value: 1 }
          - { labels: '{alertname="TroupeDiskNearlyFull"}', value: 1 }
          - { labels: '{alertname="TroupeSlowDisk"}', value: 1 }
          - { labels: '{alertname="TroupeTreeNearlyFull"}', value: 1 }
          - { labels: '{alertname="TroupeComponentDown"}', value: 1 }
          - { labels: '{alertname="TroupeComponentRestarting"}', value: 1 }
          - { labels: '{alertname="TroupeComponentStalled"}', value: 1 }
          - { labels: '{alertname="TroupeSlowRequests"}', value: 1 }
          - { labels: '{alertname="TroupeSessionsExpiring"}', value: 1 }
          - { labels: '{alertname="TroupeClientsRejected"}', value: 1 }
          - { labels: '{alertname="TroupeFileDescriptorsLow"}', value: 1 }
          - { labels: '{alertname="TroupeCertificateExpiring"}', value: 1 }
          - { labels: '{alertname="TroupeTlsReloadFailing"}', value: 1 }
          - { labels: '{alertname="TroupeAuditEventsLost"}', value: 1 }
          - { labels: '{alertname="TroupeBackupOverdue"}', value: 1 }
          - { labels: '{alertname="TroupeBackupCopyFailed"}', value: 1 }
          - { labels: '{alertname="TroupeLogLinesDropped"}', value: 1 }

  - name: a lasting difference between members raises one alert, but a rollout does not
    interval: 1m
    input_series:
      - series: 'up{job="troupe", instance="a"}'
        values: 1x40
      - series: 'troupe_member_differences{job="troupe", instance="a", kind="mount"}'
        values: 1x40
      - series: 'troupe_member_differences{job="troupe", instance="b", kind="mount"}'
        values: 1x40
      - series: 'troupe_member_differences{job="troupe", instance="a", kind="version"}'
        values: 0x25 1x14
    promql_expr_test:
      - expr: count by (alertname, kind) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - { labels: '{alertname="TroupeMembersDiffer", kind="mount"}', value: 1 }

  - name: an ensemble without a leader raises one alert
    interval: 1m
    input_series:
      - series: 'up{job="troupe", instance="a"}'
        values: 1x20
      - series: 'troupe_broadcast_leading{job="troupe", instance="a"}'
        values: 1x10 0x9
      - series: 'troupe_broadcast_leading{job="troupe", instance="b"}'
        values: 0x20
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="TroupeNoLeader"}', value: 1 }

  - name: lasting load and nearly full budgets raise alerts, but a burst or no limit does not
    interval: 1m
    input_series:
      - series: 'up{job="troupe", instance="a"}'
        values: 1x20
      - series: 'troupe_busiest_client_requests_per_second{job="troupe", instance="a"}'
        values: 20000x20
      - series: 'troupe_busiest_client_requests_per_second{job="troupe", instance="b"}'
        values: 10x15 20000x4
      - series: 'troupe_busiest_client_bytes_per_second{job="troupe", instance="b"}'
        values: 1000x20
      - series: 'troupe_busiest_client_bytes_per_second{job="troupe", instance="c"}'
        values: 90000000x20
      - series: 'troupe_mount_bytes{job="troupe", instance="a", mount="/a"}'
        values: 90x20
      - series: 'troupe_mount_max_bytes{job="troupe", instance="a", mount="/a"}'
        values: 100x20
      - series: 'troupe_mount_bytes{job="troupe", instance="a", mount="/b"}'
        values: 90x20
      - series: 'troupe_mount_max_bytes{job="troupe", instance="a", mount="/b"}'
        values: 0x20
      - series: 'troupe_mount_bytes{job="troupe", instance="a", mount="/c"}'
        values: 90x20
      - series: 'troupe_mount_max_bytes{job="troupe", instance="a", mount="/c"}'
        values: 1000x20
      - series: 'troupe_tree_bulk_bytes{job="troupe", instance="a"}'
        values: 90x20
      - series: 'troupe_tree_bulk_max_bytes{job="troupe", instance="a"}'
        values: 100x20
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="TroupeBusyClient", instance="a"}', value: 1 }
          - { labels: '{alertname="TroupeBusyClient", instance="c"}', value: 1 }
          - { labels: '{alertname="TroupeMountNearlyFull"}', value: 1 }
          - { labels: '{alertname="TroupeBulkDataNearlyFull"}', value: 1 }

  - name: one member that is down is not critical
    interval: 1m
    input_series:
      - series: 'up{job="troupe", instance="a"}'
        values: 0x20
      - series: 'up{job="troupe", instance="b"}'
        values: 1x20
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="TroupeDown", severity="warning"}', value: 1 }

  - name: an ensemble whose targets have vanished is critical, beside one that is up
    interval: 1m
    input_series:
      - series: 'up{job="troupe", instance="a"}'
        values: 1x5 stale
      - series: 'up{job="troupe-2", instance="c"}'
        values: 1x20
    promql_expr_test:
      - expr: count by (alertname, job, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - labels: '{alertname="TroupeTargetsMissing", job="troupe", severity="critical"}'
            value: 1

  - name: a Prometheus that has never had a target for Troupe says so
    interval: 1m
    input_series:
      - series: 'up{job="other", instance="x"}'
        values: 1x20
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="TroupeTargetsMissing"}', value: 1 }

  - name: each fault of a recipe raises one alert, also across a leader change
    interval: 1m
    input_series:
      - series: 'up{job="troupe", instance="a"}'
        values: 1x20
      - series: 'troupe_recipe_quarantines{job="troupe", instance="a"}'
        values: 1x17 0 0 0
      - series: 'troupe_recipe_quarantines{job="troupe", instance="b"}'
        values: 0x17 1 1 1
      - series: 'trigger_events_total{job="troupe", instance="a", event="gap"}'
        values: 0x10 1x9
      - series: 'troupe_health_finding{job="troupe", instance="a", component="r", finding="queue_dead_letters"}'
        values: 1x17 0 0 0
      - series: 'troupe_health_finding{job="troupe", instance="b", component="r", finding="queue_dead_letters"}'
        values: 0x17 1 1 1
      - series: 'troupe_health_finding{job="troupe", instance="a", component="r", finding="topic_groups_behind"}'
        values: 1x17 0 0 0
      - series: 'troupe_health_finding{job="troupe", instance="b", component="r", finding="topic_groups_behind"}'
        values: 0x17 1 1 1
      - series: 'troupe_health_finding{job="troupe", instance="a", component="r", finding="trigger_dead_letters"}'
        values: 1x17 0 0 0
      - series: 'troupe_health_finding{job="troupe", instance="b", component="r", finding="trigger_dead_letters"}'
        values: 0x17 1 1 1
      - series: 'troupe_health_finding{job="troupe", instance="a", component="r", finding="scheduler_runs_failed"}'
        values: 1x17 0 0 0
      - series: 'troupe_health_finding{job="troupe", instance="b", component="r", finding="scheduler_runs_failed"}'
        values: 0x17 1 1 1
      - series: 'troupe_health_finding{job="troupe", instance="a", component="r", finding="scheduler_runs_missed"}'
        values: 1x17 0 0 0
      - series: 'troupe_health_finding{job="troupe", instance="b", component="r", finding="scheduler_runs_missed"}'
        values: 0x17 1 1 1
      - series: 'troupe_health_finding{job="troupe", instance="a", component="r", finding="scheduler_retention_cut_short"}'
        values: 1x17 0 0 0
      - series: 'troupe_health_finding{job="troupe", instance="b", component="r", finding="scheduler_retention_cut_short"}'
        values: 0x17 1 1 1
      - series: 'troupe_health_finding{job="troupe", instance="a", component="r", finding="scheduler_quarantined"}'
        values: 1x17 0 0 0
      - series: 'troupe_health_finding{job="troupe", instance="b", component="r", finding="scheduler_quarantined"}'
        values: 0x17 1 1 1
      - series: 'troupe_health_finding{job="troupe", instance="a", component="r", finding="group_members_excluded"}'
        values: 1x17 0 0 0
      - series: 'troupe_health_finding{job="troupe", instance="b", component="r", finding="group_members_excluded"}'
        values: 0x17 1 1 1
      - series: 'troupe_health_finding{job="troupe", instance="a", component="tree", finding="quota_nearly_full"}'
        values: 1x17 0 0 0
      - series: 'troupe_health_finding{job="troupe", instance="b", component="tree", finding="quota_nearly_full"}'
        values: 0x17 1 1 1
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="TroupeRecipeQuarantined"}', value: 1 }
          - { labels: '{alertname="TroupeQueueDeadLetters"}', value: 1 }
          - { labels: '{alertname="TroupeTopicGroupBehindRetention"}', value: 1 }
          - { labels: '{alertname="TroupeTriggerDeadLetters"}', value: 1 }
          - { labels: '{alertname="TroupeTriggerEventsMissed"}', value: 1 }
          - { labels: '{alertname="TroupeRunsFailed"}', value: 1 }
          - { labels: '{alertname="TroupeRunsMissed"}', value: 1 }
          - { labels: '{alertname="TroupeJobQuarantined"}', value: 1 }
          - { labels: '{alertname="TroupeGroupMemberExcluded"}', value: 1 }
          - { labels: '{alertname="TroupeQuota"}', value: 1 }
          - { labels: '{alertname="TroupeRetentionCutShort"}', value: 1 }

  - name: a late run or a late task raises an alert for an hour
    interval: 1m
    input_series:
      - series: 'scheduler_runs_overdue_total{job="troupe", instance="a", component="runs"}'
        values: 3x10 4x70
      - series: 'scheduler_tasks_overdue_total{job="troupe", instance="a", component="runs"}'
        values: 0x80
      - series: 'scheduler_runs_overdue_total{job="troupe", instance="a", component="tasks"}'
        values: 0x80
      - series: 'scheduler_tasks_overdue_total{job="troupe", instance="a", component="tasks"}'
        values: 0x10 1x70
    promql_expr_test:
      - expr: &late count by (alertname) (ALERTS{alertname="TroupeSlaMissed", alertstate="firing"})
        eval_time: 10m
        exp_samples: []
      - expr: *late
        eval_time: 12m
        exp_samples:
          - { labels: '{alertname="TroupeSlaMissed"}', value: 2 }
      - expr: *late
        eval_time: 75m
        exp_samples: []

  - name: alerts name the jobs that fail, miss a fire time or have stopped succeeding
    interval: 1m
    input_series:
      - series: 'up{job="troupe", instance="b"}'
        values: 1x20
      - series: 'scheduler_job_failing{job="troupe", instance="a", component="tasks", job_name="etl"}'
        values: 1x9 stale
      - series: 'scheduler_job_failing{job="troupe", instance="b", component="tasks", job_name="etl"}'
        values: _x10 1x10
      - series: 'scheduler_job_failing{job="troupe", instance="b", component="tasks", job_name="report"}'
        values: 0x20
      - series: 'troupe_health_finding{job="troupe", instance="b", component="tasks", finding="scheduler_runs_failed"}'
        values: 1x20
      - series: 'scheduler_job_last_missed_timestamp_seconds{job="troupe", instance="b", component="tasks", job_name="etl"}'
        values: 0x20
      - series: 'scheduler_job_last_missed_timestamp_seconds{job="troupe", instance="b", component="tasks", job_name="report"}'
        values: 60x20
      - series: 'scheduler_job_last_success_timestamp_seconds{job="troupe", instance="b", component="tasks", job_name="etl"}'
        values: -93000x20
      - series: 'scheduler_unannounced_total{job="troupe", instance="b", component="tasks"}'
        values: 0x10 1x10
    promql_expr_test:
      - expr: count by (alertname, job_name) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="TroupeRunsFailed", job_name="etl"}', value: 1 }
          - { labels: '{alertname="TroupeRunsMissed", job_name="report"}', value: 1 }
          - { labels: '{alertname="TroupeFailureNotAnnounced"}', value: 1 }
      # The rule in docs/recipes/job-failures.md, before and after the 26 hours.
      - expr: &stale time() - max by (job_name) (scheduler_job_last_success_timestamp_seconds{job_name="etl"}) > 26 * 3600
        eval_time: 5m
        exp_samples: []
      - expr: *stale
        eval_time: 20m
        exp_samples:
          - { labels: '{job_name="etl"}', value: 94200 }

  - name: working recipes raise nothing
    interval: 1m
    input_series:
      - series: 'up{job="troupe", instance="a"}'
        values: 1x20
      - series: 'trigger_events_total{job="troupe", instance="a", event="failed"}'
        values: 0+1x20
      - series: 'troupe_health_finding{job="troupe", instance="a", component="r", finding="queue_dead_letters"}'
        values: 0x20
      - series: 'troupe_health_finding{job="troupe", instance="a", component="r", finding="shop_late"}'
        values: 0x20
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: []

  - name: a trial has alerts of its own, and needs no leader
    interval: 1m
    input_series:
      - series: 'up{job="troupe", instance="a"}'
        values: 1x10
      - series: 'troupe_broadcast_leading{job="troupe", instance="a"}'
        values: 0x10
      - series: 'troupe_follow_serving{job="troupe", instance="a"}'
        values: 0x10
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="trial_mismatch"}'
        values: 1x10
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="trial_lagging"}'
        values: 1x10
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="TroupeMemberNotServing"}', value: 1 }
          - { labels: '{alertname="TroupeTrialMismatch"}', value: 1 }
          - { labels: '{alertname="TroupeTrialLagging"}', value: 1 }

  - name: an observer alerts if its copy stays old or has no known age, but not for a restart
    interval: 1m
    input_series:
      - series: 'troupe_broadcast_observer_staleness_seconds{job="troupe", instance="voter"}'
        values: 0x4
      - series: 'troupe_broadcast_observer_staleness_seconds{job="troupe", instance="restarted"}'
        values: 0.3 0.3 0.3 40 45
      - series: 'troupe_broadcast_observer_staleness_seconds{job="troupe", instance="cut"}'
        values: 0+60x4
      - series: 'troupe_broadcast_observer_staleness_seconds{job="troupe", instance="empty"}'
        values: Inf Inf Inf Inf Inf
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertstate="firing", alertname="TroupeObserverStale"})
        eval_time: 4m
        exp_samples:
          - { labels: '{instance="cut"}', value: 1 }
          - { labels: '{instance="empty"}', value: 1 }

  - name: each finding raises one alert, also if several members have it
    interval: 1m
    input_series:
      - series: 'up{job="troupe", instance="a"}'
        values: 1x70
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="writes_stalled"}'
        values: 1x70
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="link_down"}'
        values: 1x70
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="quorum_unproven"}'
        values: 1x70
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="level_blocked"}'
        values: 1x70
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="duplicate_id"}'
        values: 1x70
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="members_outdated"}'
        values: 1x70
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="memory_low"}'
        values: 1x70
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="clock_skew"}'
        values: 1x70
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="clock_stepped"}'
        values: 1x70
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="disk_slow"}'
        values: 1x70
      - series: 'troupe_storage_free_bytes{job="troupe", instance="a"}'
        values: 5e8x70
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="component_warning"}'
        values: 1x70
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="replaced_data"}'
        values: 1x70
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="thread_saturated"}'
        values: 1x70
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="timers_failing"}'
        values: 1x70
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="leader_lacks_recipe"}'
        values: 1x70
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="unserved_mount"}'
        values: 1x70
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="recipe_upgrade_failed"}'
        values: 1x70
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="recipe_outdated"}'
        values: 1x70
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="watches_refused"}'
        values: 1x70
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="waiting_refused"}'
        values: 1x70
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="deployment_invalid"}'
        values: 1x70
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="open_port"}'
        values: 1x70
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="disk_stalled"}'
        values: 1x70
      - series: 'troupe_health_finding{job="troupe", instance="b", finding="writes_stalled"}'
        values: 1x70
      - series: 'troupe_health_finding{job="troupe", instance="b", finding="link_down"}'
        values: 1x70
      - series: 'troupe_health_finding{job="troupe", instance="b", finding="clock_stepped"}'
        values: 1x70
      - series: 'troupe_health_finding{job="troupe", instance="a", component="r", finding="shop_late"}'
        values: 1x70
      - series: 'troupe_broadcast_logging{job="troupe", instance="a"}'
        values: 1x70
    promql_expr_test:
      - expr: count by (alertname, finding) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - { labels: '{alertname="TroupeWritesStalled", finding="writes_stalled"}', value: 1 }
          - { labels: '{alertname="TroupeLinkDown", finding="link_down"}', value: 1 }
          - { labels: '{alertname="TroupeQuorumUnproven", finding="quorum_unproven"}', value: 1 }
          - { labels: '{alertname="TroupeLevelBlocked", finding="level_blocked"}', value: 1 }
          - { labels: '{alertname="TroupeDuplicateId", finding="duplicate_id"}', value: 1 }
          - { labels: '{alertname="TroupeMembersOutdated", finding="members_outdated"}', value: 1 }
          - { labels: '{alertname="TroupeMemoryLow", finding="memory_low"}', value: 1 }
          - { labels: '{alertname="TroupeClockSkew", finding="clock_skew"}', value: 1 }
          - { labels: '{alertname="TroupeClockStepped", finding="clock_stepped"}', value: 1 }
          - { labels: '{alertname="TroupeSlowDisk", finding="disk_slow"}', value: 1 }
          - { labels: '{alertname="TroupeComponentWarning", finding="component_warning"}', value: 1 }
          - { labels: '{alertname="TroupeReplacedDataKept", finding="replaced_data"}', value: 1 }
          - { labels: '{alertname="TroupeThreadSaturated", finding="thread_saturated"}', value: 1 }
          - { labels: '{alertname="TroupeTimersFailing", finding="timers_failing"}', value: 1 }
          - { labels: '{alertname="TroupeLeaderLacksRecipe", finding="leader_lacks_recipe"}', value: 1 }
          - { labels: '{alertname="TroupeUnservedMount", finding="unserved_mount"}', value: 1 }
          - { labels: '{alertname="TroupeRecipeUpgrade", finding="recipe_upgrade_failed"}', value: 1 }
          - { labels: '{alertname="TroupeRecipeUpgrade", finding="recipe_outdated"}', value: 1 }
          - { labels: '{alertname="TroupeWatchesRefused", finding="watches_refused"}', value: 1 }
          - { labels: '{alertname="TroupeWaitingRefused", finding="waiting_refused"}', value: 1 }
          - { labels: '{alertname="TroupeDeploymentInvalid", finding="deployment_invalid"}', value: 1 }
          - { labels: '{alertname="TroupeUnsafeSetup", finding="open_port"}', value: 1 }
          - { labels: '{alertname="TroupeMemberNotLogging", finding="disk_stalled"}', value: 1 }
          - { labels: '{alertname="TroupeRecipeFinding", finding="shop_late"}', value: 1 }

  - name: a missing voter is not also a missing link
    interval: 1m
    input_series:
      - series: 'up{job="troupe", instance="a"}'
        values: 1x20
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="link_down"}'
        values: 1x20
      - series: 'troupe_health_finding{job="troupe", instance="b", finding="link_down"}'
        values: 1x20
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="voter_missing"}'
        values: 1x20
      - series: 'troupe_broadcast_leading{job="troupe", instance="a"}'
        values: 1x20
      - series: 'troupe_broadcast_voters{job="troupe", instance="a"}'
        values: 3x20
      - series: 'troupe_broadcast_synced_followers{job="troupe", instance="a"}'
        values: 1x20
    promql_expr_test:
      - expr: count by (alertname, finding) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="TroupeVoterMissing", finding="voter_missing"}', value: 1 }

  - name: an alert from a finding keeps the label of its component
    interval: 1m
    input_series:
      - series: 'up{job="troupe", instance="a"}'
        values: 1x20
      - series: 'troupe_storage_free_bytes{job="troupe", instance="a", component="log"}'
        values: 2e9x20
      - series: 'troupe_broadcast_writable{job="troupe", instance="a", component="broadcast"}'
        values: 1x20
      - series: 'process_open_fds{job="troupe", instance="a"}'
        values: 10x20
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="disk_low"}'
        values: 1x20
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="disk_slow"}'
        values: 1x20
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="disk_stalled"}'
        values: 1x20
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="files_low"}'
        values: 1x20
      - series: 'troupe_health_finding{job="troupe", instance="a", finding="voters"}'
        values: 1x20
    promql_expr_test:
      - expr: count by (finding, component) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{finding="disk_low", component="log"}', value: 1 }
          - { labels: '{finding="disk_slow", component="log"}', value: 1 }
          - { labels: '{finding="disk_stalled", component="broadcast"}', value: 1 }
          - { labels: '{finding="files_low"}', value: 1 }
          - { labels: '{finding="voters"}', value: 1 }

  - name: an application's trouble raises one alert, also while two members report it
    interval: 1m
    input_series:
      - series: 'up{job="troupe", instance="a"}'
        values: 1x20
      - series: 'troupe_health_finding{job="troupe", instance="a", component="r", finding="scheduler_no_worker"}'
        values: 1x20
      - series: 'troupe_health_finding{job="troupe", instance="b", component="r", finding="scheduler_no_worker"}'
        values: 1x20
      - series: 'troupe_health_finding{job="troupe", instance="a", component="r", finding="scheduler_worker_hung"}'
        values: 1x20
      - series: 'troupe_health_finding{job="troupe", instance="a", component="r", finding="scheduler_backlog_full"}'
        values: 1x20
      - series: 'troupe_health_finding{job="troupe", instance="a", component="r", finding="trigger_backlog"}'
        values: 1x20
      - series: 'troupe_health_finding{job="troupe", instance="a", component="r", finding="discovery_service_down"}'
        values: 1x20
      - series: 'troupe_health_finding{job="troupe", instance="b", component="r", finding="discovery_service_down"}'
        values: 1x20
      - series: 'troupe_health_finding{job="troupe", instance="a", component="r", finding="scheduler_runs_held"}'
        values: 1x20
      - series: 'troupe_health_finding{job="troupe", instance="a", component="r", finding="sync_counters_held"}'
        values: 1x20
      - series: 'troupe_health_finding{job="troupe", instance="a", component="r", finding="scheduler_jobs_changed_by_upgrade"}'
        values: 1x20
      - series: 'troupe_health_finding{job="troupe", instance="a", component="r", finding="scheduler_worker_without_jobs"}'
        values: 1x20
      - series: 'troupe_health_finding{job="troupe", instance="a", component="r", finding="queue_message_held"}'
        values: 1x20
      - series: 'troupe_health_finding{job="troupe", instance="a", component="r", finding="queue_unconsumed"}'
        values: 1x20
      - series: 'troupe_health_finding{job="troupe", instance="b", component="r", finding="queue_unconsumed"}'
        values: 1x20
      - series: 'troupe_health_finding{job="troupe", instance="a", component="r", finding="group_partitions_unreleased"}'
        values: 1x20
      - series: 'troupe_health_finding{job="troupe", instance="b", component="r", finding="group_partitions_unreleased"}'
        values: 1x20
      - series: 'troupe_health_finding{job="troupe", instance="a", component="tree", finding="quota_nearly_full"}'
        values: 1x20
      - series: 'troupe_quota_used{job="troupe", instance="a", quota="billing", resource="bytes"}'
        values: 90x20
      - series: 'troupe_quota_limit{job="troupe", instance="a", quota="billing", resource="bytes"}'
        values: 100x20
      - series: 'troupe_quota_used{job="troupe", instance="a", quota="search", resource="bytes"}'
        values: 10x20
      - series: 'troupe_quota_limit{job="troupe", instance="a", quota="search", resource="bytes"}'
        values: 100x20
    promql_expr_test:
      - expr: count by (alertname, quota) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="TroupeRestoreUnfinished"}', value: 2 }
          - { labels: '{alertname="TroupeUpgradeAffectsJobs"}', value: 2 }
          - { labels: '{alertname="TroupeNoWorker"}', value: 1 }
          - { labels: '{alertname="TroupeWorkerHung"}', value: 1 }
          - { labels: '{alertname="TroupeBacklogFull"}', value: 1 }
          - { labels: '{alertname="TroupeWorkStalled"}', value: 1 }
          - { labels: '{alertname="TroupeServiceDown"}', value: 1 }
          - { labels: '{alertname="TroupeQueueUnconsumed"}', value: 1 }
          - { labels: '{alertname="TroupeQueueMessageHeld"}', value: 1 }
          - { labels: '{alertname="TroupePartitionUnreleased"}', value: 1 }
          - { labels: '{alertname="TroupeQuota", quota="billing"}', value: 1 }
