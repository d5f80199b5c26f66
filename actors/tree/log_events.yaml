# The events that this module logs. `./dev docs` makes docs/reference/log-events.md from them;
# test/release/reference/log_events.py describes the format.

sections:
  Clients and sessions:
    access_mode_changed:
      meaning: The server has loaded or applied a new [access control](../operate/access-control.md) `mode`.
    clock_skew_ended:
      meaning: This server's wall clock agrees with the ensemble's time again.
    clock_skewed:
      meaning: This server's wall clock is over 5 s away from the [ensemble's time](../concepts/time.md).
      action: Run `troupe doctor`, which compares the clocks of all members.
    clock_stepped:
      meaning: The leader has moved the ensemble's [calendar time](../concepts/time.md) by `step_ms`.
      action: If the new time is wrong, correct the clocks.
    idle_data_removed:
      meaning: >-
        The leader has [removed](../operate/growth.md) `objects` to make room within `limit`: empty objects, or the consumed messages of topics.
        At most one line for each limit in ten seconds, with 100 paths.
    mount_full:
      meaning: The leader refused new work at a mount's `max_mount_bytes`, or at the share for messages.
      action: Consume or delete data; `troupe top` shows the bytes of each mount.
    retry_store_full:
      meaning: The [retry records](limits.md#retry-records) are at their limit, so the largest callers are throttled.
      action: Raise `tree.max_retry_bytes`, or shorten `tree.retry_window`.
    tree_full:
      meaning: The leader rejected a write because the tree is at `max_bytes`.
      action: See [full tree](../operate/troubleshooting.md#full-tree).
    tree_nearly_full:
      meaning: The tree has reached 80 % of `max_bytes`.
      action: Find the large subtrees with `troupe du` and delete znodes, or add memory.
    watch_refused:
      meaning: >-
        `client` has reached its share of the [memory for watches](limits.md#watches). At most one line in ten seconds.
      action: Make the client set fewer watches, or raise `tree.max_watch_bytes`.
    watched_objects_removed:
      meaning: The leader has removed `objects` although [clients watched them](../operate/growth.md#watched-objects), because `limit` was full.
      action: Restart those clients, and raise the limit.
    write_refused_by_mount:
      meaning: A client tried to write a znode that a recipe owns or a [lock](../recipes/locks.md) guards.
      action: Fix the client.
    write_too_long:
      meaning: >-
        The server rejected a write: its transaction or its session's ephemeral znodes are [too large](limits.md#data).
      action: Split the write, or use more sessions.
    write_too_slow:
      meaning: The leader rejected a write that took too long to prepare.
      action: Split the write, or raise `sync_limit`.
  Ensemble:
    zxids_exhausted:
      meaning: The epoch's counter ran out; writes fail until a new epoch begins.
      action: Report a bug.
  Recipes and plugins:
    decision_failed:
      meaning: A plugin's decision threw an exception or exceeded a limit, and had no effect.
      action: Fix the plugin.
    mount_guard_failed:
      meaning: A plugin's check of a client's write threw an exception or exceeded a limit. The write had no effect.
      action: Fix the plugin.
