# The events that this module logs. `./dev docs` makes docs/reference/log-events.md from them;
# test/release/reference/log_events.py describes the format.

sections:
  Storage:
    import_finished:
      meaning: The import from ZooKeeper has finished at `zxid`.
    import_progress:
      meaning: The import from ZooKeeper has reached `step`.
    import_warning:
      meaning: >-
        The [import from ZooKeeper](../start/migration.md) skipped a torn entry or a corrupt snapshot, found no data or
        no log, or cannot write `troupe-imported`.
      action: Follow `reason`.
    restore_finished:
      meaning: >-
        `--supersede`, `leave_ensemble` or `min_epoch` has [restored](../operate/disaster.md) the data directory
        from itself. Writes after `lost_from` are lost, and the old files are in `kept`.
  Clients and sessions:
    accept_failed:
      meaning: The system cannot accept a connection. On the HTTP port, this is a warning.
      action: Raise the limit of open files.
    clients_turned_away:
      meaning: This member has had no leader, or [too slow links](../operate/troubleshooting.md#slow-links), for `max_leader_wait`, and closed its client connections. A single server is still recovering its data.
      action: In an ensemble, see [no leader](../operate/troubleshooting.md#no-leader).
    deployment_warning:
      meaning: >-
        At start: a [warning](deployment-file.md#the-composition) about the deployment file, at the line `at`.
      action: Follow `do`.
    keepalive_not_set:
      meaning: The server could not enable TCP keepalive on a port.
  TLS:
    tls_handshake_failed:
      meaning: An incoming connection failed its handshake, timed out, or was plain on a port that requires TLS.
      action: Follow `reason`.
    tls_not_enabled:
      meaning: A component has `tls_certificate`, but `tls` is `off`.
      action: Set `tls`.
    tls_reload_failed:
      meaning: The changed [TLS](../operate/tls.md) files cannot be loaded. The previous ones stay in use.
      action: Follow `reason` before the next restart.
    tls_reloaded:
      meaning: New connections use the changed TLS files.
  Ensemble:
    members_agree:
      meaning: The members no longer differ in `subject`.
    members_differ:
      meaning: The [members differ](../operate/health.md#members-that-differ) in `subject`. Each difference is logged once.
      action: None during a rollout; otherwise follow `do`.
  Recipes and plugins:
    decision_hangs:
      meaning: A [decision](../extend/plugin-faults.md) exceeded `decision_watchdog`; the process exits.
      action: Fix the named plugin.
    plugin_not_copied:
      meaning: The server could not copy a plugin's `file` into memory, so overwriting that file would crash the server.
      action: >-
        Allow `memfd_create`, or raise the file size limit; `reason` says which. Until then, replace the file with `mv`
        or `install`.
    quarantine_began:
      meaning: A fault [restricts a handler](../extend/plugin-faults.md#quarantine), a call or a timer.
      action: Follow `reason`.
    quarantine_ended:
      meaning: A restriction after a fault has ended, or a narrower one replaces it.
    quarantine_unreadable:
      meaning: The data of `/zookeeper/quarantine` is corrupt, so earlier faults do not count.
      action: Find out which super user wrote it.
    recipe_backtrace:
      meaning: One frame of a crashed or hung handler's thread, innermost first.
      action: Send the lines to the plugin's author.
    recipe_call_failed:
      meaning: A plugin's handler threw an exception, and the call failed.
      action: Fix the plugin.
    recipe_crashed:
      meaning: A [handler](../extend/plugin-faults.md) crashed; the process exits.
      action: Fix the named plugin.
    recipe_fault_file_failed:
      meaning: A stored notice was incomplete, or could not be read or deleted.
      action: Check the data directory's permissions.
    recipe_fault_not_sent:
      meaning: The server lacked the threads or memory to send a notice.
      action: Check its limits on memory and threads.
    recipe_fault_sent:
      meaning: The notice of a handler's crash or hang has reached `members`.
      action: Read the preceding lines.
    recipe_guard_quarantined:
      meaning: A guard's `elsewhere()` threw an exception, so clients cannot create or update znodes below the mount.
      action: Fix the plugin, and restart the server.
    recipe_hangs:
      meaning: A [handler](../extend/plugin-faults.md) exceeded its recipe's `watchdog`; the process exits.
      action: Fix the named plugin.
    recipe_message_anonymous:
      meaning: The recipe at `mount` sent a message without a sender. Access control refuses such messages.
      action: Fix the plugin, so that it [names a sender](../extend/handlers.md#acting-in-another-recipe).
    recipe_slow:
      meaning: A handler has run for `limit_ms`, and its thread serves no client meanwhile.
      action: Check the machine's load and swapping, or split the handler's work.
    recipe_throttled:
      meaning: A recipe has too many unanswered calls.
      action: Check the named session's client.
    recipe_timer_failed:
      meaning: The handler of a recipe's timer or batch failed. It runs again after 10 s to 5 min.
      action: Follow `reason`, or [drop the timers](../operate/recipes.md#timers-that-fail).
    recipe_upgrade_failed:
      meaning: A step of a recipe's data upgrade failed, and changed nothing. The leader retries it.
      action: Repair the znode that `reason` names, or install a fixed plugin.
    recipe_upgrade_finished:
      meaning: All data of `mount` has the layout of `data_version`.
    recipe_upgrade_started:
      meaning: >-
        The [data version](../extend/upgrading-a-recipe.md) of `mount` has risen, so older plugins no longer run on it.
    restore_hook_failed:
      meaning: A step of a recipe's [restore hook](../extend/handlers.md#handling-a-restore) failed. Its calls wait while the leader retries it.
      action: Follow `reason`.
  Start, stop and components:
    component_failed:
      meaning: A component cannot continue.
      action: Follow `reason`.
    component_restarts:
      meaning: A failed component restarts after `in_ms`.
      action: Read the preceding line.
    component_stuck:
      meaning: A component did not stop within 10 s; the process exits anyway, or the reload goes on.
      action: Report a bug.
    file_limit_not_raised:
      meaning: The server could not raise its soft limit of open files.
      action: Raise it yourself.
    listening:
      meaning: >-
        A port is open, for the named `protocol`. The field `scope` marks a loopback port, which
        [other hosts cannot reach](../operate/troubleshooting.md#connection-refused).
    log_lines_dropped:
      meaning: The reader or the disk of standard error, or an application's log sink, had stalled or was too slow, and `lines` lines before this one are missing.
      action: Check the program that collects the log, or the log file's disk.
    notify_failed:
      meaning: The server cannot send to `NOTIFY_SOCKET`.
      action: Check the systemd unit.
    ready:
      meaning: All components have started. A member may still lack a leader.
    reload_change:
      meaning: A [reload](../operate/reload.md) has found a difference. The warnings are `needs_restart` and `failed`.
      action: Restart the server, or follow `detail`.
    reload_failed:
      meaning: The deployment file is invalid, or the server could not reload it.
      action: Follow `reason`.
    reload_not_supported:
      meaning: The server ignored SIGHUP.
      action: Run `troupe reload`, or send SIGUSR1.
    reloaded:
      meaning: A reload has ended; `trigger` is `command`, `signal` or `application`.
      action: With `complete=false`, read the preceding lines.
    scheduling_not_changed:
      meaning: >-
        `runtime.scheduling: batch` has no effect.
      action: Allow `sched_setscheduler`, or remove the option.
    signal:
      meaning: The process received the signal `number`, and shuts down.
    status:
      meaning: One component's state, in answer to SIGUSR2.
    stopped:
      meaning: The server has shut down; `clean=false` follows a failure.
    stopped_at_once:
      meaning: A second signal ended the process.
    stopping:
      meaning: The server begins to shut down; `clean=false` follows a failure.
  Embedded servers and client libraries:
    actor_system_ends_first:
      meaning: The application destroyed its actor system before the [deployment](../use/embedding.md).
      action: Destroy the deployment first.
    callback_failed:
      meaning: A callback of the application threw an exception.
      action: Fix the application.
    deployment_left_behind:
      meaning: The application destroyed a stuck deployment, whose thread or callback still runs.
      action: Exit the process soon.
    pattern_call_failed:
      meaning: >-
        A call of a singleton or pool has failed, or its session is lost. The pattern continues. The same `reason`
        appears once a minute.
      action: If it lasts, follow `reason`.
    pattern_failed:
      meaning: A singleton or pool has ended because of an invalid option, or because its spawn function has thrown.
      action: Fix the application.

indirect:
  server/embed/operation/log_forwarder.cpp: {}  # It repeats an event that the log sink has failed on.
  sdk/typed/txn.cpp: {}  # It writes the events that handlers name.
  sdk/faults/fault_report.cpp:
    '\bname = (?="(?:recipe|decision)_)': error
  sdk/listener/bounded_log.hpp: {}  # It repeats the name of an event that its owner logs.
  sdk/watchdog.cpp: {}  # The name comes from a third party's plugin.
