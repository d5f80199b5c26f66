"""What users of Celery, RQ, redis-py and kazoo try first, and the forms that Troupe has instead.

Each subject maps guesses, which are separated by spaces, to advice. `_hints.py` applies the tables.
"""

POSITIONAL = "*"  # Stands for too many positional arguments.

_CONNECT = "call `troupe.connect(SERVERS)`, which returns a connected client"
_START = "`client.job(NAME).start(PARAMETERS)` starts a run"
_WORKER = "decorate a function with `@job.worker()`, and call its `run()`"
_FIND_RUN = "`job.run(KEY)` returns the handle of a run"
_GRAPH = "a job file defines tasks that depend on each other; see `troupe tasks define --help`"
_SCHEDULE = "a job file's `schedule` repeats a job; see `troupe tasks define --help`"
_WITH_LOCK = "`with client.lock(NAME, timeout=SECONDS) as held:` holds a lock during its block"
_TRY_LOCK = "pass `timeout=0` to try once, and catch `troupe.LockTimeout`"
_CONSUMER = "iterate in `with topic.consumer(GROUP) as records:`, or call `topic.read(OFFSET)`"
_WATCH = "iterate over `client.watch(PATH)`, or call `client.mirror(PATH, on_change=FUNCTION)`"
_RETRY = "raise `troupe.RetryLater(SECONDS)`; any other exception uses one of `max_attempts`"
_ONE_VALUE = "pass one value, such as a dict, which the worker reads with `task.json()`"
_DELAY = "pass `delay=SECONDS` or `at=DATETIME` to `job.start`"
_DEFINITION = "pass `timeout`, `max_attempts` and `backoff` to `job.define`"
_QUEUE_OR_JOB = f"`queue.put(DATA)` adds a message; to run a function, {_START}"
_EXPIRY = "znodes do not expire; `client.create(PATH, ephemeral=True)` ties one to the session"
_KEPT = "results last for the scheduler's option `keep_runs`"
_START_MANY = "`job.start_many(ITEMS)` starts a run for each item"
_RATE = ("in the function, call `client.sync.rate_limit(NAME).acquire()`, and raise "
         "`troupe.RetryLater(SECONDS)` if that returns False")
_AUTORETRY = ("every exception is retried up to the `max_attempts` of `job.define`; raise "
              "`troupe.PermanentError` to fail at once")
_OWN_JOB = "a job is its own queue; give other workers another job, with `client.job(NAME)`"

CONSTRUCTORS = {
    "Job": "call `client.job(NAME)`",
    "Run": f"`job.start()` returns one, and {_FIND_RUN}",
    "Worker": _WORKER,
    "Queue": "call `client.queue(NAME)` for messages, or `client.job(NAME)` for functions",
    "Topic": "call `client.topic(NAME)`",
    "Lock": _WITH_LOCK,
}

NAMES = {
    "module": {
        "Troupe TroupeClient Celery App app Redis StrictRedis KazooClient Connection "
        "ConnectionPool client from_url create_client open": _CONNECT,
        "AsyncClient asyncio aio connect_async": "`import troupe.aio`, and call its `connect`",
        "task shared_task job worker": f"`client.job(NAME).define()` makes a job; {_WORKER}",
        "enqueue submit send_task": _START,
        "AsyncResult Result": _FIND_RUN,
        "get_current_job current_task": "a worker's function gets its task as its argument",
        "chain chord signature": _GRAPH,
        "group enqueue_many": _START_MANY,
        "crontab schedule Scheduler": _SCHEDULE,
        "Retry Reject": _RETRY,
        "Ignore": "raise `troupe.PermanentError` to fail a task without a retry",
        "lock Semaphore Election": f"{_WITH_LOCK}, as do `client.semaphore` and `client.election`",
        "queue topic PubSub": "call `client.queue(NAME)` or `client.topic(NAME)`",
        "DataWatch ChildrenWatch TreeCache": _WATCH,
        "exceptions errors TroupeError KazooException RedisError":
            "the exceptions are in `troupe` itself, and derive from `troupe.Error`",
        "TimeoutError Timeout": "catch `troupe.RunTimeout` or `troupe.LockTimeout`",
        "ConnectionError ConnectionLoss":
            "catch `troupe.Unavailable`, and `troupe.OutcomeUnknown` after a write",
        "NoNodeError NodeExistsError BadVersionError NoAuthError SessionExpiredError":
            "omit `Error`, as in `troupe.NoNode`",
        "NoSuchJobError NotFound": "catch `troupe.NoNode`",
        "TaskFailed JobFailed": "catch `troupe.RunFailed`",
        "QueueFull Full QuotaExceeded": "catch `troupe.JobFull`, or test an error's `code`",
    },
    "aio": {
        "Error NoNode RunFailed RunTimeout LockTimeout JobFull KeyTaken RetryLater PermanentError":
            "the exceptions are in `troupe` itself",
    },
    "aio.Client": {
        "topic group config triggers sync":
            "only the blocking client has this helper; `client.recipe(NAME)` has its methods",
        "aclose": "await `client.close()`",
    },
    "Client": {
        "start connect": "a client connects by itself, at the latest for its first request",
        "stop disconnect quit shutdown": "call `client.close()`",
        "ping connected state add_listener":
            "the client reconnects by itself; `client.exists('/')` tests the connection",
        "tasks jobs scheduler define define_job":
            "call `client.job(NAME)`; `client.recipe('tasks')` has all methods of the scheduler",
        "task": f"`client.job(NAME).define()` makes a job; {_WORKER}",
        "send_task enqueue submit delay apply_async start_run start_job": _START,
        "enqueue_many start_many": f"call `client.job(NAME)`; {_START_MANY}",
        "AsyncResult fetch_job get_job run result": f"call `client.job(NAME)`; {_FIND_RUN}",
        "worker_main work serve Worker": _WORKER,
        "control inspect": "`run.cancel()` cancels a run; `troupe tasks workers` lists the workers",
        "add_periodic_task schedule cron": _SCHEDULE,
        "queues Queue LockingQueue lpush rpush lpop rpop blpop brpop llen":
            "`client.queue(NAME)` has `put`, `take` and `stats`",
        "topics publish subscribe pubsub xadd xread xreadgroup":
            "`client.topic(NAME)` has `publish`, `read` and `consumer`",
        "locks Lock ReadLock WriteLock acquire": _WITH_LOCK,
        "Semaphore": "use `with client.semaphore(NAME, PERMITS):`",
        "Election": "use `with client.election(NAME):`",
        "Counter counter incr incrby decr decrby": "call `client.sync.counter(NAME).add(DELTA)`",
        "Barrier DoubleBarrier barrier latch rate_limit":
            "`client.sync` has `barrier`, `double_barrier`, `latch` and `rate_limit`",
        "Party ShallowParty SetPartitioner groups": "call `client.group(NAME)`",
        "services": "call `client.service(NAME)`",
        "conf": "`client.config` has the configuration values; `troupe.connect` takes the settings",
        "DataWatch ChildrenWatch TreeCache": _WATCH,
        "get_children keys scan scan_iter ls list": "call `client.children(PATH)`",
        "ensure_path makedirs": "call `client.create(PATH, parents=True)`; it may raise NodeExists",
        "stat": "`client.exists(PATH)` returns the metadata",
        "get_acls set_acls": "call `client.get_acl` or `client.set_acl`",
        "setnx": "call `client.create(PATH, DATA)`, which raises `troupe.NodeExists`",
        "setex expire ttl": _EXPIRY,
        "hget hset hgetall mget mset": "store one znode for each field; see `client.transaction`",
        "pipeline multi": "call `client.transaction(OPERATION, ...)`",
        "add_auth auth": "pass `auth=(USER, PASSWORD)` or `token` to `troupe.connect`",
        "retry": "the client retries every call for the `timeout` of `troupe.connect`",
        "get_async set_async create_async delete_async exists_async get_children_async":
            "`import troupe.aio` for the asyncio client",
    },
    "Job": {
        "delay apply_async apply enqueue enqueue_call submit send put call trigger":
            "call `job.start(PARAMETERS)`",
        "enqueue_in enqueue_at": _DELAY,
        "schedule cron": f"{_DELAY}; {_SCHEDULE}",
        "enqueue_many submit_many add_bulk start_all start_runs map starmap chunks": _START_MANY,
        "s si signature": f"{_START_MANY}; {_GRAPH}",
        "task handler work consume register": _WORKER,
        "create configure": "call `job.define()`",
        "AsyncResult fetch fetch_job get get_run": _FIND_RUN,
        "id result return_value wait status get_status state cancel revoke is_finished is_failed":
            f"a job has many runs; `job.start()` returns the handle of one, and {_FIND_RUN}",
        "runs jobs list list_runs count": "call `client.recipe('tasks').list_runs(job=NAME)`",
        "pause resume delete": "use the command `troupe tasks`, or `client.recipe('tasks')`",
    },
    "Run": {
        "get join return_value latest_result value output":
            "call `run.json(timeout=SECONDS)`, or `run.result` for the bytes",
        "id task_id job_id get_id": "`run.key` identifies the run, for `job.run(KEY)`",
        "state get_status refresh info meta get_meta progress waiting":
            "`run.status()` returns the `state`, `waiting` and `progress`",
        "ready done successful failed is_finished is_failed is_queued is_started is_canceled":
            "`run.status().state` is 'active', 'succeeded', 'failed' or 'cancelled'",
        "revoke abort stop kill terminate": "call `run.cancel()`",
        "traceback exc_info exception error":
            "`run.result()` raises `troupe.RunFailed`, which has the `error`",
        "forget remove": "call `run.delete()`",
        "requeue retry rerun": "`troupe tasks rerun JOB RUN` repairs a failed run",
        "then add_done_callback": "call `run.wait()` in a thread, or use `troupe.aio`",
        "created started": "`run.is_new` says whether this start has created the run",
    },
    "Worker": {
        "delay apply_async apply enqueue submit send s si": f"this is the worker; {_START}",
        "enqueue_many start_many map starmap chunks": f"this is the worker; {_START_MANY}",
        "start work serve run_forever":
            f"`worker.run()` executes tasks until `worker.stop()`, and {_START}",
        "close shutdown request_stop": "call `worker.stop()`",
        "retry": _RETRY,
        "AsyncResult": _FIND_RUN,
    },
    "Task": {
        "args kwargs data input params body":
            "`task.json()` decodes the run's parameters, and `task.parameters()` has their bytes",
        "id request": "see `task.key`, `task.run` and `task.attempt`",
        "retries retries_left": "`task.attempt` counts the attempts",
        "retry": _RETRY,
        "update_state meta save_meta heartbeat": "call `task.progress(VALUE)`",
        "is_aborted is_cancelled": "test `if task.cancelled:`",
    },
    "Queue": {
        "enqueue enqueue_call enqueue_in enqueue_at delay submit": _QUEUE_OR_JOB,
        "push lpush rpush send publish add append put_nowait": "call `queue.put(DATA)`",
        "put_all enqueue_many":
            f"`queue.put_many(ITEMS)` adds messages; to run a function, {_START_MANY}",
        "get get_nowait pop lpop rpop blpop brpop dequeue receive":
            "call `queue.take(wait=SECONDS)`, and then `message.ack()`",
        "ack task_done release": "call `message.ack()` or `message.nack()`",
        "qsize size count length llen is_empty": "`queue.stats().ready` counts the messages",
        "empty clear": "`queue.stats()` counts the messages, and `queue.purge()` deletes them",
        "subscribe listen work worker": "call `queue.consume(HANDLER)`",
        "jobs get_jobs job_ids messages": "call `queue.peek()`",
        "fetch_job": f"call `client.job(NAME)`; {_FIND_RUN}",
        "failed_job_registry dead_letters": "call `queue.peek(dead=True)` or `queue.redrive()`",
    },
    "Message": {
        "body payload value decode": "`message.data` has the bytes; `message.json()` decodes them",
        "reject requeue retry release": "call `message.nack(delay=SECONDS)`",
        "delete done": "call `message.ack()`",
    },
    "Topic": {
        "subscribe psubscribe listen get_message consume poll xread xreadgroup take": _CONSUMER,
        "unsubscribe": "leave the `with` block of `topic.consumer`",
        "put send produce append add xadd": "call `topic.publish(DATA)`",
        "xlen size count": "`topic.stats().messages` counts the messages",
        "xtrim trim": "call `topic.configure(max_messages=COUNT)`",
        "ack xack commit": "a consumer commits a message when your loop asks for the next one",
    },
    "aio.Lock": {"acquire release": f"use `async with client.lock(NAME) as held:`; {_TRY_LOCK}"},
    "Lock": {
        "acquire release run cancel": f"{_WITH_LOCK}; {_TRY_LOCK}",
        "locked is_acquired owned contenders":
            "`held.lost` tells the holder of a loss, and `troupe lock NAME` lists the holders",
        "extend reacquire": "a lock lasts as long as its session, which the client keeps alive",
        "token lost guard wait_lost": "`with client.lock(NAME) as held:` gives it to `held`",
    },
    "HeldLock": {
        "acquire release": "the end of the `with` block releases the lock",
        "locked is_acquired owned": "test `held.lost`",
        "extend reacquire": "a lock lasts as long as its session, which the client keeps alive",
    },
}

_WORKER_ARGUMENTS = {
    POSITIONAL: "the decorator needs parentheses, and takes only keywords, such as `slots=4`",
    "concurrency threads workers max_workers": "pass `slots`",
    "pool": "pass `processes=True` to `job.worker` for child processes",
    "bind": "the function always gets its task as its argument",
    "timeout time_limit soft_time_limit max_retries max_attempts retry retry_backoff": _DEFINITION,
    "autoretry_for dont_autoretry_for": _AUTORETRY,
    "rate_limit": _RATE,
    "queue queues job name": "call `client.job(NAME).worker()`, or `client.worker(jobs=[NAME])`",
}

_CLIENT_ARGUMENTS = {
    f"{POSITIONAL} host hosts port url broker backend address server":
        "pass the members' HTTP addresses as one argument, such as 'db-1:2180,db-2:2180'",
    "username user password auth_data": "pass `auth=(USER, PASSWORD)`, or `token`",
    "ssl use_ssl ca ssl_ca_certs certfile keyfile": "pass an https:// address, and `tls_ca`",
    "socket_timeout socket_connect_timeout": "pass `timeout`",
    "decode_responses": "data is always bytes",
}

ARGUMENTS = {
    "connect": _CLIENT_ARGUMENTS,
    "Client": _CLIENT_ARGUMENTS,
    "Client.get": {f"{POSITIONAL} watch": _WATCH},
    "Client.exists": {f"{POSITIONAL} watch": _WATCH},
    "Client.create": {"makepath": "pass `parents=True`", "sequence": "pass `sequential=True`",
                      "value": "pass `data`"},
    "Client.set": {"ex px": _EXPIRY, "nx": "call `client.create`", "value": "pass `data`"},
    "Client.delete": {"recursive": "delete the children first, or run `troupe deleteall PATH`"},
    "Client.lock": {
        "blocking": _TRY_LOCK,
        "blocking_timeout": "pass `timeout`, which limits the wait and not the time of holding",
        f"{POSITIONAL} identifier": "`data` names the holder, and `timeout` limits the wait",
    },
    "Client.worker": _WORKER_ARGUMENTS,
    "Job.worker": _WORKER_ARGUMENTS,
    "Job.start": {
        f"{POSITIONAL} args kwargs": _ONE_VALUE,
        "countdown eta run_at start_at": _DELAY,
        "task_id job_id id idempotency_key": "pass `key`",
        "timeout job_timeout time_limit soft_time_limit retry max_retries max_attempts":
            f"{_DEFINITION}, and the timeout of a wait to `run.result`",
        "expires ttl": "pass `total_timeout` to `job.define`",
        "at_front": "pass `priority=9`",
        "result_ttl failure_ttl ignore_result": _KEPT,
        "depends_on link link_error on_success on_failure": _GRAPH,
        "queue routing_key": _OWN_JOB,
        "rate_limit": _RATE,
    },
    "Job.start_many": {
        POSITIONAL: "pass one iterable, which has the parameters of each run",
        "keys ids job_ids": "pass `key`, a function that returns an item's key",
        "priorities": "pass `priority`, a function that returns an item's priority",
        "tenants": "pass `tenant`, a function that returns an item's tenant",
        "batch_size chunk_size chunksize": "the library divides the items among its calls",
    },
    "Job.define": {
        POSITIONAL: f"it takes only keywords; {_WORKER}",
        "retries max_retries retry": "pass `max_attempts`, which counts the first attempt too",
        "time_limit soft_time_limit job_timeout": "pass `timeout`",
        "retry_backoff default_retry_delay": "pass `backoff`",
        "retry_backoff_max": "pass `max_backoff`",
        "concurrency": "pass `slots` to `job.worker`, or `max_active` for all workers together",
        "schedule cron": _SCHEDULE,
        "tasks depends_on command": _GRAPH,
        "autoretry_for dont_autoretry_for": _AUTORETRY,
        "rate_limit": _RATE,
        "queue routing_key": _OWN_JOB,
    },
    "Run.result": {"propagate": "`run.wait()` returns the state, and raises no RunFailed"},
    "Run.wait": {POSITIONAL: "pass `timeout=SECONDS`"},
    "Queue.put": {"countdown": "pass `delay`", "expires": "pass `ttl`"},
    "Queue.take": {f"{POSITIONAL} timeout block": "pass `wait=SECONDS`, or `wait=None` for ever"},
}
