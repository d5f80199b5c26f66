import { inspect } from "node:util";
import { type Duration, milliseconds } from "./core/time.ts";

/** The fields of the server's problem documents. */
export interface Problem {
  status?: number;
  recipe_code?: string;
  path?: string;
  field?: string;
  operation?: number;
  result_gone?: boolean;
  zxid?: bigint;
  inDoubt?: boolean;
  cause?: unknown;
}

/** An error of the server or of this library. Test its `code`, never its message. */
export class TroupeError extends Error {
  override name = "TroupeError";
  /** The HTTP API's code, a recipe's own, or one of this library, such as `lock_lost`. */
  readonly code: string;
  /** A more exact reason, such as `job_full` beside the code `quota_exceeded`. */
  declare readonly recipeCode?: string;
  /** The HTTP status, or 0 if the error is not the server's. */
  readonly status: number;
  declare readonly path?: string;
  declare readonly field?: string;
  /** The index of a transaction's failed operation. */
  declare readonly operation?: number;
  /** The state that a failed read saw. A watch can start after it. */
  declare readonly zxid?: bigint;
  /** The call has taken effect, but the server no longer has its result for a retry. */
  readonly resultGone: boolean;
  /** The call may have taken effect, also if `code` names the cause, such as `session_expired`. */
  inDoubt: boolean;

  constructor(code: string, message: string, problem: Problem = {}) {
    super(message, problem.cause === undefined ? undefined : { cause: problem.cause });
    this.code = code;
    this.status = problem.status ?? 0;
    this.resultGone = problem.result_gone ?? false;
    this.inDoubt = problem.inDoubt ?? code === "outcome_unknown";
    if (problem.recipe_code) this.recipeCode = problem.recipe_code;
    if (problem.path) this.path = problem.path;
    if (problem.field) this.field = problem.field;
    if (problem.operation !== undefined) this.operation = problem.operation;
    if (problem.zxid !== undefined) this.zxid = problem.zxid;
  }
}

/** Returns the fields of `error`, for a new error that explains it further. */
export function fieldsOf(error: unknown): Problem {
  if (!(error instanceof TroupeError)) return { cause: error };
  const { status, recipeCode, path, field, inDoubt } = error;
  return { status, recipe_code: recipeCode, path, field, inDoubt, cause: error };
}

/** Fails a task without a retry, or makes a message a dead letter. */
export class Permanent extends Error {
  override name = "Permanent";
}

/** Repeats a task after `delay` without using an attempt, or delays a message. */
export class RetryLater extends Error {
  override name = "RetryLater";
  readonly delayMs: number;

  constructor(delay: Duration) {
    const delayMs = milliseconds(typeof delay === "number" ? Math.max(delay, 0) : delay, "delay");
    super(`the handler has asked for a retry in ${delayMs} ms`);
    this.delayMs = delayMs;
  }
}

/**
 * Returns whether `error` is a `TroupeError` with one of these codes. If both a block and the end
 * of its `await using` have failed, such as after the loss of a lock, either error counts.
 */
export function hasCode(error: unknown, ...codes: string[]): boolean {
  if (error instanceof SuppressedError) {
    return hasCode(error.error, ...codes) || hasCode(error.suppressed, ...codes);
  }
  return error instanceof TroupeError && codes.includes(error.code);
}

export function isResultGone(error: unknown): boolean {
  return error instanceof TroupeError && error.resultGone;
}

export function isSessionLoss(error: unknown): boolean {
  return hasCode(error, "session_expired", "session_lost");
}

/** A long-running call continues after such an error. It waits for an upgrade as for an outage. */
export function isInterruption(error: unknown): boolean {
  return (
    isSessionLoss(error) ||
    hasCode(
      error,
      "unavailable",
      "outcome_unknown",
      "unknown_field",
      "unknown_method",
      "unimplemented",
    )
  );
}

export function messageOf(error: unknown): string {
  if (error instanceof SuppressedError) {
    return `${messageOf(error.suppressed)}; then ${messageOf(error.error)}`;
  }
  if (error instanceof Error) return error.message || error.name;
  return typeof error === "string" ? error : inspect(error, { depth: 0, breakLength: Infinity });
}

/** Finds an instance of `kind` among an error and its causes. */
export function findCause<T>(error: unknown, kind: new (...values: never[]) => T): T | undefined {
  for (let depth = 0; error instanceof Error && depth < 16; error = error.cause, depth++) {
    if (error instanceof kind) return error;
  }
  return undefined;
}

/** Returns the error for a response. */
export function problemFrom(body: string, status: number, zxid?: bigint): TroupeError {
  let problem: (Problem & { code?: unknown; detail?: string }) | null = null;
  try {
    problem = JSON.parse(body) as Problem;
  } catch {
    /* A proxy has answered. */
  }
  if (typeof problem?.code !== "string") {
    return new TroupeError(
      "unexpected_response",
      `the server answered ${status}; check that it is a gateway.http with \`api: true\``,
      { status },
    );
  }
  const { code, detail = code } = problem;
  const advice =
    code === "unknown_field" || code === "unknown_method"
      ? "; if the name and the component are right, the server is older than this client, so " +
        "upgrade it"
      : "";
  return new TroupeError(code, detail + advice, { status, ...problem, zxid });
}
