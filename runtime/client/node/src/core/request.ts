import type { Call } from "../api/call.ts";
import type { TroupeError } from "../errors.ts";
import type { Reply } from "./exchange.ts";
import type { Route } from "./members.ts";
import type { Signals } from "./time.ts";

/** Many proxies end a request after 30 s. */
export const IDLE_WAIT_MS = 25_000;

export interface Request extends Omit<Call, "signal"> {
  /** The encoded `params`. */
  body?: Buffer;
  /** The token of the session, and the mark of `SeenZxids` at which it was opened. */
  session?: { token: string; mark: number };
  /** The assignment of the task that makes the call. */
  callingTask?: string;
  /** For all attempts, beside the wait; by default the client's timeout. */
  limitMs?: number;
  /** The request may be repeated without a key, and its outcome does not matter. */
  isIdempotent?: boolean;
  isStream?: boolean;
  /** The request keeps a session or a worker alive, so it never waits behind other calls. */
  isUrgent?: boolean;
  /** Makes a second attempt end the wait. An abort could lose a result that is on its way. */
  endWait?: AbortSignal;
  /** With `endWait`, the poll may wait longer than it says. */
  isIdle?: boolean;
  signals?: Signals;
}

export interface Answer extends Reply {
  zxid?: bigint;
  /** The start of the attempt that was answered. */
  sentAt: number;
  /** The server may have received the request more than once. */
  isRepeated: boolean;
  /** The attempt's Authorization. */
  login: string;
  route: Route;
}

export function isWrite(request: Request): boolean {
  return request.method !== "GET" && !request.isIdempotent;
}

export function isRepeatable(request: Request): boolean {
  return request.keyed === true || !isWrite(request);
}

/** Returns whether no retry can get another response. */
export function isFinal({ status, resultGone }: TroupeError): boolean {
  return resultGone || ![408, 429, 502, 503, 504].includes(status);
}
