import type { Assignment, NextTask, TaskDetails } from "../api/tasks_gen.ts";
import { type Connection, POLL_MS } from "../core/connection.ts";
import type { Session } from "../core/session.ts";
import { CHECK_MS, now, since, sleep } from "../core/time.ts";
import type { Format } from "../format.ts";
import { Attempt, keyOf } from "./attempt.ts";
import { Membership, type Offer } from "./membership.ts";
import { type Receiver, Reports } from "./reports.ts";
import type { TaskHandler } from "./task.ts";
import type { WorkerSettings } from "./worker.ts";

const HUNG_AFTER_MS = 3000; // A handler that returns this soon after its cancellation is not hung.
// While all slots are taken, a poll can only bring a cancellation, so a short task needs no poll.
const FULL_PAUSE_MS = 50;

/**
 * The attempts that the scheduler has given a worker, and their slots. Each attempt starts once,
 * although the replies to polls and reports arrive in any order. A task's path scans no collection.
 */
export class Inbox implements Receiver {
  readonly membership: Membership;
  readonly reports: Reports;
  readonly handler: TaskHandler;
  readonly format: Format;
  readonly secretsDir?: string;
  /** The executing attempt of each task. The next one waits for it. */
  readonly turns = new Map<string, Attempt>();
  /** The attempts that still owe a report, also those that have left the inbox. */
  readonly unended = new Set<Attempt>();
  load = 0;
  isStopping = false;
  /** When a call has last succeeded, or a handler has last returned. */
  progressAt = now();
  /** How often `tick` must run. */
  tickMs = CHECK_MS;
  readonly #connection: Connection;
  readonly #slots: number;
  readonly #attempts = new Map<string, Attempt>(); // As the scheduler lists them.
  readonly #byName = new Map<string, Attempt>(); // The newest of them for each task.
  readonly #addedSincePoll = new Set<string>(); // The names of tasks.
  readonly #waiting = new Set<Attempt>();
  readonly #inSlots = new Set<Attempt>();
  // The attempts that occupy a slot after they have left the inbox, and whether they are hung.
  readonly #lingering = new Map<Attempt, boolean>();
  // The keys that have left the inbox since the call began. Its reply may still list them.
  readonly #leftSincePoll = new Set<string>();
  readonly #leftSinceReports = new Set<string>();
  #cursor?: { text: string; registration: number };
  #waking = new AbortController();
  #room?: AbortController; // Ends the pause of a full worker.
  #isDraining = false; // As in the last offer.
  #isFinal = false; // The inbox was read after the scheduler had learnt of the drain.
  #isOfferReduced = false;

  constructor(connection: Connection, settings: WorkerSettings, handler: TaskHandler) {
    this.membership = new Membership(connection, settings);
    this.reports = new Reports(this.membership, this);
    this.handler = handler;
    this.format = settings.format ?? "json";
    this.secretsDir = settings.secretsDir;
    this.#connection = connection;
    this.#slots = settings.slots ?? 1;
  }

  log(message: string): void {
    this.#connection.log(message);
  }

  /** Ends the poll's wait, because the worker's record is outdated. */
  wake(): void {
    this.#waking.abort();
  }

  get hasWork(): boolean {
    return this.#attempts.values().some((attempt) => attempt.hasWork);
  }

  get isExecuting(): boolean {
    return this.#attempts.values().some((attempt) => attempt.stage === "running");
  }

  get isDrained(): boolean {
    if (!this.isStopping) return false;
    if (!this.membership.live) return !this.hasWork;
    return this.#isFinal && this.#attempts.values().every((attempt) => attempt.isEnded);
  }

  /** Waits for a change of the assignments, and starts or cancels attempts to match. */
  async poll(signal: AbortSignal): Promise<void> {
    const { membership } = this,
      endWait = (this.#waking = new AbortController()).signal;
    const session = await membership.renew(() => this.#offer(), signal);
    this.#returnSurplus();
    const cursor =
      this.#cursor?.registration === membership.registrations ? this.#cursor.text : undefined;
    const known = cursor ? undefined : new Map(this.#attempts),
      isDraining = this.#isDraining;
    const isIdle =
      this.#attempts.size + this.#lingering.size === 0 && !this.#isOfferReduced && !isDraining;
    this.#cursor = undefined;
    this.#leftSincePoll.clear();
    this.#addedSincePoll.clear();
    const reply = await membership.callIn(
      session,
      (tasks) =>
        tasks.poll(
          {
            worker: membership.name,
            cursor,
            known: known
              ?.values()
              .map((each) => each.assignment.name)
              .toArray(),
            wait_ms: isDraining === this.#isFinal && !endWait.aborted ? POLL_MS : 0,
          },
          { signal },
        ),
      { endWait, isIdle },
    );
    this.progressAt = now();

    // The reply to a poll with a cursor has only the changes. A full poll settles any doubt.
    let hasNew = false,
      hasUndelivered = false,
      isInDoubt = false;
    for (const name of cursor ? reply.removed : []) {
      const attempt = this.#byName.get(name);
      if (this.#addedSincePoll.has(name)) isInDoubt = true;
      else if (attempt) this.#withdraw(attempt);
    }
    for (const assignment of reply.assignments) {
      const key = keyOf(assignment);
      if (!(known ? known.delete(key) : this.#attempts.has(key))) {
        hasNew = true;
        // The next poll delivers a brief one, because its `known` lacks the name.
        if (assignment.brief) hasUndelivered = true;
        else if (!this.#leftSincePoll.has(key)) this.#add(assignment, assignment.details);
      }
      if (assignment.cancelled) this.#attempts.get(key)?.cancel(true);
    }
    for (const attempt of known?.values() ?? []) this.#withdraw(attempt);
    if (
      reply.cursor &&
      !isInDoubt &&
      !hasUndelivered &&
      this.#byName.size === this.#attempts.size
    ) {
      this.#cursor = { text: reply.cursor, registration: membership.registrations };
    }
    this.#isFinal = isDraining && !hasUndelivered;
    this.#fillSlots();
    if (hasNew && !isDraining && this.#attempts.size >= this.#slots) {
      await sleep(FULL_PAUSE_MS, [signal, endWait, (this.#room = new AbortController()).signal]);
      this.#room = undefined;
    }
  }

  beginReports(): boolean {
    this.#leftSinceReports.clear();
    return !this.isStopping && this.#attempts.size <= this.#slots && this.#lingering.size === 0;
  }

  endReports(ended: Attempt[], next: NextTask[], session: Session): void {
    this.progressAt = now();
    for (const attempt of ended) this.#withdraw(attempt);
    for (const { assignment, details, started } of next) {
      if (assignment && !this.#leftSinceReports.has(keyOf(assignment))) {
        this.#add(assignment, details, started ? session : undefined);
      }
    }
    this.#isFinal &&= next.length === 0;
    this.#fillSlots();
    if (this.#attempts.size < this.#slots) this.#room?.abort();
  }

  releaseSlot(attempt: Attempt): void {
    this.progressAt = now();
    this.#inSlots.delete(attempt);
    if (this.#lingering.get(attempt)) {
      this.log(
        `the handler of task ${attempt.assignment.name} has returned ` +
          `${secondsSinceCancellation(attempt)} s after its cancellation, ` +
          "so its slot is free again",
      );
      this.wake();
    }
    this.#lingering.delete(attempt);
    this.#fillSlots();
  }

  noteEnd(attempt: Attempt): void {
    const { name } = attempt.assignment;
    // Only now, because a late outcome counts only until the retry starts.
    if (this.turns.get(name) === attempt) this.turns.delete(name);
    this.#waiting.delete(attempt);
    this.unended.delete(attempt);
    if (this.#isOfferReduced || (this.isStopping && this.unended.size === 0)) this.wake();
  }

  /** Does everything that depends on time. */
  tick(): void {
    const time = now(),
      session = this.membership.live;
    for (const attempt of this.#inSlots) attempt.tick(time, session);
    for (const [attempt, isHung] of this.#lingering) {
      if (isHung || attempt.stage !== "running") continue;
      if (time - (attempt.cancelledAt ?? time) < HUNG_AFTER_MS) continue;
      this.#lingering.set(attempt, true);
      this.log(
        `the handler of task ${attempt.assignment.name} has not returned ` +
          `${secondsSinceCancellation(attempt)} s after its cancellation, and still occupies a ` +
          "slot; pass task.signal to its calls, or restart the worker",
      );
      this.wake();
    }
    if (this.#leftSinceReports.size > 0 && this.unended.size === 0) this.#leftSinceReports.clear();
  }

  async close(): Promise<void> {
    const closing = this.membership.close(); // First, so that no cancelled attempt is reported.
    for (const attempt of this.unended) attempt.cancel(true);
    await closing;
  }

  #hung(): string[] {
    return [...this.#lingering]
      .filter(([, isHung]) => isHung)
      .map(([each]) => each.assignment.name);
  }

  #offer(): Offer {
    const hung = this.#hung();
    // Overdue outcomes come first, or the scheduler might assign their tasks again.
    const slots =
      (this.membership.live && !this.#isOfferReduced) ||
      !this.unended.values().some((each) => each.isOverdue)
        ? this.#slots - hung.length
        : 0;
    [this.#isOfferReduced, this.#isDraining] = [slots < this.#slots, this.isStopping];
    return { slots, hung, load: this.load, isDraining: this.isStopping };
  }

  /** Returns the newest tasks for which the hung handlers leave no slot. */
  #returnSurplus(): void {
    if (this.#hung().length === 0) return;
    const room = this.#slots - this.#inSlots.size;
    for (const attempt of [...this.#waiting].slice(room)) {
      if (!attempt.reportedIn) attempt.cancel(false, true);
    }
  }

  #add(assignment: Assignment, details?: TaskDetails, startedIn?: Session): void {
    if (this.#attempts.has(keyOf(assignment))) return;
    const attempt = new Attempt(this, assignment, details, startedIn);
    this.#attempts.set(attempt.key, attempt);
    this.#byName.set(assignment.name, attempt);
    this.#addedSincePoll.add(assignment.name);
    this.unended.add(attempt);
    this.#waiting.add(attempt);
    this.tickMs = Math.min(this.tickMs, assignment.heartbeat_timeout_ms / 12 || Infinity);
    if (assignment.cancelled) attempt.cancel(true);
  }

  #withdraw(attempt: Attempt): void {
    if (!this.#attempts.delete(attempt.key)) return;
    const { name } = attempt.assignment;
    if (this.#byName.get(name) === attempt) this.#byName.delete(name);
    this.#leftSincePoll.add(attempt.key);
    this.#leftSinceReports.add(attempt.key);
    attempt.cancel(false);
    if (this.#inSlots.has(attempt)) this.#lingering.set(attempt, false);
  }

  #fillSlots(): void {
    for (const attempt of this.#waiting) {
      if (this.#inSlots.size === this.#slots) return;
      this.#waiting.delete(attempt);
      if (attempt.stage !== "waiting") continue;
      this.#inSlots.add(attempt);
      attempt.run();
    }
  }
}

function secondsSinceCancellation(attempt: Attempt): number {
  return Math.round(since(attempt.cancelledAt ?? now()) / 1000);
}
