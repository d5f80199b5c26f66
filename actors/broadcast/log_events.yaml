# The events that this module logs. `./dev docs` makes docs/reference/log-events.md from them;
# test/release/reference/log_events.py describes the format.

sections:
  Storage:
    disk_lags:
      meaning: This member's disk hangs, so it does not count towards the quorum.
      action: Fix the disk.
    downgrade_impossible:
      meaning: The server has `max_level`, but its data has already reached a higher feature level.
      action: Restart without the option. An older release needs a [backup from before the upgrade](../operate/upgrade.md#downgrade).
    recovered_without_restore:
      meaning: >-
        `supersede`, `leave_ensemble` or `min_epoch` has only raised the epoch, because a restore cannot read the data of
        a plugin's storage or tree. Recipes and streams do not learn of lost writes, so runs and fences can repeat.
      action: Restart the clients, and check which jobs have run twice.
    leaving_ensemble:
      meaning: A member's directory runs alone because `--supersede` or `leave_ensemble` is set.
      action: Finish [the recovery](../operate/ensembles.md#recover-from-the-loss-of-a-majority).
    not_logging:
      meaning: This member cannot log transactions because its disk is full, so it does not count towards the quorum.
      action: Free space.
    withdrawn:
      meaning: This member waits for its disk, and is no candidate for leader meanwhile.
      action: Check the disk if this lasts.
    writes_accepted_again:
      meaning: A single server accepts writes again, because its disk has space.
    writes_refused:
      meaning: A single server refuses writes, because its disk is full or file descriptors ran out.
      action: >-
        [Free space](../operate/troubleshooting.md#full-disk).
  Ensemble:
    recipe_handover:
      meaning: This leader cannot serve `mount`, and [hands over](../operate/recipes.md#a-member-without-a-recipe) to member `to`.
    ensemble_id_stored:
      meaning: This member stored its [ensemble id](../operate/ensembles.md#the-ensemble-id).
    following:
      meaning: This member follows `leader` in a new epoch.
    histories_contradict:
      meaning: Two members committed different transactions; the leader refuses the other.
      action: Copy both data directories. Report a bug, unless a directory was restored or copied.
    histories_differ:
      meaning: A joining member's log differs from the leader's. The member receives the leader's state.
      action: Report a bug, unless a directory was restored or copied.
    leader_lost:
      meaning: This member lost its leader.
      action: Follow `reason` if it recurs.
    leading:
      meaning: This server leads a new epoch. A single server logs this at start and after a full disk.
    leading_given_up:
      meaning: This leader stepped down.
      action: Follow `reason` if it recurs.
    learner_dropped:
      meaning: The leader dropped a follower or observer.
      action: Follow `reason` if it recurs.
    learner_left:
      meaning: A follower or observer has told the leader that it leaves.
      action: Follow `reason` if it recurs.
    member_request_rejected:
      meaning: The leader rejected a change of the members or the leader.
      action: Follow `reason`.
    members_changed:
      meaning: This member knows a new committed [member list](../operate/membership.md).
    message_refused:
      meaning: A replication message from another member is unreadable.
      action: Run one version on all members.
    not_a_member:
      meaning: The committed member list does not contain this server, so it serves no clients.
      action: Stop the server, or add it.
    slow_leader:
      meaning: This member leaves its leader, because a quorum [replaces it](../concepts/guarantees.md#a-slow-leader).
      action: Check the links and the load of the server that `reason` names.
    snapshot_received:
      meaning: This member lagged beyond the leader's log and received a snapshot.
    quorum_unproven:
      meaning: >-
        This member takes no requests, because no recent round trip
        [proves that it belongs to a quorum](../concepts/guarantees.md#slow-links).
      action: Look for a congested link between the members, or raise `sync_limit`.
    quorum_proven:
      meaning: This member takes requests again, `after_ms` after `quorum_unproven`.
    stood_still:
      meaning: This member stalled for `for_ms` and must find its leader again.
      action: Look for pauses and swapping, or raise `sync_limit`.
    trees_differ:
      meaning: >-
        A member's tree differs from the quorum's, and it receives the leader's state. Members compare their trees every
        512 transactions.
      action: Report a bug, unless a directory was restored or copied.

indirect:
  zab_actor.cpp:
    '\.note\(': info
    'effect::alarm\{': error
