import { statSync } from "node:fs";
import { checkHandler, type Kinds, SIGNAL } from "../core/checks.ts";
import type { Connection } from "../core/connection.ts";
import { CLOSE_TIMEOUT_MS } from "../core/session.ts";
import { Linked, now, onAbort, positiveInteger, since, sleep } from "../core/time.ts";
import { hasCode, isInterruption, messageOf, TroupeError } from "../errors.ts";
import { HANDLE_OPTIONS, type HandleOptions } from "../format.ts";
import { Inbox } from "./inbox.ts";
import type { TaskHandler } from "./task.ts";

const MAX_LOAD = 1e9;
const LOAD_INTERVAL_MS = 1000;
const STOP_WAIT_MS = 5000; // For cancelled handlers to confirm their stop.

export interface WorkerOptions {
  /** How many handlers run at once; by default 1. */
  slots?: number;
  labels?: readonly string[];
  /** The amounts that the worker's tasks share. */
  resources?: Readonly<Record<string, number>>;
  /** The load apart from the scheduler's tasks. A function is called once a second. */
  load?: number | (() => number | PromiseLike<number>);
  /** The directory with one file for each secret. */
  secretsDir?: string;
  /** Begins the worker's name; by default the host, or else the user. */
  namePrefix?: string;
  /** Drains the worker, as `stop` does. */
  signal?: AbortSignal;
}

export const WORKER_OPTIONS: Kinds<WorkerOptions> = {
  slots: "a number",
  labels: "an array",
  resources: "an object",
  load: "any",
  secretsDir: "a string",
  namePrefix: "a string",
  ...SIGNAL,
};

export interface WorkerSettings extends WorkerOptions, HandleOptions {
  /** The jobs to take. A name may end in `*`. */
  jobs: readonly string[];
}

export const WORKER_SETTINGS: Kinds<WorkerSettings> = {
  jobs: "an array",
  ...WORKER_OPTIONS,
  ...HANDLE_OPTIONS,
};

/** Executes tasks, also across outages. After a lost session, it keeps them for `worker_grace`. */
export class Worker implements AsyncDisposable {
  /** Resolves after a drain. Rejects after an error that no wait cures, which is also logged. */
  readonly done: Promise<void>;
  readonly #connection: Connection;
  readonly #inbox: Inbox;
  #stoppedAt = Infinity;

  /** @internal */
  constructor(connection: Connection, settings: WorkerSettings, handler: TaskHandler) {
    const { slots = 1, jobs = [], secretsDir, load = 0 }: Partial<WorkerSettings> = settings;
    positiveInteger(slots, "slots");
    checkHandler("worker(options, handler)", handler);
    if (jobs.length === 0) throw new TypeError('a worker must name its jobs, or ["*"] for all');
    if (secretsDir && !statSync(secretsDir, { throwIfNoEntry: false })?.isDirectory()) {
      throw new TypeError(`secretsDir ${secretsDir} is not a directory`);
    }
    if (typeof load !== "function" && !(load >= 0 && load <= MAX_LOAD)) {
      throw new RangeError(`a worker's load must be a function or from 0 to 10^9, not ${load}`);
    }
    this.#connection = connection;
    this.#inbox = new Inbox(connection, { ...settings, slots }, handler);
    this.done = this.#run(settings);
    this.done.catch((error: unknown) => {
      if (!hasCode(error, "closed")) connection.log(`the worker has ended: ${messageOf(error)}`);
    });
  }

  /** Takes no further task, finishes and reports the assigned ones, and returns `done`. */
  stop(): Promise<void> {
    if (!this.#inbox.isStopping) {
      [this.#inbox.isStopping, this.#stoppedAt] = [true, now()];
      this.#inbox.wake();
    }
    return this.done;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #run({ load = 0, signal: stopSignal }: WorkerSettings): Promise<void> {
    const inbox = this.#inbox,
      connection = this.#connection;
    using ending = new Linked([connection.closed]);
    const { signal } = ending,
      forget = onAbort([stopSignal], () => void this.stop());
    if (stopSignal?.aborted) void this.stop();
    void this.#tick(ending);
    try {
      if (typeof load === "number") inbox.load = Math.round(load);
      else await this.#followLoad(load, signal);
      while (!inbox.isDrained) {
        // The name is taken only while the server removes the lost session's znodes.
        await connection.retry(
          "the worker",
          [signal],
          async () => {
            if (!inbox.isDrained) await inbox.poll(signal);
          },
          (error) => isInterruption(error) || hasCode(error, "node_exists"),
        );
      }
      const start = now();
      while (inbox.unended.size > 0 && inbox.membership.live && since(start) < STOP_WAIT_MS) {
        await sleep(10);
      }
    } catch (error) {
      connection.closed.throwIfAborted();
      if (!signal.aborted) throw error;
      if (inbox.hasWork) throw signal.reason;
    } finally {
      forget();
      ending.abort();
      await inbox.close();
    }
  }

  /** The worker's one timer. It also ends a drain that an outage holds up. */
  async #tick(ending: AbortController): Promise<void> {
    const inbox = this.#inbox;
    while (await sleep(inbox.tickMs, [ending.signal])) {
      inbox.tick();
      if (!inbox.isStopping || inbox.isExecuting) continue;
      const limit = inbox.hasWork ? this.#connection.sessionTimeoutMs : CLOSE_TIMEOUT_MS;
      if (since(Math.max(inbox.progressAt, this.#stoppedAt)) >= limit) {
        ending.abort(
          new TroupeError(
            "outcome_unknown",
            "the worker has stopped in an outage, so its last tasks may run again",
          ),
        );
      }
    }
  }

  /** Waits briefly for the first value, so that a busy worker does not register as idle. */
  async #followLoad(read: () => number | PromiseLike<number>, signal: AbortSignal): Promise<void> {
    const inbox = this.#inbox,
      wasRead = new AbortController();
    const follow = async () => {
      let isFailing = false;
      do {
        try {
          const value = Math.round(Math.min(Math.max(await read(), 0), MAX_LOAD));
          if (Number.isNaN(value)) throw new TypeError("it has returned no number");
          if (value !== inbox.load) inbox.wake();
          [inbox.load, isFailing] = [value, false];
        } catch (error) {
          if (!isFailing) {
            inbox.log(
              `the worker's load stays ${inbox.load} until its load function returns a ` +
                `number: ${messageOf(error)}`,
            );
          }
          isFailing = true;
        }
        wasRead.abort();
      } while (await sleep(LOAD_INTERVAL_MS, [signal]));
    };
    void follow();
    await sleep(LOAD_INTERVAL_MS, [signal, wasRead.signal]);
  }
}
