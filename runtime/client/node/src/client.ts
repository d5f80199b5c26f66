import type { Call, Caller } from "./api/call.ts";
import { type Bytes, parse } from "./api/codec.ts";
import { Locks } from "./api/locks_gen.ts";
import { type AclEntry, type Operation, type Result, Server } from "./api/server_gen.ts";
import type { Stat } from "./api/server_gen.ts";
import { Tasks } from "./api/tasks_gen.ts";
import { checkOptions, type Kinds, SIGNAL } from "./core/checks.ts";
import { Connection, via } from "./core/connection.ts";
import { CONNECT_OPTIONS, type ConnectOptions } from "./core/options.ts";
import type { Answer } from "./core/request.ts";
import type { Session } from "./core/session.ts";
import { WrongAddress } from "./core/wrong_address.ts";
import { hasCode, isInterruption, problemFrom, TroupeError } from "./errors.ts";
import { HANDLE_OPTIONS, type HandleOptions, type SignalOptions } from "./format.ts";
import { Job } from "./jobs/job.ts";
import { RunMonitor } from "./jobs/monitor.ts";
import { Claims, type Lock, LOCK_OPTIONS, type LockOptions } from "./lock.ts";
import { Queue } from "./queue/queue.ts";
import { type Instance, INSTANCE_FIELDS, Registration } from "./service.ts";
import { Topic } from "./topic.ts";
import { Watch, WATCH_OPTIONS, type WatchOptions, znodeTarget } from "./watch.ts";
import type { TaskHandler } from "./worker/task.ts";
import { Worker, WORKER_SETTINGS, type WorkerSettings } from "./worker/worker.ts";

/** The result of a read. */
export interface Znode {
  data: Buffer;
  version: number;
  /** The state of the tree that the read saw. A watch can start after it. */
  zxid: bigint;
}

export interface CreateOptions extends SignalOptions {
  parents?: boolean;
  ephemeral?: boolean;
  sequential?: boolean;
  /** By default, the znode is open to all. */
  acl?: AclEntry[];
}

const CREATE_OPTIONS: Kinds<CreateOptions> = {
  parents: "true or false",
  ephemeral: "true or false",
  sequential: "true or false",
  acl: "an array",
  ...SIGNAL,
};

export interface VersionOptions extends SignalOptions {
  /** The write fails with `bad_version` unless the znode has this version. */
  version?: number;
}

const VERSION_OPTIONS: Kinds<VersionOptions> = { version: "a number", ...SIGNAL };

/** Opens a session. Even with `waitForServer`, a wrong port or a refused login is an error. */
export async function connect(options: ConnectOptions = {}): Promise<Troupe> {
  checkOptions("connect", options, CONNECT_OPTIONS);
  const connection = new Connection(options),
    signals = [options.signal];
  const isOutage = (error: unknown) => isInterruption(error) && !(error instanceof WrongAddress);
  try {
    const { timeoutMs } = await connection.retry(
      "the client",
      signals,
      () => connection.shared.get(signals),
      (error) => !!options.waitForServer && isOutage(error),
    );
    // Later sessions accept any timeout, so that a server's new limit ends no program.
    if (options.sessionTimeout && timeoutMs < connection.sessionTimeoutMs) {
      throw new TroupeError(
        "bad_request",
        `sessionTimeout is ${connection.sessionTimeoutMs} ms, ` +
          `but the server allows at most ${timeoutMs} ms; lower it, or raise the server's ` +
          "sessions.timeout.max",
      );
    }
    return new Troupe(connection);
  } catch (error) {
    await connection.close();
    options.signal?.throwIfAborted();
    if (!hasCode(error, "unavailable") || !isOutage(error)) throw error;
    throw new TroupeError(
      "unavailable",
      `${(error as Error).message}; to wait for a server, set waitForServer`,
      { cause: error },
    );
  }
}

/**
 * A connection to an ensemble. It uses one member until that fails, and repeats an interrupted
 * write with an idempotency key, so the write takes effect once. Make one for the process.
 */
export class Troupe implements Caller, AsyncDisposable {
  readonly #connection: Connection;
  readonly #claims: Claims;
  readonly #monitors = new Map<string | undefined, RunMonitor>();

  /** @internal */
  constructor(connection: Connection) {
    this.#connection = connection;
    this.#claims = new Claims(connection);
  }

  /**
   * Ends all sessions with their locks and ephemeral znodes, fails all calls, and aborts the
   * signals of all handlers. It waits for no handler, and at most three seconds for the server.
   */
  close(): Promise<void> {
    return this.#connection.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Returns the session of the client's calls. If the last one is lost, it opens a new one. */
  async session(options: SignalOptions = {}): Promise<Session> {
    checkOptions("session", options, SIGNAL);
    return await this.#connection.shared.get([options.signal]);
  }

  /** Sends a generated call in the current session. */
  invoke(call: Call): Promise<Buffer> {
    return via(this.#connection.shared).invoke(call);
  }

  /** Returns the handle of a job. It sends no request. */
  job<Data = unknown, Result = unknown>(
    name: string,
    options: HandleOptions = {},
  ): Job<Data, Result> {
    checkOptions("job", options, HANDLE_OPTIONS);
    const { format = "json", component } = options;
    const connection = this.#connection,
      tasks = new Tasks(this, component);
    const monitor = this.#monitors.getOrInsertComputed(
      component,
      () => new RunMonitor(connection, component),
    );
    return new Job({ name: name.toWellFormed(), format, component, connection, tasks, monitor });
  }

  /** Starts a worker for the tasks of several jobs. */
  worker<Data = unknown>(settings: WorkerSettings, handler: TaskHandler<Data>): Worker {
    checkOptions("worker", settings, WORKER_SETTINGS);
    return new Worker(this.#connection, settings, handler as TaskHandler);
  }

  queue<Data = unknown>(name: string, options: HandleOptions = {}): Queue<Data> {
    checkOptions("queue", options, HANDLE_OPTIONS);
    return new Queue(this.#connection, name, options);
  }

  topic<Data = unknown>(name: string, options: HandleOptions = {}): Topic<Data> {
    checkOptions("topic", options, HANDLE_OPTIONS);
    return new Topic(this.#connection, name, options);
  }

  /**
   * Waits for a lock, also through outages. A relative name is below the lock recipe's mount. Locks
   * are not re-entrant.
   */
  async lock(name: string, options: LockOptions = {}): Promise<Lock> {
    checkOptions("lock", options, LOCK_OPTIONS);
    return await this.#claims.acquire(name, options);
  }

  /** Returns the data of an election's leader, if it has one. */
  async leader(name: string, options: SignalOptions = {}): Promise<Buffer | undefined> {
    checkOptions("leader", options, SIGNAL);
    const { component, path } = await this.#claims.find(name, [options.signal]);
    try {
      const { claims } = await new Locks(this, component).claims({ path }, options);
      return claims.find((claim) => claim.holds && !claim.ghost)?.data;
    } catch (error) {
      if (hasCode(error, "no_node")) return undefined;
      throw error;
    }
  }

  /** Adds or replaces an instance of a service, and keeps it registered. */
  async register(
    service: string,
    instance: Instance,
    options: SignalOptions & { component?: string } = {},
  ): Promise<Registration> {
    checkOptions("an instance", instance, INSTANCE_FIELDS);
    checkOptions("register", options, { component: "a string", ...SIGNAL });
    return await Registration.open(
      this.#connection,
      options.component,
      { ...instance, service },
      options.signal,
    );
  }

  /** Resolves when the watch is set. Iterate over the result with `for await`. */
  async watch(path: string, options: WatchOptions = {}): Promise<Watch> {
    checkOptions("watch", options, WATCH_OPTIONS);
    return await Watch.open(this.#connection, path, options);
  }

  /** Reads a znode's data. All reads are linearizable. */
  async get(path: string, options: SignalOptions = {}): Promise<Znode> {
    const { body, headers, zxid } = await this.#read(path, "", options);
    const version = /\d+/.exec(headers.etag ?? "");
    if (!version || zxid === undefined) throw problemFrom("", 200);
    return { data: body, version: Number(version[0]), zxid };
  }

  async stat(path: string, options: SignalOptions = {}): Promise<Required<Stat>> {
    return parse((await this.#read(path, "?stat", options)).body) as Required<Stat>;
  }

  /** Lists the names of a znode's children in order. Each page of 1,000 is a separate read. */
  async children(path: string, options: SignalOptions = {}): Promise<string[]> {
    const names: string[] = [];
    let after: string | undefined = "";
    do {
      const { body } = await this.#read(
        path,
        `?children&after=${encodeURIComponent(after)}`,
        options,
      );
      const page = parse(body) as { children: string[]; next?: string };
      names.push(...page.children);
      after = page.next;
    } while (after);
    return names;
  }

  /** Creates a znode, and returns its path. */
  async create(path: string, data: Bytes = "", options: CreateOptions = {}): Promise<string> {
    checkOptions("create", options, CREATE_OPTIONS);
    const { signal, ...fields } = options;
    const [result] = await this.txn([{ op: "create", path, data, ...fields }], { signal });
    return result.path ?? path;
  }

  async set(path: string, data: Bytes, options: VersionOptions = {}): Promise<void> {
    checkOptions("set", options, VERSION_OPTIONS);
    const { version, signal } = options;
    await this.txn([{ op: "set", path, data, version }], { signal });
  }

  /** Deletes a znode that has no children. */
  async delete(path: string, options: VersionOptions = {}): Promise<void> {
    checkOptions("delete", options, VERSION_OPTIONS);
    const { version, signal } = options;
    await this.txn([{ op: "delete", path, version }], { signal });
  }

  /** Applies all operations or none, and returns one result for each. */
  async txn(operations: Operation[], options: SignalOptions = {}): Promise<Result[]> {
    checkOptions("txn", options, SIGNAL);
    return (await new Server(this).txn({ operations }, options)).results ?? [];
  }

  async #read(path: string, query: string, options: SignalOptions): Promise<Answer> {
    checkOptions("a read", options, SIGNAL);
    return await this.#connection.send({
      method: "GET",
      target: znodeTarget("/v1/tree", path) + query,
      signals: [options.signal],
    });
  }
}
