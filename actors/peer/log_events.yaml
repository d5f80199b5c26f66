# The events that this module logs. `./dev docs` makes docs/reference/log-events.md from them;
# test/release/reference/log_events.py describes the format.

sections:
  Ensemble:
    duplicate_id:
      meaning: >-
        [Another running server has this server's id](../operate/membership.md#two-servers-with-one-id). This one
        makes no links until it restarts.
      action: Stop this server, or give it its own `node.id`.
    history_conflict:
      meaning: >-
        The members' [histories conflict](../internals/history-checks.md#between-members). With `blocked=true` this
        server serves nothing. Repeated every 5 minutes.
      action: Follow `reason`.
    history_conflict_ended:
      meaning: The conflict of the members' histories is no longer visible.
    peer_link_down:
      meaning: A link to a member closed.
    peer_link_failed:
      meaning: A connection closed or stalled during the handshake, for example because the member died.
      action: Check that member and the network.
    peer_link_up:
      meaning: A link to a member opened.
    peer_not_reached:
      meaning: An attempt to connect to a member failed.
      action: Check that member, `members` and the network.
    peer_refused:
      meaning: >-
        This server refused a handshake: the secrets or [ensemble ids](../operate/ensembles.md#the-ensemble-id) differ,
        a server is missing from `members`, the other server's release is too old, or two servers share an id.
      action: Follow `reason`.
    peer_refused_this_server:
      meaning: Another server refused the handshake, for one of the reasons of `peer_refused`.
      action: Follow `reason`.
  Recipes and plugins:
    recipe_fault_ignored:
      meaning: A member sent a notice that this release cannot read.
      action: Run one version on all members.
    recipe_fault_received:
      meaning: A handler has crashed or hung on `server`.
      action: Read that server's log.
