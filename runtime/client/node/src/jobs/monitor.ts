import { randomUUID } from "node:crypto";
import { type AwaitRunsParams, type EndedRun, Tasks } from "../api/tasks_gen.ts";
import { type Connection, via } from "../core/connection.ts";
import { IDLE_WAIT_MS } from "../core/request.ts";
import { Change, jitter, Linked, type Signals, sleep, until } from "../core/time.ts";
import { hasCode, isInterruption, messageOf } from "../errors.ts";

const MAX_CHANGES = 1000; // The server's limit for each of `add` and `remove`.
const UNKNOWN_WAITER = new Error("the leader does not know the awaited runs");

interface Wait {
  id: string;
  job: string;
  run: string;
  waitingTask?: string;
  /** Calls with a higher serial were sent after the wait began. */
  began: number;
  /** The server may have had the run before, so the reply to an earlier call may be outdated. */
  isRepeated: boolean;
  end: PromiseWithResolvers<EndedRun | undefined>;
}

/**
 * Waits on one scheduler for the runs of all handles of a client. One call waits for an end, and a
 * second one adds runs meanwhile. Without a wait it has no call, so the process can exit.
 */
export class RunMonitor {
  /** The last error, while no member answers. */
  outage?: string;
  readonly #connection: Connection;
  readonly #tasks: Tasks;
  readonly #name = randomUUID();
  readonly #wanted = new Map<string, Set<Wait>>(); // No entry is empty.
  readonly #toAdd = new Set<Wait>(); // Each of them is in #wanted.
  readonly #toRemove = new Map<string, { job: string; run: string }>(); // None is in #wanted.
  readonly #change = new Change();
  #serial = 0;
  #isServing = false;
  #isKnown = false; // The leader's copy of the runs differs only by #toAdd and #toRemove.

  constructor(connection: Connection, component: string | undefined) {
    this.#connection = connection;
    // The session's keepalives reveal a silent member to a waiting call.
    this.#tasks = new Tasks(via(connection.shared, { isIdempotent: true }), component);
  }

  /** Returns `undefined` if the server refuses the wait, for example because of a limit. */
  async wait(
    job: string,
    run: string,
    waitingTask: string | undefined,
    signals: Signals,
  ): Promise<EndedRun | undefined> {
    const id = `${run} ${job}`,
      isRepeated = this.#toRemove.delete(id) || this.#wanted.has(id);
    const wait: Wait = {
      id,
      job,
      run,
      waitingTask,
      isRepeated,
      began: this.#serial,
      end: Promise.withResolvers(),
    };
    this.#wanted.getOrInsert(id, new Set()).add(wait);
    this.#toAdd.add(wait);
    if (this.#isServing) this.#change.notify();
    else void this.#serve();
    try {
      return await until(wait.end.promise, signals);
    } finally {
      this.#remove(wait);
    }
  }

  #remove(wait: Wait): void {
    const waits = this.#wanted.get(wait.id);
    this.#toAdd.delete(wait);
    if (!waits?.delete(wait) || waits.size > 0) return;
    this.#wanted.delete(wait.id);
    this.#toRemove.set(wait.id, { job: wait.job, run: wait.run });
    if (this.#wanted.size === 0) this.#change.notify();
  }

  #waits(): Wait[] {
    return this.#wanted
      .values()
      .flatMap((waits) => waits)
      .toArray();
  }

  async #serve(): Promise<void> {
    this.#isServing = true;
    await Promise.resolve(); // The waits of one `Promise.all` share the first call.
    while (this.#wanted.size > 0) {
      try {
        if (!this.#isKnown) {
          await this.#connection.retry("the wait for runs", [], () => this.#reset());
        }
        await this.#follow();
      } catch (error) {
        this.#isKnown = false;
        if (isInterruption(error)) {
          await sleep(jitter(250));
        } else if (error !== UNKNOWN_WAITER) {
          for (const wait of this.#waits()) {
            this.#remove(wait);
            if (hasCode(error, "max_outage_exceeded", "closed")) wait.end.reject(error);
            else wait.end.resolve(undefined);
          }
        }
      }
    }
    this.#isServing = false;
  }

  async #reset(): Promise<void> {
    if (this.#wanted.size === 0) throw UNKNOWN_WAITER; // All waits have ended during an outage.
    for (const wait of this.#waits()) this.#toAdd.add(wait);
    this.#toRemove.clear();
    await this.#send({ reset: true });
    this.#isKnown = true;
  }

  /** Makes calls until one fails, or no wait is left. */
  async #follow(): Promise<void> {
    using calls = new Linked([]);
    const busy = new Set<"waiting" | "adding">(),
      failures: unknown[] = [];
    const start = (kind: "waiting" | "adding", params: Partial<AwaitRunsParams>) => {
      busy.add(kind);
      void this.#send(params, calls.signal)
        .catch((error: unknown) => failures.push(error))
        .then(() => {
          busy.delete(kind);
          this.#change.notify();
        });
    };
    while (this.#wanted.size > 0 && failures.length === 0) {
      if (!busy.has("waiting")) {
        // Only this call removes runs. It does not wait while further removals are due.
        const remove = this.#toRemove.entries().take(MAX_CHANGES).toArray();
        for (const [id] of remove) this.#toRemove.delete(id);
        const limit = Math.min(IDLE_WAIT_MS, this.#connection.transport.timeoutMs);
        start("waiting", {
          remove: remove.map(([, run]) => run),
          wait_ms: this.#toRemove.size > 0 ? 0 : limit,
        });
      }
      if (this.#toAdd.size > 0 && !busy.has("adding")) start("adding", {});
      await this.#change.wait();
      await new Promise(setImmediate); // Callers begin their next waits meanwhile.
    }
    calls.abort();
    if (failures.length > 0) throw failures[0];
    if (busy.size > 0) this.#isKnown = false;
  }

  async #send(params: Partial<AwaitRunsParams>, signal?: AbortSignal): Promise<void> {
    const serial = ++this.#serial,
      added = this.#toAdd.values().take(MAX_CHANGES).toArray();
    for (const wait of added) this.#toAdd.delete(wait);
    const add = added.map(({ job, run, waitingTask }) => ({ job, run, waiting_task: waitingTask }));
    const reply = await this.#tasks
      .awaitRuns({ ...params, add, waiter: this.#name, serial: BigInt(serial) }, { signal })
      .catch((error: unknown) => {
        if (isInterruption(error)) this.outage = messageOf(error);
        throw error;
      });
    this.outage = undefined;
    if (reply.unknown_waiter) throw UNKNOWN_WAITER;
    for (const ended of reply.ended) {
      const { job, run } = ended,
        id = `${run} ${job}`;
      for (const wait of this.#wanted.get(id) ?? []) {
        // A reply may describe a run as it was before a wait began, such as before its repair.
        if (wait.began < serial || (!wait.isRepeated && ended.summary)) {
          this.#remove(wait);
          wait.end.resolve(ended);
        } else {
          this.#toAdd.add(wait);
        }
      }
      if (!this.#wanted.has(id)) this.#toRemove.set(id, { job, run });
    }
  }
}
