# The events that this module logs. `./dev docs` makes docs/reference/log-events.md from them;
# test/release/reference/log_events.py describes the format.

sections:
  Storage:
    backup_aborted:
      meaning: >-
        The server ended an [online backup](../operate/backup.md) or a transfer of its history before it was complete.
      action: Follow `reason`, and take another.
    backup_sent:
      meaning: The server has sent the last of the `bytes` of a backup at `zxid`.
    downgrade_blocked:
      meaning: The feature level has risen, so older releases refuse the data directory from now on.
    encryption_complete:
      meaning: Every segment and snapshot is encrypted with the key `key_id`.
      action: Retire older keys.
    encryption_incomplete:
      meaning: The directory `path` holds `files` that are unencrypted, use an older key or cannot be read.
      action: >-
        [Delete the old history](../operate/encryption.md#switch-encryption-on-or-rotate-the-key).
    history_damaged:
      meaning: >-
        This member quarantined its corrupt data and [fetches the
        leader's](../operate/troubleshooting.md#corruption-on-a-member).
      action: Check the disk.
    history_incomplete:
      meaning: The repair after `history_damaged` has not finished.
      action: Check that the others have a leader.
    history_quarantined:
      meaning: This member's history differed from the leader's and was moved to `path`.
      action: See [replaced history](../operate/troubleshooting.md#replaced-history).
    history_restored:
      meaning: The repair after corruption has finished.
      action: Remove `damaged-N/`.
    history_rewritten:
      meaning: The start converted the snapshot and the log to the current key or format.
    history_sent:
      meaning: >-
        The server has sent `bytes` of its [retained history](../operate/operations.md#retained-history), up to `zxid`.
    installation_given_up:
      meaning: This member lacks space for the leader's snapshot. It retries.
      action: Free space.
    log_not_readable:
      meaning: The server found corruption while reading its log for another member.
      action: Check the disk.
    log_resized:
      meaning: >-
        The server has [fitted its log](../operate/operations.md#disk-space) to the `room_bytes` that the volume has for
        it.
    no_space:
      meaning: The disk is full, or file descriptors ran out.
      action: >-
        [Free space](../operate/troubleshooting.md#full-disk).
    no_space_for_change:
      meaning: This member lacks space to truncate its log. It retries.
      action: Free space.
    no_space_for_segment:
      meaning: The server cannot prepare the next log segment; writes will soon fail.
      action: Free space or descriptors now.
    slow_sync:
      meaning: A log write took longer than `slow_sync`.
      action: Check the disk.
    snapshot_given_up:
      meaning: A snapshot was aborted by a lack of space or descriptors, or by a stop. The server retries later.
      action: Follow `reason`.
    snapshot_not_readable:
      meaning: The server found corruption while reading a snapshot for another member.
      action: Check the disk.
    snapshot_unusable:
      meaning: The server skipped a corrupt snapshot at start.
      action: Check the disk; back up.
    snapshot_written:
      meaning: A snapshot is complete.
    space_available:
      meaning: The disk has space again.
    storage_opened:
      meaning: The server recovered up to `last_zxid`. `clean_shutdown` is false after a crash and at the first start.
    volume_too_small:
      meaning: The volume has `room_bytes` for the log and the snapshots, which need at least `min_bytes`.
      action: Enlarge the volume, or free space.
    waiting_for_space:
      meaning: This member started on a full disk and waits.
      action: Free space.
    zookeeper_files_ignored:
      meaning: The data directory also holds files of ZooKeeper, which the server does not read.
      action: Check `node.data_dir`.
  Ensemble:
    history_cut:
      meaning: >-
        This member truncates its log to synchronise with the leader, or to resume after a full disk. It removes any
        transactions after `after` or `last_zxid`.
    history_replaced:
      meaning: The leader's snapshot replaced this member's log and snapshots.
      action: >-
        [Check the ensemble's data](../operate/troubleshooting.md#replaced-history) before you delete `kept_in`.
  Start, stop and components:
    unclean_shutdown:
      meaning: The server could not write the file `clean`. No data is lost.
      action: Follow `reason`.
