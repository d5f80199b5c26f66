# The events that this module logs. `./dev docs` makes docs/reference/log-events.md from them;
# test/release/reference/log_events.py describes the format.

sections:
  Recipes and plugins:
    service_check_failed:
      meaning: An instance fails its [health check](../recipes/discovery.md#health), and gets no traffic.
      action: Follow `reason`.
    service_expired:
      meaning: A service that has lost its last instance has become [idle](../operate/growth.md), so its finding ends without a recovery.
      action: Start an instance if the service is still needed.
    service_upkeep_failed:
      meaning: The leader cannot update the health of a service, and retries.
      action: Follow `reason`.
