import { hash } from "node:crypto";
import type { ControlParamsAction, DescribeRunResult, Outcome } from "../api/tasks_gen.ts";
import type { ReadResultsParams, RunFacts, RunFactsState, Tasks } from "../api/tasks_gen.ts";
import { checkOptions, type Kinds, SIGNAL } from "../core/checks.ts";
import { callingTask, type Connection, POLL_MS } from "../core/connection.ts";
import { type Duration, Linked, optionalMs, sleep } from "../core/time.ts";
import { fieldsOf, hasCode, isInterruption, messageOf, TroupeError } from "../errors.ts";
import { decodeValue, type Format, type SignalOptions } from "../format.ts";
import type { RunMonitor } from "./monitor.ts";

const MAX_LEAD_MS = 1000; // A wait asks why its run has not ended so long before its timeout.
const MAX_TIMER_MS = 2 ** 31 - 1;

/** The state that the runs of one job's handle share. */
export interface JobContext {
  name: string;
  format: Format;
  component?: string;
  connection: Connection;
  tasks: Tasks;
  monitor: RunMonitor;
}

/** Neither of these stops the run. */
export interface WaitOptions extends SignalOptions {
  /** The wait then fails with `timed_out`, and says why the run has not ended. */
  timeout?: Duration;
}

export const WAIT_OPTIONS: Kinds<WaitOptions> = { timeout: "any", ...SIGNAL };

export interface ResultOptions extends WaitOptions {
  /** By default, the only final task. */
  task?: string;
}

const RESULT_OPTIONS: Kinds<ResultOptions> = { task: "a string", ...WAIT_OPTIONS };

export interface RunStatus {
  state: RunFactsState;
  /** Why an active run executes no task. */
  waiting: string;
  /** The last argument of `Task.progress` in an executing task. */
  progress: string;
}

/** The error with the code `run_failed`. */
export class RunFailed extends TroupeError {
  override name = "RunFailed";
  readonly task: string;
  /** The error of the task's last attempt. */
  readonly error: string;

  /** @internal */
  constructor(outcome: Outcome) {
    super(outcome.code, outcome.message);
    this.task = outcome.task;
    this.error = outcome.error;
  }
}

/** Returns the result of an outcome, or throws its error. */
export function valueOf(outcome: Outcome, format: Format, run: string): unknown {
  if (outcome.code === "run_failed") throw new RunFailed(outcome);
  if (outcome.code !== "ok") throw new TroupeError(outcome.code, outcome.message);
  try {
    return decodeValue(outcome.result, format);
  } catch (cause) {
    throw new TroupeError(
      "no_result",
      `the result of task ${outcome.task} of run ${run} is not ` +
        `JSON (${messageOf(cause)}); give the job's handle the format "text" or "bytes"`,
      { cause },
    );
  }
}

export function checkPriority(priority: number | undefined): void {
  if (priority === undefined || (Number.isInteger(priority) && priority >= 0 && priority <= 9))
    return;
  throw new TroupeError(
    "bad_request",
    `the priority ${priority} is invalid; pass 0 (lowest) to 9 (highest)`,
  );
}

/** The handle of a run. */
export class Run<Result = unknown> {
  readonly job: string;
  /** `Job.run` makes the handle again from it. */
  readonly key: string;
  /** The run's name for workers and for the generated calls. */
  readonly name: string;
  /** The start that returned this handle has created the run. */
  isNew = false;
  readonly #job: JobContext;

  /** @internal */
  constructor(job: JobContext, key: string) {
    this.job = job.name;
    this.key = key;
    this.name = /^[\w-]{1,64}$/.test(key) ? `k-${key}` : `h-${hash("sha256", key).slice(0, 32)}`;
    this.#job = job;
  }

  toString(): string {
    return `run ${this.name} of job ${this.#job.name}`;
  }

  /** Reads the current state, and does not wait for the run's end. */
  async status(options: SignalOptions = {}): Promise<RunStatus> {
    checkOptions("status", options, SIGNAL);
    const { summary, waiting, progress } = await this.#describe(options.signal);
    return { state: summary.state, waiting, progress: progress.toString() };
  }

  /** Waits for the run's end, also through outages. */
  async wait(options: WaitOptions = {}): Promise<RunFactsState> {
    checkOptions("wait", options, WAIT_OPTIONS);
    return await this.limited(options, async (signal) => (await this.awaitEnd(signal)).state);
  }

  /** Waits for the end. Throws `run_failed` or `run_cancelled`, unless `task` has succeeded. */
  async result(options: ResultOptions = {}): Promise<Result> {
    checkOptions("result", options, RESULT_OPTIONS);
    return await this.limited(options, async (signal) => {
      const { task } = options,
        { outcome } = await this.awaitEnd(signal);
      return outcome && outcome.code !== "active" && task === undefined
        ? (valueOf(outcome, this.#job.format, this.name) as Result)
        : (await readResults<Result>(this.#job, [this], { task }, signal))[0];
    });
  }

  /** Like `result`, but returns one result for each item of a fanned-out task, in order. */
  async results(options: ResultOptions = {}): Promise<Result[]> {
    checkOptions("results", options, RESULT_OPTIONS);
    return await this.limited(options, async (signal) => {
      await this.awaitEnd(signal);
      return await readResults<Result>(
        this.#job,
        [this],
        { task: options.task, items: true },
        signal,
      );
    });
  }

  /** Cancels the run, unless it has ended. `wait` returns once its tasks have stopped. */
  async cancel(options: SignalOptions = {}): Promise<void> {
    try {
      await this.#control("cancel_run", options);
    } catch (error) {
      if (!hasCode(error, "no_node")) throw error;
      await this.#describe(options.signal); // The run is missing, or in the history.
    }
  }

  /** Gives an active run a priority from 0 to 9, highest first. */
  async setPriority(priority: number, options: SignalOptions = {}): Promise<void> {
    checkPriority(priority);
    await this.#control("set_priority", options, priority);
  }

  /** Deletes the run with its results, and stops its tasks. Its key can then start a run. */
  async delete(options: SignalOptions = {}): Promise<void> {
    await this.#control("delete_run", options);
  }

  /** @internal */
  async awaitEnd(signal: AbortSignal): Promise<{ state: RunFactsState; outcome?: Outcome }> {
    const { connection, monitor, name } = this.#job,
      task = callingTask();
    for (;;) {
      const ended = await monitor.wait(name, this.name, task?.includes(".") ? task : undefined, [
        signal,
      ]);
      // Only describe_run says why a run is missing or unreadable.
      const { state } =
        ended?.summary ??
        (
          await connection.retry(`the wait for ${String(this)}`, [signal], () =>
            this.#describe(signal),
          )
        ).summary;
      if (state !== "active") return { state, outcome: ended?.outcome };
      await sleep(ended ? POLL_MS / 4 : POLL_MS, [signal]);
      signal.throwIfAborted();
    }
  }

  /** @internal Applies the options of a wait to `action`. */
  async limited<T>(options: WaitOptions, action: (signal: AbortSignal) => Promise<T>): Promise<T> {
    using waiting = new Linked([options.signal, this.#job.connection.closed]);
    const limit = optionalMs(options.timeout, "timeout") ?? Infinity;
    let reason = "no member has answered in time";
    const timers =
      limit > MAX_TIMER_MS
        ? []
        : [
            setTimeout(
              () => {
                this.status({ signal: waiting.signal }).then(
                  ({ waiting }) => {
                    reason = waiting;
                  },
                  (error: unknown) => {
                    if (!isInterruption(error)) reason = messageOf(error);
                  },
                );
              },
              limit - Math.min(limit / 2, MAX_LEAD_MS),
            ),
            setTimeout(() => {
              const { outage } = this.#job.monitor;
              if (outage) reason = `no member answers: ${outage}`;
              waiting.abort(
                new TroupeError(
                  "timed_out",
                  `the wait for ${String(this)} has timed out, ` +
                    `which does not stop the run${reason && ` (${reason})`}; ` +
                    "wait again, or cancel it",
                ),
              );
            }, limit),
          ];
    try {
      return await action(waiting.signal);
    } catch (error) {
      waiting.signal.throwIfAborted();
      throw error;
    } finally {
      timers.forEach(clearTimeout);
    }
  }

  #control(action: ControlParamsAction, options: SignalOptions, priority?: number) {
    checkOptions(action, options, SIGNAL);
    return this.#job.tasks.control(
      { action, job: this.#job.name, run: this.name, priority },
      options,
    );
  }

  async #describe(signal?: AbortSignal): Promise<DescribeRunResult & { summary: RunFacts }> {
    try {
      const found = await this.#job.tasks.describeRun(
        { job: this.#job.name, run: this.name },
        { signal },
      );
      if (found.summary) return { ...found, summary: found.summary };
      throw new TroupeError("no_node", found.text.trim()); // The reason for the dropped run.
    } catch (error) {
      if (!hasCode(error, "no_node")) throw error;
      const hint = this.key.startsWith("k-")
        ? `; if ${this.key} is the run's name, pass its key without \`k-\``
        : "";
      throw new TroupeError(
        "no_node",
        `${String(this)} was deleted, has expired, was lost in a ` +
          `restore or was never started (${messageOf(error)})${hint}`,
        fieldsOf(error),
      );
    }
  }
}

/** Reads the pages of up to 1,000 runs, and waits for each run that is still active. */
export async function readResults<Result>(
  job: JobContext,
  runs: readonly Run<Result>[],
  params: Pick<ReadResultsParams, "task" | "items">,
  signal: AbortSignal,
): Promise<Result[]> {
  const results: Result[] = [],
    names = runs.map((run) => run.name);
  for (let total = Infinity; results.length < total;) {
    const page = await job.connection.retry(
      `the read of results of job ${job.name}`,
      [signal],
      () =>
        job.tasks.readResults(
          { ...params, job: job.name, runs: names, offset: results.length },
          { signal },
        ),
    );
    total = page.total;
    for (const outcome of page.outcomes) {
      const run = runs[params.items ? 0 : results.length];
      if (outcome.code === "active") {
        await run.awaitEnd(signal);
        if (params.items) [results.length, total] = [0, Infinity]; // A repair may change items.
        break;
      }
      results.push(valueOf(outcome, job.format, run.name) as Result);
    }
  }
  return results;
}
