import type { Call, Caller } from "./api/call.ts";
import { type Bytes, parse } from "./api/codec.ts";
import { Locks } from "./api/locks_gen.ts";
import { type AclEntry, type Operation, type Result, Server } from "./api/server_gen.ts";
import type { Stat } from "./api/server_gen.ts";
import { Tasks } from "./api/tasks_gen.ts";
import { Connection, via } from "./core/connection.ts";
import type { ConnectOptions } from "./core/options.ts";
import type { Answer } from "./core/request.ts";
import type { Session } from "./core/session.ts";
import { WrongAddress } from "./core/wrong_address.ts";
import { hasCode, isInterruption, problemFrom, TroupeError } from "./errors.ts";
import type { HandleOptions, SignalOptions } from "./format.ts";
import { Job } from "./jobs/job.ts";
import { RunMonitor } from "./jobs/monitor.ts";
import { Claims, type Lock, type LockOptions } from "./lock.ts";
import { Queue } from "./queue/queue.ts";
import { type Instance, Registration } from "./service.ts";
import { Topic } from "./topic.ts";
import { Watch, type WatchOptions, znodeTarget } from "./watch.ts";
import type { TaskHandler } from "./worker/task.ts";
import { Worker, type WorkerSettings } from "./worker/worker.ts";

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

export interface VersionOptions extends SignalOptions {
  /** The write fails with `bad_version` unless the znode has this version. */
  version?: number;
}

/** Opens a session. Even with `waitForServer`, a wrong port or a refused login is an error. */
export async function connect(options: ConnectOptions = {}): Promise<Troupe> {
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
  session({ signal }: SignalOptions = {}): Promise<Session> {
    return this.#connection.shared.get([signal]);
  }

  /** Sends a generated call in the current session. */
  invoke(call: Call): Promise<Buffer> {
    return via(this.#connection.shared).invoke(call);
  }

  /** Returns the handle of a job. It sends no request. */
  job<Data = unknown, Result = unknown>(
    name: string,
    { format = "json", component }: HandleOptions = {},
  ): Job<Data, Result> {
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
    return new Worker(this.#connection, settings, handler as TaskHandler);
  }

  queue<Data = unknown>(name: string, options: HandleOptions = {}): Queue<Data> {
    return new Queue(this.#connection, name, options);
  }

  topic<Data = unknown>(name: string, options: HandleOptions = {}): Topic<Data> {
    return new Topic(this.#connection, name, options);
  }

  /**
   * Waits for a lock, also through outages. A relative name is below the lock recipe's mount. Locks
   * are not re-entrant.
   */
  lock(name: string, options: LockOptions = {}): Promise<Lock> {
    return this.#claims.acquire(name, options);
  }

  /** Returns the data of an election's leader, if it has one. */
  async leader(name: string, options: SignalOptions = {}): Promise<Buffer | undefined> {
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
  register(
    service: string,
    instance: Instance,
    options: SignalOptions & { component?: string } = {},
  ): Promise<Registration> {
    return Registration.open(
      this.#connection,
      options.component,
      { ...instance, service },
      options.signal,
    );
  }

  /** Resolves when the watch is set. Iterate over the result with `for await`. */
  watch(path: string, options: WatchOptions = {}): Promise<Watch> {
    return Watch.open(this.#connection, path, options);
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
    const { parents, ephemeral, sequential, acl } = options;
    const [result] = await this.txn(
      [{ op: "create", path, data, parents, ephemeral, sequential, acl }],
      options,
    );
    return result.path ?? path;
  }

  async set(path: string, data: Bytes, options: VersionOptions = {}): Promise<void> {
    await this.txn([{ op: "set", path, data, version: options.version }], options);
  }

  /** Deletes a znode that has no children. */
  async delete(path: string, options: VersionOptions = {}): Promise<void> {
    await this.txn([{ op: "delete", path, version: options.version }], options);
  }

  /** Applies all operations or none, and returns one result for each. */
  async txn(operations: Operation[], options: SignalOptions = {}): Promise<Result[]> {
    return (await new Server(this).txn({ operations }, options)).results ?? [];
  }

  async #read(path: string, query: string, { signal }: SignalOptions): Promise<Answer> {
    return await this.#connection.send({
      method: "GET",
      target: znodeTarget("/v1/tree", path) + query,
      signals: [signal],
    });
  }
}
