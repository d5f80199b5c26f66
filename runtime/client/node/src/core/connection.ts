import { AsyncLocalStorage } from "node:async_hooks";
import type { Caller } from "../api/call.ts";
import { isInterruption, messageOf, TroupeError } from "../errors.ts";
import type { ConnectOptions } from "./options.ts";
import type { Answer, Request } from "./request.ts";
import { RenewedSession, type Session } from "./session.ts";
import { firstAborted, jitter, milliseconds, now, optionalMs, type Signals } from "./time.ts";
import { since, sleep } from "./time.ts";
import { Transport } from "./transport.ts";

/** A long wait is a series of polls, because only a poll's result ends an outage. */
export const POLL_MS = 1000;

/** The assignment of the running handler, in all its callbacks and continuations. */
export const handlerTask = new AsyncLocalStorage<string>();

/** Returns the assignment of the handler or the command that makes a call, if any. */
export function callingTask(): string | undefined {
  const own = handlerTask.getStore();
  if (own) return own;
  const { TROUPE_JOB: job, TROUPE_RUN: run, TROUPE_TASK: task } = process.env;
  return job && run && task ? `${job}.${run}.${task}` : job;
}

export interface Sender {
  send(request: Request): Promise<Answer>;
}

/** Returns a `Caller` whose requests have these further settings. */
export function via(sender: Sender, settings: Partial<Request> = {}): Caller {
  return {
    async invoke({ signal, ...call }) {
      const signals = [signal, ...(settings.signals ?? [])];
      return (await sender.send({ ...call, callingTask: callingTask(), ...settings, signals }))
        .body;
    },
  };
}

/** The state that the helpers of one client share. Its `send` uses no session. */
export class Connection implements Sender {
  readonly transport: Transport;
  readonly sessionTimeoutMs: number;
  readonly shared = new RenewedSession(this);
  /** The sessions that `close` must end. */
  readonly sessions = new Set<Session>();
  readonly #closing = new AbortController();
  readonly closed: AbortSignal = this.#closing.signal;
  readonly #maxOutageMs?: number;
  readonly #log: (message: string) => void;

  constructor(options: ConnectOptions) {
    this.transport = new Transport(options);
    this.sessionTimeoutMs = milliseconds(options.sessionTimeout || 10_000, "sessionTimeout");
    this.#maxOutageMs = optionalMs(options.maxOutage, "maxOutage");
    this.#log = options.log ?? console.warn;
  }

  log(message: string): void {
    // A broken logger must not end a worker, nor the process.
    Promise.try(this.#log, `troupe: ${message}`).catch(() => undefined);
  }

  send(request: Request): Promise<Answer> {
    return this.transport.send({ ...request, signals: [this.closed, ...(request.signals ?? [])] });
  }

  /** Repeats `action` through an outage. After an abort, it throws the action's last error. */
  async retry<T>(
    subject: string,
    signals: Signals,
    action: () => Promise<T>,
    isCurable = isInterruption,
  ): Promise<T> {
    // A new leader keeps a lost session's znodes for one timeout. The helper must be back by then.
    const ceiling = Math.min(2000, this.sessionTimeoutMs / 4);
    for (let backoff = 100, start: number | undefined; ; backoff = Math.min(2 * backoff, ceiling)) {
      try {
        const result = await action();
        if (start !== undefined) this.log(`${subject} has reconnected`);
        return result;
      } catch (error) {
        if (!isCurable(error) || firstAborted(signals)) throw error;
        if (start === undefined) this.log(`${subject} is reconnecting: ${messageOf(error)}`);
        if (since((start ??= now())) >= (this.#maxOutageMs ?? Infinity)) {
          throw new TroupeError(
            "max_outage_exceeded",
            `${subject} could not reconnect within ` +
              `${String(this.#maxOutageMs)} ms: ${messageOf(error)}`,
            { cause: error, inDoubt: true },
          );
        }
        if (!(await sleep(jitter(backoff), [this.closed, ...signals]))) {
          this.closed.throwIfAborted();
          throw error;
        }
      }
    }
  }

  async close(): Promise<void> {
    this.#closing.abort(new TroupeError("closed", "the client is closed"));
    await Promise.all([...this.sessions].map((session) => session.close()));
    this.transport.members.closeIdleConnections();
  }
}
