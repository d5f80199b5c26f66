import type { FailureActionInput, JobInput } from "../api/tasks_gen.ts";
import { checkOptions, type Kinds, SIGNAL } from "../core/checks.ts";
import { type Duration, optionalMs } from "../core/time.ts";
import { TroupeError } from "../errors.ts";
import type { SignalOptions } from "../format.ts";
import type { TaskHandler } from "../worker/task.ts";
import { Worker, WORKER_OPTIONS, type WorkerOptions } from "../worker/worker.ts";
import { type JobContext, readResults, Run, WAIT_OPTIONS, type WaitOptions } from "./run.ts";
import { RUN_OPTIONS, type RunInput, type RunOptions, Start } from "./starts.ts";

const MAX_READ_RUNS = 1000; // The server's limit for one call.

/** All libraries make the same definition, so programs in several languages can share a job. */
export interface JobOptions extends SignalOptions {
  /** Limits one attempt; by default unlimited. */
  timeout?: Duration;
  /** Limits all attempts with their waits; by default unlimited. */
  totalTimeout?: Duration;
  /** By default 3. */
  maxAttempts?: number;
  /** Bounds the pause before the first retry; by default 1 s. */
  backoff?: Duration;
  /** Limits the doubling of that bound; by default a minute, or `backoff`. */
  maxBackoff?: Duration;
  /** The runs that can be active at once; by default 3,000. */
  maxActive?: number;
  /** The runs that can wait beyond `maxActive`; by default 100,000. */
  backlog?: number;
  /** The runs that each tenant can have active; by default unlimited. */
  tenantLimit?: number;
  /** The task counts against the limit that `troupe tasks pool` sets. */
  pool?: string;
  /** A key starts no second run for 30 days. */
  uniqueKeys?: boolean;
  /** Where a failed run is announced. Set at most one field. */
  onFailure?: FailureActionInput;
  /** Sets any other key of the job, or of its only task. */
  customize?: (job: JobInput) => void;
}

const JOB_OPTIONS: Kinds<JobOptions> = {
  timeout: "any",
  totalTimeout: "any",
  maxAttempts: "a number",
  backoff: "any",
  maxBackoff: "any",
  maxActive: "a number",
  backlog: "a number",
  tenantLimit: "a number",
  pool: "a string",
  uniqueKeys: "true or false",
  onFailure: "an object",
  customize: "a function",
  ...SIGNAL,
};

function definitionOf(name: string, options: JobOptions): JobInput {
  const task = {
    name: "main",
    pool: options.pool,
    max_attempts: options.maxAttempts,
    timeout_ms: optionalMs(options.timeout, "timeout") ?? 0,
    total_timeout_ms: optionalMs(options.totalTimeout, "totalTimeout") ?? 0,
    backoff_ms: optionalMs(options.backoff, "backoff"),
    max_backoff_ms: optionalMs(options.maxBackoff, "maxBackoff"),
  };
  if ((task.backoff_ms ?? 0) > (task.max_backoff_ms ?? Infinity)) {
    throw new TroupeError(
      "bad_request",
      `the backoff of job ${name} is above its maxBackoff; raise or omit maxBackoff`,
    );
  }
  if (task.timeout_ms > (task.total_timeout_ms || Infinity)) {
    throw new TroupeError(
      "bad_request",
      `the timeout of job ${name} is above its totalTimeout; raise totalTimeout, or omit timeout`,
    );
  }
  const job: JobInput = {
    name,
    tasks: [task],
    max_active: options.maxActive ?? 3000,
    backlog: options.backlog ?? 100_000,
    tenant_limit: options.tenantLimit,
    unique_keys: options.uniqueKeys || undefined,
    on_failure: options.onFailure,
  };
  options.customize?.(job);
  return job;
}

/** The handle of a job whose runs take `Data` and give a `Result`. */
export class Job<Data = unknown, Result = unknown> {
  readonly name: string;
  readonly #context: JobContext;

  /** @internal */
  constructor(context: JobContext) {
    this.name = context.name;
    this.#context = context;
  }

  /**
   * Creates or updates the job, with the one task "main". It is safe to repeat. It fails with
   * `bad_version` if a file or an operator has defined the job differently.
   */
  async define(options: JobOptions = {}): Promise<this> {
    checkOptions("define", options, JOB_OPTIONS);
    await this.#context.tasks.defineJob(
      { job: definitionOf(this.name, options), by_program: true },
      options,
    );
    return this;
  }

  /** Starts a run. With `undefined` as `data`, the run has the job's parameters. */
  async start(data: Data, options: RunOptions & SignalOptions = {}): Promise<Run<Result>> {
    checkOptions("start", options, { ...RUN_OPTIONS, ...SIGNAL });
    return await new Start<Result>(this.#context, options.signal).one({ ...options, data });
  }

  /** Starts a run for each input in few calls, and keeps their order. */
  async startMany(
    inputs: Iterable<RunInput<Data>>,
    options: SignalOptions = {},
  ): Promise<Run<Result>[]> {
    checkOptions("startMany", options, SIGNAL);
    return await new Start<Result>(this.#context, options.signal).many(inputs);
  }

  /** Returns the handle of the run that was started with `key`. It sends no request. */
  run(key: string): Run<Result> {
    return new Run(this.#context, key);
  }

  /** Waits for runs of this job, and reads their results in pages. It throws the first failure. */
  async results(runs: readonly Run<Result>[], options: WaitOptions = {}): Promise<Result[]> {
    checkOptions("results", options, WAIT_OPTIONS);
    // The call has only the runs' names, and this job may have runs with the same keys.
    const foreign = runs.findIndex((run) => run.job !== this.name);
    if (foreign >= 0) {
      throw new TypeError(`entry ${foreign} of results is not a run of job ${this.name}`);
    }
    return (
      (await runs.at(-1)?.limited(options, async (signal) => {
        const pages: Result[][] = [];
        for (let start = 0; start < runs.length; start += MAX_READ_RUNS) {
          const part = runs.slice(start, start + MAX_READ_RUNS);
          pages.push(await readResults(this.#context, part, {}, signal));
        }
        return pages.flat();
      })) ?? []
    );
  }

  /** Starts a worker for the tasks of this job. */
  worker(options: WorkerOptions, handler: TaskHandler<Data, Result>): Worker {
    checkOptions("worker", options, WORKER_OPTIONS);
    const { connection, component, format } = this.#context;
    return new Worker(
      connection,
      { ...options, component, format, jobs: [this.name] },
      handler as TaskHandler,
    );
  }
}
