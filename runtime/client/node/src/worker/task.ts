import { format } from "node:util";
import type { Bytes } from "../api/codec.ts";
import { messageOf, Permanent } from "../errors.ts";
import { decodeValue } from "../format.ts";
import { valueOf } from "../jobs/run.ts";
import type { Attempt } from "./attempt.ts";
import { classified } from "./output.ts";

const MAX_PROGRESS_LENGTH = 1000; // The scheduler keeps no more.

/** Its value is the task's result. An error fails the attempt; see `Permanent` and `RetryLater`. */
export type TaskHandler<Data = unknown, Result = unknown> = (
  task: Task<Data>,
) => Result | PromiseLike<Result>;

/** One attempt of a task. */
export class Task<Data = unknown> {
  readonly job: string;
  readonly run: string;
  /** The task's name in its job. */
  readonly name: string;
  /** The attempt's number, from 1. */
  readonly attempt: number;
  /** The attempt's fencing token. */
  readonly fence: bigint;
  /** The task's `payload` in the job's definition. */
  readonly payload: Buffer;
  /** The input of a task that is part of a fan-out. */
  readonly item: Buffer;
  /** The run's fire time in the job's zone, in RFC 3339 form, and its date. */
  readonly fireTime: string;
  readonly date: string;
  /** Their values are masked in the log, the result and errors. */
  readonly secrets: Readonly<Record<string, string>>;
  /** The handler adds the items for the tasks that fan out over this one. */
  items: Bytes[] = [];
  readonly #attempt: Attempt;
  #data?: { value: Data };

  /** @internal */
  constructor(attempt: Attempt, secrets: Record<string, string>) {
    const { assignment } = attempt;
    ({ job: this.job, run: this.run, task: this.name, attempt: this.attempt } = assignment);
    ({ fence: this.fence, payload: this.payload, item: this.item } = assignment);
    ({ fire_time: this.fireTime, date: this.date } = assignment);
    this.secrets = secrets;
    this.#attempt = attempt;
  }

  /** The run's parameters. If they are invalid JSON, reading them fails the task permanently. */
  get data(): Data {
    const { details, detailsError, worker } = this.#attempt;
    if (!details) throw detailsError;
    try {
      return (this.#data ??= { value: decodeValue(details.parameters, worker.format) as Data })
        .value;
    } catch (cause) {
      throw classified(
        "InvalidParameters",
        new Permanent(
          `the parameters of run ${this.run} of ` +
            `job ${this.job} are not JSON: ${messageOf(cause)}`,
        ),
      );
    }
  }

  /**
   * Aborts when the task is cancelled, times out or is taken away, or the client is closed. A drain
   * does not abort it. The outcome of a handler that it has interrupted does not count.
   */
  get signal(): AbortSignal {
    return this.#attempt.signal();
  }

  /** The key that the run was started with, if any. */
  get key(): string {
    return this.#attempt.details?.key || (this.run.startsWith("k-") ? this.run.slice(2) : "");
  }

  get tenant(): string {
    return this.#attempt.details?.tenant ?? "";
  }

  /** The job's variables, overridden by the task's. */
  get env(): Record<string, string> {
    return Object.fromEntries(this.#attempt.assignment.env.map((each) => [each.name, each.value]));
  }

  /** Adds a line to the task's log, formatted as by `console.log`. */
  log(...values: unknown[]): void {
    this.write(`${format(...values)}\n`);
  }

  /** Appends to the task's log, and never waits for the network. */
  write(data: Bytes): void {
    this.#attempt.output.write(data);
  }

  /** Sets a short text for `Run.status`. The worker sends the newest one about once a second. */
  progress(text: string): void {
    const { output } = this.#attempt;
    output.progress = output.masked(text).slice(0, MAX_PROGRESS_LENGTH).toWellFormed();
  }

  /** Reads the result of another task of this run. It is empty unless that task has succeeded. */
  async resultOf<Result = unknown>(task: string): Promise<Result> {
    return (await this.#read(task, false))[0] as Result;
  }

  /** Like `resultOf`, but returns one result for each item of a fanned-out task, in order. */
  async resultsOf<Result = unknown>(task: string): Promise<Result[]> {
    return (await this.#read(task, true)) as Result[];
  }

  async #read(task: string, items: boolean): Promise<unknown[]> {
    const { worker } = this.#attempt,
      { job, run } = this,
      results: unknown[] = [];
    for (let total = Infinity; results.length < total;) {
      const page = await worker.membership.call((tasks) =>
        tasks.readResults({
          job,
          runs: [run],
          task,
          items,
          upstream: true,
          offset: results.length,
        }),
      );
      results.push(...page.outcomes.map((outcome) => valueOf(outcome, worker.format, run)));
      total = page.total;
    }
    return results;
  }
}
