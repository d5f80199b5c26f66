# The events that this module logs. `./dev docs` makes docs/reference/log-events.md from them;
# test/release/reference/log_events.py describes the format.

sections:
  Clients and sessions:
    access_would_be_denied:
      meaning: >-
        In the mode `audit-only`: `caller` has used `path` without a grant of `permission`. The leader logs writes and
        recipe calls. An administrative request shows as `admin` on `/`. Each case appears once, until the policy
        changes.
      action: Add the grant before you enable access control.
    client_ahead:
      meaning: The server refused a client that has seen a newer zxid than the server has.
      action: If the server's data was erased or restored, restart the client. A member that lags needs no action.
    connection_closed:
      meaning: The server closed a connection. A normal end has the level debug.
      action: Follow `reason`.
    connection_refused:
      meaning: A connection exceeded the named [limit](limits.md).
      action: Raise it, or find the client.
    read_too_large:
      meaning: A multi-read or a list of children has exceeded its [limit](limits.md#data), and the client has got SYSTEMERROR.
      action: Make the client read less at once. For ClickHouse's multi-reads, you can also raise `clients.max_held_bytes`.
    read_only_ended:
      meaning: This member closed its read-only connections, because a leader is back or is replacing its tree.
    read_only_started:
      meaning: >-
        This member has no leader and serves stale reads in [read-only mode](../operate/ensembles.md#read-only-mode).
      action: See [no leader](../operate/troubleshooting.md#no-leader).
    rpc_link_end:
      meaning: Closing a native connection raised the exception in `reason`.
    socket_owner_unknown:
      meaning: The kernel did not tell the server which user owns a loopback connection, so that client has no [privileges](access.md#privileges-without-access-control).
      action: Allow netlink sockets for the server, or log in as an administrator.
    waiting_refused:
      meaning: >-
        All [waiting slots](../use/http-api.md#limits) of the HTTP port are taken, and a watch or call of `client` was
        refused or ended. At most one line in ten seconds.
      action: Make the client open fewer watches and waiting calls, or raise `http.max_connections`.
  Recipes and plugins:
    recipe_message_unreadable:
      meaning: A recipe message from another member is unreadable.
      action: Run one version on all members.
    recipe_missing:
      meaning: The leader lacks a recipe that another member mounts.
      action: Give all members the same file.
    recipe_paced:
      meaning: >-
        A recipe's decisions have used 100 ms of the thread twice within a minute, and [take
        turns](../extend/plugin-faults.md#expensive-handlers) with other clients. The last run of `handler` took
        `run_ms`. At most one line per recipe and minute.
      action: Check the machine's load, or make the handler faster.
    recipe_timers_dropped:
      meaning: An administrator has deleted `timers` timers of `handler`.
    mount_purged:
      meaning: An administrator has deleted the data of a removed recipe.
    recipe_resumed:
      meaning: An administrator has resumed a quarantined recipe.
  Start, stop and components:
    web_console:
      meaning: The [web console](../use/console.md) is at `url`.
  Embedded servers and client libraries:
    stray_message:
      meaning: >-
        An actor of the application sent the coordinator an unknown message, an error or an exit message. The
        coordinator has ignored it.
      action: Send requests to a [session](../use/cpp-client.md#sessions-for-actors).

indirect:
  rpc/link_table.cpp:
    'log_left_out\(\w+_,': warning
  zookeeper/gateway_accept.cpp:
    'tell\(\w+_,': warning
