import type { Assignment, TaskDetails } from "../api/tasks_gen.ts";
import { handlerTask } from "../core/connection.ts";
import type { Session } from "../core/session.ts";
import { isTurnOver, nextTurn, now, since, sleep } from "../core/time.ts";
import { findCause, hasCode, messageOf, Permanent, RetryLater, TroupeError } from "../errors.ts";
import { encodeValue } from "../format.ts";
import type { Inbox } from "./inbox.ts";
import { classified, type Outcome, Output } from "./output.ts";
import { Mask, readSecret } from "./secrets.ts";
import { Task } from "./task.ts";

const SEND_INTERVAL_MS = 1000; // For the progress and the log.
const MAX_TURN_WAIT_MS = 30_000;
const TURN_CHECK_MS = 100;
const NO_SLOT_NOTE = "the worker has returned the task, because hung handlers occupy its slots";

export function keyOf({ name, attempt, fence }: Assignment): string {
  return `${name} ${attempt} ${fence}`;
}

/** One attempt of a task on its worker, from its assignment to its final report. */
export class Attempt {
  readonly worker: Inbox;
  readonly assignment: Assignment;
  readonly key: string;
  readonly output = new Output();
  details?: TaskDetails;
  detailsError?: unknown;
  /** The stage only advances. The attempt has a slot while it is starting or running. */
  stage: "waiting" | "starting" | "running" | "over" = "waiting";
  /** The handler runs, or its outcome is unreported. */
  hasWork = false;
  /** The attempt owes no further report. */
  isEnded = false;
  /** When the scheduler asked for a stop or took the task away, or the worker ended. */
  cancelledAt?: number;
  /** The session of the last report `running`. */
  reportedIn?: Session;
  #isRevoked = false; // The scheduler has asked for a stop, so no outcome counts.
  #isGraceOver = false; // Another worker may have the task by now.
  #controller?: AbortController; // Set once the handler has asked for its signal.
  #lostAt?: number; // Since when the worker has had no session.
  #heartbeatAt = 0;
  #isInHeartbeat = false;
  #logAt = 0;
  #logSending?: Promise<void>;

  /** With `startedIn`, the scheduler has recorded the start in that session. */
  constructor(worker: Inbox, assignment: Assignment, details?: TaskDetails, startedIn?: Session) {
    this.worker = worker;
    this.assignment = assignment;
    this.key = keyOf(assignment);
    this.details = details;
    this.reportedIn = startedIn;
  }

  /** The loss of a session has delayed the report of the handler's outcome. */
  get isOverdue(): boolean {
    return this.hasWork && this.stage === "over" && this.reportedIn?.signal.aborted === true;
  }

  signal(): AbortSignal {
    this.#controller ??= new AbortController();
    this.#abortIfDue();
    return this.#controller.signal;
  }

  /** Unless it is revoked, a handler that never uses its signal keeps its outcome. */
  cancel(isRevoked: boolean, lacksSlot = false): void {
    this.#isRevoked ||= isRevoked;
    this.cancelledAt ??= now();
    this.#abortIfDue();
    if (this.stage !== "waiting") return;
    this.stage = "over"; // The scheduler waits for the report, so that must not wait for a slot.
    void this.#end(() => this.#report({ state: "cancelled", note: lacksSlot ? NO_SLOT_NOTE : "" }));
  }

  /** Runs the attempt in a slot, which it keeps until its handler returns. */
  run(): void {
    this.stage = "starting";
    void this.#end(async () => {
      let outcome: Outcome | undefined;
      try {
        if (await this.#begin()) outcome = await this.#execute();
      } finally {
        this.stage = "over";
        this.worker.releaseSlot(this);
      }
      this.output.write("", true);
      while (this.#logSending ?? this.output.hasLog) await this.#sendLog();
      if (outcome) await this.#reportOutcome(outcome);
      else if (this.#isGraceOver) await this.#reportRestart();
      else await this.#report({ state: "cancelled" });
    });
  }

  /** The worker's timer calls it. The first heartbeat in a new session reclaims the task. */
  tick(time: number, session: Session | undefined): void {
    if (this.stage !== "running") return;
    if (this.output.hasLog && time - this.#logAt >= SEND_INTERVAL_MS) void this.#sendLog();
    if (!session) {
      this.#isGraceOver ||= time - (this.#lostAt ??= time) >= (this.details?.worker_grace_ms ?? 0);
      this.#abortIfDue();
      return;
    }
    const interval = Math.min(
      this.assignment.heartbeat_timeout_ms / 3 || Infinity,
      this.output.progress === undefined ? Infinity : SEND_INTERVAL_MS,
    );
    if (
      !this.#isInHeartbeat &&
      (session !== this.reportedIn || time - this.#heartbeatAt >= interval)
    ) {
      void this.#sendHeartbeat(time);
    }
  }

  #abortIfDue(): void {
    if (this.stage === "over" || (this.cancelledAt === undefined && !this.#isGraceOver)) return;
    this.#controller?.abort(
      new TroupeError(
        "cancelled",
        `task ${this.assignment.name} ` +
          (this.#isRevoked ? "was cancelled" : "may belong to another worker now"),
      ),
    );
  }

  async #end(action: () => Promise<unknown>): Promise<void> {
    try {
      await action();
    } catch (error) {
      if (!hasCode(error, "closed")) {
        this.worker.log(`cannot report task ${this.assignment.name}: ${messageOf(error)}`);
      }
    }
    [this.hasWork, this.isEnded] = [false, true];
    this.worker.noteEnd(this);
  }

  #describe(): Promise<TaskDetails> {
    const { job, run, task } = this.assignment;
    return this.worker.membership.call((tasks) =>
      tasks.describeTask({ job, run, task, without_result: true }),
    );
  }

  /** Returns whether the handler may run. */
  async #begin(): Promise<boolean> {
    const { name } = this.assignment,
      { turns } = this.worker;
    try {
      this.details ??= await this.#describe();
    } catch (error) {
      this.detailsError = error;
      this.worker.log(
        `task ${name} will be cancelled if the session is lost, because its ` +
          `worker_grace cannot be read: ${messageOf(error)}`,
      );
    }
    for (const start = now(); turns.has(name) && this.cancelledAt === undefined;) {
      if (since(start) >= MAX_TURN_WAIT_MS) {
        this.worker.log(
          `task ${name} starts beside its earlier attempt, which has not stopped ` +
            `in ${MAX_TURN_WAIT_MS / 1000} s; make the handler obey its signal`,
        );
        break;
      }
      await sleep(TURN_CHECK_MS);
    }
    if (this.cancelledAt !== undefined) return false;
    turns.set(name, this);
    if (this.reportedIn?.signal.aborted ?? true) await this.#report({ state: "running" });
    return true;
  }

  /** Returns `undefined` if the handler was cancelled, because it may then have returned early. */
  async #execute(): Promise<Outcome | undefined> {
    const { name, secrets: names } = this.assignment,
      { worker, output } = this;
    const secrets: Record<string, string> = {};
    try {
      if (this.details?.command) {
        // A leader of release 0.8.0 assigns such a task by its labels.
        return this.#failure(
          classified(
            "no-shell",
            new Error("the task has a command, which only `troupe worker --shell` runs"),
          ),
        );
      }
      for (const secret of names) secrets[secret] = await readSecret(worker.secretsDir, secret);
    } catch (error) {
      return this.#failure(classified("missing_secret", error as Error));
    }
    if (names.length > 0) output.mask = new Mask(Object.values(secrets));
    while (isTurnOver()) await nextTurn();
    if (this.cancelledAt !== undefined) return undefined;

    const task = new Task(this, secrets);
    [this.stage, this.hasWork] = ["running", true];
    this.#heartbeatAt = this.#logAt = now();
    let value: unknown,
      hasFailed = false;
    try {
      value = await handlerTask.run(name, worker.handler, task);
    } catch (error) {
      [value, hasFailed] = [error, true];
    }
    this.stage = "over";
    this.hasWork = !this.#isRevoked && !this.#controller?.signal.aborted;
    if (!this.hasWork) return undefined;
    if (hasFailed) return this.#failure(value);
    try {
      return output.success(encodeValue(value, worker.format), task.items, this.details);
    } catch (error) {
      // A retry would repeat the handler's effects.
      return this.#failure(
        error instanceof Permanent
          ? error
          : classified(
              "InvalidResult",
              new Permanent(`the result cannot be encoded: ${messageOf(error)}`),
            ),
      );
    }
  }

  #failure(error: unknown): Outcome {
    const outcome = this.output.failure(error, this.details),
      { name, run } = this.assignment;
    const key = this.details?.key && run.startsWith("h-") ? ` (key "${this.details.key}")` : "";
    if (!findCause(error, RetryLater)) {
      this.worker.log(`task ${name}${key} failed: ${String(outcome.output)}`);
    }
    return outcome;
  }

  /** Returns false if the report became obsolete. */
  async #report(report: Outcome, isObsolete?: () => boolean): Promise<boolean> {
    const answer = await this.worker.reports.send(this, report, isObsolete);
    if (!answer) return false;
    if (report.state === "running") this.reportedIn = answer.session;
    if (answer.reply === "cancel" || answer.reply === "stale")
      this.cancel(answer.reply === "cancel");
    return true;
  }

  async #reportOutcome(outcome: Outcome): Promise<void> {
    try {
      await this.#report(outcome);
    } catch (error) {
      if (!hasCode(error, "limit_exceeded")) throw error;
      await this.#report(
        this.#failure(classified("result-too-large", new Permanent(messageOf(error)))),
      );
    }
  }

  /** A lost task needs no report: the scheduler retries it, and counts no failure. */
  async #reportRestart(): Promise<void> {
    this.worker.log(
      `task ${this.assignment.name} was cancelled, because the worker had no ` +
        "session for its worker_grace",
    );
    if (!["running", "cancelling"].includes((await this.#describe()).state)) return;
    await this.#report({
      state: "failed",
      error_class: "worker-restarted",
      output: "the worker lost its session during this attempt",
    });
  }

  async #sendHeartbeat(time: number): Promise<void> {
    const { progress } = this.output;
    const isObsolete = () =>
      this.stage === "over" || (this.#isGraceOver && this.#controller !== undefined);
    [this.#isInHeartbeat, this.#heartbeatAt] = [true, time];
    try {
      if (!(await this.#report({ state: "running", output: progress }, isObsolete))) return;
    } catch (error) {
      if (hasCode(error, "closed")) return;
      this.worker.log(`the heartbeats of task ${this.assignment.name} end: ${messageOf(error)}`);
      return;
    }
    if (this.output.progress === progress) this.output.progress = undefined;
    // A reclaimed task goes on, unless its handler has seen the end of the grace.
    this.#isGraceOver &&= this.#controller !== undefined;
    [this.#isInHeartbeat, this.#lostAt] = [false, undefined];
  }

  #sendLog(): Promise<void> {
    if (this.#logSending) return this.#logSending;
    const { name, attempt, fence } = this.assignment,
      { membership } = this.worker;
    const chunks = [{ name, attempt, fence, ...this.output.takeLog() }];
    this.#logAt = now();
    return (this.#logSending = membership
      .call((tasks) => tasks.appendLogs({ worker: membership.name, chunks }))
      .catch((error: unknown) => {
        if (hasCode(error, "closed")) return;
        this.worker.log(`output of task ${name} is not stored: ${messageOf(error)}`);
      })
      .finally(() => {
        this.#logSending = undefined;
      }));
  }
}
