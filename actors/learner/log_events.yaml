# The events that this module logs. `./dev docs` makes docs/reference/log-events.md from them;
# test/release/reference/log_events.py describes the format.

sections:
  Ensemble:
    zookeeper_copy_not_stored:
      meaning: A server that follows ZooKeeper has stopped storing its copy, because its disk is full or slow. It still serves.
      action: Check the disk. Backups work again after the next local snapshot.
    zookeeper_copy_verified:
      meaning: The copy of ZooKeeper's data has matched ZooKeeper's digest.
    zookeeper_digest_mismatch:
      meaning: The copy differs from ZooKeeper's data at the named transaction. The server serves no client until a new copy matches.
      action: Unless ZooKeeper's own log shows digest mismatches, report a bug.
    zookeeper_leader_found:
      meaning: ZooKeeper's leader has accepted this server as an observer.
    zookeeper_leader_stalled:
      meaning: ZooKeeper's leader has been silent for a third of some clients' session timeout. The server disconnects those clients, so that they try a member.
      action: If this recurs, check ZooKeeper and the network.
    zookeeper_link_lost:
      meaning: The link to ZooKeeper's leader has ended. The server serves no client until it has a new one.
      action: If this recurs, check ZooKeeper and the network.
    zookeeper_unreachable:
      meaning: No ZooKeeper member accepts this server on its quorum port.
      action: If this lasts, check that the ensemble has a leader, and the options `members`, `tls` and `sasl_user`.
