import { TroupeError } from "../errors.ts";
import type { Exchange } from "./exchange.ts";
import type { Route } from "./members.ts";
import { type Answer, IDLE_WAIT_MS, isFinal, isRepeatable, isWrite } from "./request.ts";
import type { Request } from "./request.ts";
import { CHECK_MS, firstAborted, now, onAbort, since } from "./time.ts";
import type { Transport } from "./transport.ts";

const MAX_EARLIER_ATTEMPTS = 2;
const MAX_RENEWAL_MS = 24_000; // A long wait is renewed at least this often.

export const SILENT = new Error("the member did not answer in time");
/** The next attempt is due. */
export const SUPERSEDED = new Error("the member has not answered yet");

export interface Attempt {
  key?: string;
  isRetry: boolean;
  waitMs: number;
  /** How long the member may be silent, beside the wait. */
  patienceMs: number;
  endWait?: AbortSignal;
}

/**
 * The open attempts of one request. A silent attempt stays open beside its successor. The call may
 * just be slow, and the server cancels a waiting call as soon as it has no open attempt.
 *
 * Only the newest attempt's response ends a write. An earlier attempt may have changed nothing and
 * left no record, so its successor could still take effect.
 */
export class Overlap {
  /** Whether the newest attempt may have reached its member. */
  wasSent = false;
  readonly #transport: Transport;
  readonly #request: Request;
  #open: Exchange[] = []; // The oldest first.
  #onEnd?: (exchange: Exchange, result: Answer | Error, waitEnd: number) => void;

  constructor(transport: Transport, request: Request) {
    this.#transport = transport;
    this.#request = request;
  }

  /** Starts an attempt, and returns its result or, for a read, that of an earlier one. */
  attempt(route: Route, attempt: Attempt): Promise<Answer | Error> {
    const request = this.#request,
      transport = this.#transport,
      signals = request.signals ?? [];
    const { waitMs, patienceMs, endWait } = attempt;
    if (this.#open.length > MAX_EARLIER_ATTEMPTS) {
      this.#open.splice(1, 1)[0].drop(); // The oldest is the most likely to have arrived.
    }
    const newest: Exchange = transport.exchange(route, request, attempt, (result) => {
      this.#open = this.#open.filter((each) => each !== newest);
      this.#onEnd?.(newest, result, newest.startedAt + waitMs);
    });
    this.#open.push(newest);
    const start = newest.startedAt,
      outcome = Promise.withResolvers<Answer | Error>();
    let overdueAt = start + waitMs + patienceMs;
    let isExpected = false; // An earlier attempt has shown when the newest one's response is due.

    const finish = (result: Answer | Error) => {
      clearInterval(timer);
      forget();
      this.#onEnd = undefined;
      this.wasSent = newest.wasSent;
      // An attempt that is dropped before it is sent cannot take effect.
      if (!newest.wasSent && isWrite(request)) newest.drop();
      outcome.resolve(result);
    };
    const check = () => {
      if (firstAborted(signals)) {
        finish(SILENT);
      } else if (this.#open.some((each) => since(each.receivedAt) < patienceMs)) {
        return; // On a slow link, a further attempt would only delay the response.
      } else if (now() >= overdueAt) {
        finish(SILENT);
        transport.members.failOver(route, true);
      } else if (
        isRepeatable(request) &&
        !isExpected &&
        (endWait?.aborted ||
          route.silence.signal.aborted ||
          (waitMs > 0 && route.isLeft) ||
          (waitMs > IDLE_WAIT_MS &&
            since(start) >= Math.min(3 * transport.timeoutMs, MAX_RENEWAL_MS)))
      ) {
        finish(SUPERSEDED);
      } else if (transport.confirmedAt - start >= transport.timeoutMs) {
        // No server acknowledges a wait, so the evidence is the success of a much later request.
        for (const each of this.#open.splice(0, this.#open.length - 1)) each.drop();
      }
    };
    const timer = setInterval(check, Math.max(Math.min(CHECK_MS, patienceMs / 4), 1));
    const forget = onAbort([...signals, endWait], check);

    this.#onEnd = (exchange, result, waitEnd) => {
      const isAnswer = result instanceof TroupeError ? isFinal(result) : !(result instanceof Error);
      if (exchange === newest || (isAnswer && !isWrite(request))) {
        finish(result);
      } else if (isAnswer) {
        overdueAt = now() + Math.max(start - waitEnd, 0) + patienceMs;
        isExpected = true;
      }
    };
    return outcome.promise;
  }

  [Symbol.dispose](): void {
    for (const each of this.#open) each.drop();
  }
}
