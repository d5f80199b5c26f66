import { randomUUID } from "node:crypto";
import { type RunInputs, Tasks } from "../api/tasks_gen.ts";
import { checkOptions, type Kinds } from "../core/checks.ts";
import { BatchLimit, SMALL_BATCH_BYTES } from "../core/batch_limit.ts";
import { via } from "../core/connection.ts";
import { type Duration, now, optionalMs, since } from "../core/time.ts";
import { fieldsOf, hasCode, isInterruption, isResultGone, messageOf } from "../errors.ts";
import { TroupeError } from "../errors.ts";
import { encodeValue } from "../format.ts";
import { checkPriority, type JobContext, Run } from "./run.ts";

// The server's limits.
const MAX_CALL_RUNS = 1000;
const MAX_BYTES = { key: 256, tenant: 64, parameters: 64 << 10 };
// With this limit, a call also passes a proxy that accepts up to 1 MiB.
const MAX_CALL_BYTES = 1_000_000;

export interface RunOptions {
  /** Any text of up to 256 bytes; by default random. A key that has a run returns that run. */
  key?: string;
  /** From 0 to 9, highest first. It replaces the priorities of the run's tasks. */
  priority?: number;
  /** In the job's backlog, the tenants take turns. */
  tenant?: string;
  /** The run starts no earlier than after this time. */
  delay?: Duration;
  /** The run starts no earlier than at this time. Set only `delay` or `at`. */
  at?: Date;
  /** Only a worker that has all of them gets the run. */
  labels?: readonly string[];
  /** From 0 to 10,000 for each label of a worker. Other workers cost 10,000. */
  costs?: Readonly<Record<string, number>>;
  /** For this time after it is due, the run waits for a worker of the lowest cost. */
  patience?: Duration;
}

export const RUN_OPTIONS: Kinds<RunOptions> = {
  key: "a string",
  priority: "a number",
  tenant: "a string",
  delay: "any",
  at: "a Date",
  labels: "an array",
  costs: "an object",
  patience: "any",
};

export interface RunInput<Data> extends RunOptions {
  /** With `undefined`, the run has the job's parameters. */
  data: Data;
}

const INPUT_FIELDS: Kinds<RunInput<unknown>> = { data: "any", ...RUN_OPTIONS };

/** The error of `start` and `startMany`. A full job has the `recipeCode` "job_full". */
export class StartError extends TroupeError {
  override name = "StartError";
  /** The runs of the first inputs, which have started. */
  started: Run[] = [];
  /** The runs of the next inputs, which may have started. Their keys make another start safe. */
  uncertain: Run[] = [];
  /** With the code `key_taken`, the run that holds the key until it is deleted. */
  holder?: Run;
}

/** The start of some runs, in order. The first `#started` of them have started. */
export class Start<Result> {
  readonly #job: JobContext;
  readonly #tasks: Tasks;
  readonly #runs: Run<Result>[] = [];
  readonly #requests: (RunInputs & { key: string })[] = [];
  #started = 0;
  #doubtEnd = 0; // The runs before it may have started.

  constructor(job: JobContext, signal: AbortSignal | undefined) {
    this.#job = job;
    // Without a session, a call has its whole timeout, also if the session is lost.
    this.#tasks = new Tasks(via(job.connection, { signals: [signal] }), job.component);
  }

  async one(input: RunInput<unknown>): Promise<Run<Result>> {
    this.#add(input);
    const [run] = this.#runs;
    try {
      await this.#startNext();
      return run;
    } catch (error) {
      throw this.#failure(
        error,
        this.#doubtEnd > 0
          ? `${String(run)} may have started; start it again with the key ${run.key}`
          : hasCode(error, "unavailable")
            ? `${String(run)} was not started: the request was not sent, or no member accepted it`
            : "",
      );
    }
  }

  async many(inputs: Iterable<RunInput<unknown>>): Promise<Run<Result>[]> {
    for (const input of inputs) {
      const number = this.#runs.length;
      try {
        checkOptions("a run", input, INPUT_FIELDS);
        this.#add(input);
      } catch (cause) {
        throw new StartError("bad_request", `input ${number} is invalid: ${messageOf(cause)}`, {
          cause,
        });
      }
    }
    try {
      await this.#startAll();
      return this.#runs;
    } catch (error) {
      const uncertain = this.#doubtEnd - this.#started;
      throw this.#failure(
        error,
        `${this.#started} of ${this.#runs.length} runs of job ` +
          `${this.#job.name} have started` +
          (uncertain > 0 ? `, and the next ${uncertain} may have` : ""),
      );
    }
  }

  #add(input: RunInput<unknown>): void {
    const { priority, tenant, delay, at, labels, costs } = input;
    const key = input.key || randomUUID();
    const parameters =
      input.data === undefined ? undefined : encodeValue(input.data, this.#job.format);
    checkPriority(priority);
    checkSize("key has", key, MAX_BYTES.key);
    checkSize("tenant has", tenant, MAX_BYTES.tenant);
    checkSize("parameters have", parameters, MAX_BYTES.parameters);
    if (!key.isWellFormed()) throw new TroupeError("bad_request", "the key has a lone surrogate");
    if (at && (delay !== undefined || Number.isNaN(at.getTime()))) {
      throw new TroupeError(
        "bad_request",
        "a run has a delay or a valid start time; set only one of delay and at",
      );
    }
    const run = new Run<Result>(this.#job, key);
    run.isNew = !input.key;
    this.#runs.push(run);
    this.#requests.push({
      key,
      parameters,
      priority,
      tenant,
      labels: labels && [...labels],
      allow_empty: parameters?.length === 0 || undefined,
      // A negative delay is the rest of a time that has passed.
      delay_ms: typeof delay === "number" && delay <= 0 ? undefined : optionalMs(delay, "delay"),
      start_at_ms: at && at.getTime() > 0 ? at.getTime() : undefined,
      costs:
        costs &&
        Object.keys(costs)
          .sort()
          .map((name) => ({ name, amount: costs[name] })),
      patience_ms: optionalMs(input.patience, "patience") || undefined,
    });
  }

  async #startNext(): Promise<void> {
    try {
      const reply = await this.#tasks.startRun({
        ...this.#requests[this.#started],
        job: this.#job.name,
      });
      this.#runs[this.#started].isNew ||= reply.started;
    } catch (error) {
      if (error instanceof TroupeError && error.inDoubt && !error.resultGone) {
        this.#doubtEnd = Math.max(this.#doubtEnd, this.#started + 1);
      }
      if (!isResultGone(error)) throw error;
    }
    this.#started++;
  }

  /** If the server refuses a call, a single start begins the next run, or explains why not. */
  async #startAll(): Promise<void> {
    // On a thin link, a call must still arrive within one member's share of the timeout.
    const bytes = new BatchLimit(
      SMALL_BATCH_BYTES,
      MAX_CALL_BYTES,
      this.#job.connection.transport.timeoutMs / 6,
    );
    for (let maxRuns = MAX_CALL_RUNS; this.#started < this.#runs.length;) {
      const runs: RunInputs[] = [],
        sentAt = now();
      let size = 0;
      for (const request of this.#requests.slice(this.#started, this.#started + maxRuns)) {
        const own = sizeOf(request);
        if (runs.length > 0 && size + own > bytes.count) break;
        runs.push(request);
        size += own;
      }
      try {
        const { started } = await this.#tasks.startRuns({ job: this.#job.name, runs });
        bytes.arrived(size, size, since(sentAt));
        for (const isNew of started) this.#runs[this.#started++].isNew ||= isNew;
        // The server reads a whole call, even if it has time for only a part.
        if (started.length < runs.length) maxRuns = started.length;
        maxRuns = Math.min(Math.floor(maxRuns * 1.25) + 1, MAX_CALL_RUNS);
      } catch (error) {
        if (!(error instanceof TroupeError)) throw error;
        if (error.inDoubt) this.#doubtEnd = Math.max(this.#doubtEnd, this.#started + runs.length);
        if (error.resultGone) continue; // The keys make another call safe.
        if (error.inDoubt || error.status === 0 || isInterruption(error)) throw error;
        maxRuns = Math.ceil(runs.length / 2); // A gateway may accept only smaller bodies.
        await this.#startNext();
      }
    }
  }

  /** `context` says how far the start has come. */
  #failure(cause: unknown, context: string): StartError {
    const code = cause instanceof TroupeError ? cause.code : "cancelled";
    const error = new StartError(
      code,
      context ? `${context} (${messageOf(cause)})` : messageOf(cause),
      fieldsOf(cause),
    );
    error.started = this.#runs.slice(0, this.#started);
    error.uncertain = this.#runs.slice(this.#started, this.#doubtEnd);
    if (code === "key_taken") error.holder = this.#runs[this.#started];
    return error;
  }
}

function checkSize(subject: string, value: string | Uint8Array | undefined, limit: number): void {
  const size = value === undefined ? 0 : Buffer.byteLength(value);
  if (size <= limit) return;
  throw new TroupeError(
    "bad_request",
    `the ${subject} ${size} bytes; at most ${limit} are allowed`,
  );
}

/** Returns at least the bytes of a run in a call. */
function sizeOf({ parameters = "", ...fields }: RunInputs): number {
  const FIELD_BYTES = 24;
  return (
    FIELD_BYTES +
    Buffer.byteLength(JSON.stringify(fields)) +
    (typeof parameters === "string"
      ? Buffer.byteLength(JSON.stringify(parameters))
      : Math.ceil((parameters.length * 4) / 3))
  );
}
