import type { NextTask, ReportResultReplies } from "../api/tasks_gen.ts";
import type { Session } from "../core/session.ts";
import { hasCode } from "../errors.ts";
import type { Attempt } from "./attempt.ts";
import type { Membership } from "./membership.ts";
import type { Outcome } from "./output.ts";

const MAX_REPORTS = 256; // The server's limit for one call.
// A reply has room for little more than this many next tasks. The others would need a poll.
const MAX_OUTCOMES = 64;
const MAX_OUTPUT_BYTES = 128 << 10;

export interface Reply {
  reply: ReportResultReplies;
  session: Session;
}

interface Pending extends PromiseWithResolvers<Reply | undefined> {
  attempt: Attempt;
  report: Outcome;
  isObsolete?: () => boolean;
}

/** The worker's part in one call. */
export interface Receiver {
  /** Returns whether a slot that an outcome has freed would be the next task's at once. */
  beginReports(): boolean;
  /** Gets the attempts that the reports have ended, and the worker's next tasks. */
  endReports(ended: Attempt[], next: NextTask[], session: Session): void;
}

/** Sends a worker's reports, one call at a time. Those that arise meanwhile share the next call. */
export class Reports {
  readonly #membership: Membership;
  readonly #receiver: Receiver;
  readonly #queue: Pending[] = [];
  #isSending = false;

  constructor(membership: Membership, receiver: Receiver) {
    this.#membership = membership;
    this.#receiver = receiver;
  }

  /** Waits through outages. Returns `undefined` for a report that became obsolete. */
  send(attempt: Attempt, report: Outcome, isObsolete?: () => boolean): Promise<Reply | undefined> {
    const pending = { ...Promise.withResolvers<Reply | undefined>(), attempt, report, isObsolete };
    this.#queue.push(pending);
    if (!this.#isSending) void this.#sendAll();
    return pending.promise;
  }

  async #sendAll(): Promise<void> {
    this.#isSending = true;
    // The handlers that end in one turn of the event loop share a call.
    for (await new Promise(setImmediate); this.#queue.length > 0; await new Promise(setImmediate)) {
      let bytes = 0,
        outcomes = 0;
      const excess = this.#queue.findIndex(({ report }, index) => {
        bytes += report.items ? Infinity : (report.output?.length ?? 0);
        if (report.state !== "running") outcomes++;
        return (
          index === MAX_REPORTS ||
          outcomes > MAX_OUTCOMES ||
          (index > 0 && bytes > MAX_OUTPUT_BYTES)
        );
      });
      await this.#sendBatch(this.#queue.splice(0, excess < 0 ? Infinity : excess));
    }
    this.#isSending = false;
  }

  async #sendBatch(batch: Pending[]): Promise<void> {
    try {
      await this.#membership.call(async (tasks, session) => {
        const due = batch.filter((each) => !each.isObsolete?.());
        if (due.length === 0) return;
        const reports = due.map(
          ({
            attempt: {
              assignment: { name, attempt, fence },
            },
            report,
          }) => ({ name, attempt, fence, ...report }),
        );
        const outcomes = reports.filter(({ state }) => state === "succeeded" || state === "failed");
        const { replies, next } = await tasks.report({
          worker: this.#membership.name,
          reports,
          start_next: this.#receiver.beginReports() ? outcomes.length : 0,
        });
        due.forEach((each, index) => {
          each.resolve({ reply: replies[index], session });
        });
        const ended = due.filter(
          (each, index) => replies[index] === "accepted" && each.report.state !== "running",
        );
        this.#receiver.endReports(
          ended.map((each) => each.attempt),
          next,
          session,
        );
      });
      for (const each of batch) each.resolve(undefined);
    } catch (error) {
      // One report can make the server refuse a call.
      for (const each of batch) {
        if (batch.length === 1 || hasCode(error, "closed")) each.reject(error);
        else await this.#sendBatch([each]);
      }
    }
  }
}
