import { randomUUID } from "node:crypto";
import { hostname } from "node:os";
import { basename } from "node:path";
import { encode } from "../api/codec.ts";
import { hasCode, isSessionLoss, messageOf, problemFrom, TroupeError } from "../errors.ts";
import { Exchange, type Reply } from "./exchange.ts";
import { Login } from "./login.ts";
import { Members, type Route } from "./members.ts";
import type { ConnectOptions } from "./options.ts";
import { type Attempt, Overlap, SILENT, SUPERSEDED } from "./overlap.ts";
import { type Answer, isFinal, isRepeatable, isWrite, type Request } from "./request.ts";
import { SeenZxids } from "./seen_zxids.ts";
import { firstAborted, jitter, milliseconds, now, since, sleep, until } from "./time.ts";
import { addressHint, checkPorts } from "./wrong_address.ts";

const MAX_BACKOFF_MS = 250;
const MAX_SMALL_BODY = 64 << 10;
const MEMBERS_PER_TIMEOUT = 3; // A request has time to try this many silent members.
const RETRY_WINDOW_MS = 120_000; // The server keeps a write's key for this long.
const MAX_WAIT_MS = 365 * 86_400_000; // The server ends a wait without a limit after a year.
// `Promise.all` over many calls would otherwise open a connection for each.
const MAX_CONCURRENT_CALLS = 64;

export function plainName(name: string): string {
  return name.replace(/[^A-Za-z0-9]/g, "-").slice(0, 40);
}

function waitOf(request: Request): number {
  const wait = Number(request.params?.wait_ms ?? 0);
  return wait < 0 || wait > MAX_WAIT_MS ? MAX_WAIT_MS : wait;
}

/** Returns whether a server can send `error` before it looks for an earlier attempt's record. */
function mayPrecedeLookup(error: TroupeError): boolean {
  return (
    [401, 403, 423, 500, 501].includes(error.status) ||
    hasCode(error, "no_auth", "failed", "unknown_recipe", "unknown_method", "unexpected_response")
  );
}

function isTlsRejection(error: NodeJS.ErrnoException): boolean {
  return /^(ERR_TLS_|ERR_SSL_|EPROTO$|UNABLE_TO_|INVALID_(CA|PURPOSE))|CERT/.test(error.code ?? "");
}

/** Adds the credentials to requests, and repeats them until a member serves them. */
export class Transport {
  readonly login: Login;
  readonly members: Members;
  readonly seen = new SeenZxids();
  readonly timeoutMs: number;
  /** The start of the attempt that has succeeded last. */
  confirmedAt = -Infinity;
  /** The last interrupted attempt or new session. */
  disturbedAt = -Infinity;
  readonly #userAgent =
    `troupe-node (${plainName(basename(process.argv[1] ?? "node"))}, pid ` +
    `${process.pid} on ${plainName(hostname())})`;
  readonly #queued = new Set<() => void>();
  #calls = 0;
  #hasConnected = false; // A member has answered, so the TLS settings work.

  constructor(options: ConnectOptions) {
    this.login = new Login(options);
    this.members = new Members(options, this.login.header !== "");
    this.timeoutMs = milliseconds(options.timeout || 10_000, "timeout");
  }

  async send(request: Request): Promise<Answer> {
    // Encoding first makes a later change of the caller's objects harmless.
    request = { ...request, body: request.params && encode(request.params) };
    if (request.isUrgent || waitOf(request) > 0) return this.#repeat(request);
    if (this.#calls < MAX_CONCURRENT_CALLS) this.#calls++;
    else await this.#awaitTurn(request);
    try {
      return await this.#repeat(request);
    } finally {
      this.#passTurn();
    }
  }

  async #awaitTurn(request: Request): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<undefined>(),
      queuedAt = now();
    const admit = () => {
      resolve(undefined);
    };
    this.#queued.add(admit);
    try {
      await until(promise, request.signals ?? []);
      if (since(Math.max(queuedAt, this.confirmedAt)) >= this.timeoutMs) {
        throw new TroupeError(
          "unavailable",
          `${request.method} ${request.target} was not sent, ` +
            `because no member has served a call for ${this.timeoutMs} ms`,
        );
      }
    } catch (error) {
      if (!this.#queued.delete(admit)) this.#passTurn();
      throw error;
    }
  }

  #passTurn(): void {
    const admit = this.#queued.values().next().value;
    if (admit && this.#queued.delete(admit)) admit();
    else this.#calls--;
  }

  async #repeat(request: Request): Promise<Answer> {
    const writes = isWrite(request),
      signals = request.signals ?? [],
      { members } = this;
    const key = writes && request.keyed ? randomUUID() : undefined;
    const limit = Math.min(request.limitMs ?? this.timeoutMs, key ? RETRY_WINDOW_MS : Infinity);
    // One URL may stand for many members, but only a small, repeatable request tries them all.
    const share =
      limit /
      (isRepeatable(request) && (request.body?.length ?? 0) <= MAX_SMALL_BODY
        ? MEMBERS_PER_TIMEOUT
        : Math.min(members.servers.length, MEMBERS_PER_TIMEOUT));
    const start = now(),
      subject = `${request.method} ${request.target}`;
    let wait = waitOf(request),
      waitMs = wait,
      { endWait } = request;
    let inDoubt = false,
      tlsFailures = 0,
      brokenAttempts = 0,
      backoff = 10;
    using open = new Overlap(this, request);

    for (; !firstAborted(signals); waitMs = wait && Math.max(Math.floor(wait - since(start)), 1)) {
      const route = members.current,
        begun = now();
      const patienceMs = Math.min(share, Math.max(wait + limit - since(start), 0) + MAX_BACKOFF_MS);
      const result = await open.attempt(route, {
        key,
        isRetry: inDoubt,
        waitMs,
        patienceMs,
        endWait,
      });
      if (!(result instanceof Error)) return { ...result, isRepeated: inDoubt };
      if (endWait) [endWait, wait] = [undefined, Math.min(wait, Math.max(since(start), 1))];
      if (result === SUPERSEDED && since(start) < wait + limit) {
        inDoubt ||= writes;
        continue;
      }
      const status = result instanceof TroupeError ? result.status : 0;
      if (result instanceof TroupeError && isFinal(result)) {
        // A session's end also ends a call in progress.
        result.inDoubt ||=
          (writes && isSessionLoss(result)) || (inDoubt && mayPrecedeLookup(result));
        throw result;
      }
      if (!this.#hasConnected && isTlsRejection(result) && ++tlsFailures >= members.count) {
        throw new TroupeError(
          "tls_error",
          `${route.server.url}: ${result.message}; check the option tls and the URL's scheme`,
          { cause: result },
        );
      }
      if (
        !this.#hasConnected &&
        open.wasSent &&
        result !== SILENT &&
        ++brokenAttempts === members.count
      ) {
        await checkPorts(members.servers);
      }
      inDoubt ||= writes && open.wasSent && ![408, 429, 503].includes(status);
      // The callers' deadlines may be too short for any one of them to find the member silent.
      if (
        firstAborted(signals)
          ? wait === 0 && since((route.unansweredSince ??= begun)) >= share
          : status !== 429
      ) {
        members.failOver(route, false);
      }
      this.disturbedAt = now();
      const hasSlept = await sleep(jitter(backoff), signals);
      backoff = Math.min(2 * backoff, MAX_BACKOFF_MS);
      if (hasSlept && (since(start) >= wait + limit || (inDoubt && !key))) {
        throw new TroupeError(
          inDoubt ? "outcome_unknown" : "unavailable",
          `no member served ${subject} in ${Math.round(since(start))} ms; the last error, from ` +
            `${route.server.url}, was: ${messageOf(result)}` +
            (this.#hasConnected ? "" : addressHint(route.server)),
          { cause: result },
        );
      }
    }
    const reason: unknown = firstAborted(signals)?.reason;
    if (!inDoubt) throw reason;
    throw new TroupeError(
      reason instanceof TroupeError ? reason.code : "outcome_unknown",
      `${subject} may have taken effect: ${messageOf(reason)}`,
      { inDoubt, cause: reason },
    );
  }

  /** Makes one attempt on a new connection, without a failover. A success returns its start. */
  async sendSpare(request: Request, number: number, limit: number): Promise<number | undefined> {
    const { promise, resolve } = Promise.withResolvers<Answer | Error>();
    const exchange = this.exchange(
      this.members.spare(number),
      request,
      { isRetry: false, waitMs: 0, patienceMs: limit },
      resolve,
    );
    const result = await until(promise, [
      AbortSignal.timeout(limit),
      ...(request.signals ?? []),
    ]).catch(() => SILENT);
    exchange.drop();
    return result instanceof Error ? undefined : result.sentAt;
  }

  /** Starts one attempt. The server's refusal arrives as a `TroupeError`. */
  exchange(
    route: Route,
    request: Request,
    attempt: Attempt,
    onEnd: (result: Answer | Error) => void,
  ): Exchange {
    const login = this.login.header,
      { method, target, session } = request;
    const headers: Record<string, string> = { "User-Agent": this.#userAgent };
    let { body } = request;
    if (attempt.waitMs !== waitOf(request)) {
      // A retry would otherwise wait again from the start.
      body = encode({ ...request.params, wait_ms: attempt.waitMs });
    }
    if (body) headers["Content-Type"] = "application/json";
    if (method !== "GET") headers["Content-Length"] = String(body?.length ?? 0);
    if (login) headers.Authorization = login;
    if (session) headers["Troupe-Session"] = session.token;
    const zxids = session && this.seen.since(session.mark);
    if (zxids) headers["Troupe-Last-Zxid"] = zxids;
    if (attempt.key) headers["Idempotency-Key"] = attempt.key;
    if (attempt.key && attempt.isRetry) headers["Troupe-Retry"] = "1";
    if (request.recipeType) headers["Troupe-Recipe-Type"] = request.recipeType;
    if (request.callingTask) headers["Troupe-Task"] = request.callingTask;
    const exchange: Exchange = new Exchange(
      route,
      { method, target, headers, body, isStream: request.isStream ?? false },
      (result) => {
        onEnd(result instanceof Error ? result : this.#read(result, route, exchange, login));
      },
    );
    return exchange;
  }

  #read(reply: Reply, route: Route, exchange: Exchange, login: string): Answer | Error {
    this.#hasConnected = true;
    route.unansweredSince = undefined;
    const header = String(reply.headers["troupe-zxid"]),
      sentAt = exchange.startedAt;
    const zxid = /^\d+$/.test(header) ? BigInt(header) : undefined;
    if (zxid !== undefined) this.seen.note(zxid);
    if (reply.status < 300) {
      this.confirmedAt = sentAt;
      return { ...reply, zxid, sentAt, login, isRepeated: false, route };
    }
    const problem = problemFrom(reply.body.toString(), reply.status, zxid);
    return problem.code === "auth_failed" && this.login.renew(login)
      ? new TroupeError("unavailable", "the token file has a new token", { status: 503 })
      : problem;
  }
}
