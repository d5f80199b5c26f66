# The events that this module logs. `./dev docs` makes docs/reference/log-events.md from them;
# test/release/reference/log_events.py describes the format.

sections:
  Ensemble:
    election_begins:
      meaning: This member started an election.
    election_decided:
      meaning: An election ended with a leader.
    election_notification_refused:
      meaning: An election message from another member is unreadable.
      action: Run one version on all members.
    election_without_leader:
      meaning: >-
        `election.fixed` names this member, but it may not lead.
      action: Name another leader; read the preceding lines.
    no_leader:
      meaning: There has been no leader for `for_ms`; `missing` lists the voters that are not connected.
      action: See [no leader](../operate/troubleshooting.md#no-leader).
