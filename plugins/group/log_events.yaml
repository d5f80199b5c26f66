# The events that this module logs. `./dev docs` makes docs/reference/log-events.md from them;
# test/release/reference/log_events.py describes the format.

sections:
  Embedded servers and client libraries:
    entity_message_refused:
      meaning: The handler of the entity `key` has returned an error for a message from `sender`, which is dropped.
      action: If the message must take effect, let its handler accept it.
