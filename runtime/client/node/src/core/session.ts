import type { Call, Caller } from "../api/call.ts";
import { hasCode, isSessionLoss, TroupeError } from "../errors.ts";
import { type Connection, type Sender, via } from "./connection.ts";
import { type Answer, IDLE_WAIT_MS, type Request } from "./request.ts";
import { CHECK_MS, checked, now, type Signals, since, sleep, until } from "./time.ts";

/** How long an ending helper waits for the server. */
export const CLOSE_TIMEOUT_MS = 3000;

// Polls stay short for this long after a failure or a new session.
const SETTLE_MS = 10_000;
const SPARE_KEEPALIVES = 10; // At most so many start in the second half of a session's timeout.
const KEEPALIVE: Request = {
  method: "POST",
  target: "/v1/sessions/keepalive",
  isIdempotent: true,
  isUrgent: true,
};

/** Returns whether the result of a call lasts only as long as its session. */
function isGrant({ target, params }: Request): boolean {
  const method = /^\/v1\/recipes\/[^/]+\/(\w+)$/.exec(target)?.[1] ?? "";
  return method === "acquire"
    ? params?.locks !== undefined
    : method === "take"
      ? params?.release_with_session === true
      : ["acquire_permits", "assignment", "enter", "join"].includes(method);
}

/** The owner of ephemeral znodes. A lost session never recovers. It keeps no process alive. */
export class Session implements Caller {
  readonly id: bigint;
  /** As the server has granted it. */
  readonly timeoutMs: number;
  /** Aborts when the session ends, or when no member has confirmed it for its whole timeout. */
  readonly signal: AbortSignal;
  /** @internal Positive if a blocked process has missed the keepalives. */
  blockedMs = 0;
  readonly #connection: Connection;
  readonly #header: { token: string; mark: number };
  readonly #ending = new AbortController();
  #confirmedAt: number; // The server expires the session no earlier than a timeout after this.
  #awakeAt = now(); // When the event loop was last seen to run.
  #hasEphemerals = false;
  #closing?: Promise<void>;

  /** @internal */
  static async open(connection: Connection): Promise<Session> {
    // A session that a lost response leaves behind owns nothing, and expires.
    const answer = await connection.send({
      method: "POST",
      target: "/v1/sessions",
      params: { timeout_ms: connection.sessionTimeoutMs },
      isIdempotent: true,
      isUrgent: true,
    });
    connection.transport.disturbedAt = now();
    const session = new Session(connection, answer);
    if (connection.closed.aborted) await session.close();
    connection.closed.throwIfAborted();
    return session;
  }

  private constructor(connection: Connection, answer: Answer) {
    const opened = JSON.parse(answer.body.toString()) as {
      id: string;
      token: string;
      timeout_ms: number;
    };
    this.id = BigInt(opened.id);
    this.timeoutMs = opened.timeout_ms;
    this.signal = checked(this.#ending.signal, () => {
      this.#check();
    });
    this.#connection = connection;
    this.#header = { token: opened.token, mark: connection.transport.seen.mark };
    this.#confirmedAt = answer.sentAt;
    connection.sessions.add(this);
    void this.#keepAlive();
    void this.#supervise();
  }

  /** Sends a generated call in this session, and fails once the session is lost. */
  invoke(call: Call): Promise<Buffer> {
    return via(this).invoke(call);
  }

  /** @internal */
  async send(request: Request): Promise<Answer> {
    const { transport } = this.#connection;
    // With a longer timeout, the keepalives would notice a silent member later than polls do.
    if (
      request.isIdle &&
      request.endWait &&
      request.params?.wait_ms &&
      this.timeoutMs <= transport.timeoutMs &&
      since(transport.disturbedAt) >= SETTLE_MS
    ) {
      request = { ...request, params: { ...request.params, wait_ms: IDLE_WAIT_MS } };
    }
    let answer: Answer;
    try {
      answer = await transport.send({
        ...request,
        session: this.#header,
        signals: [this.signal, ...(request.signals ?? [])],
      });
    } catch (error) {
      if (error instanceof TroupeError && (isSessionLoss(error) || error.code === "auth_failed")) {
        this.#end(
          new TroupeError(isSessionLoss(error) ? "session_expired" : error.code, error.message),
        );
      }
      throw error;
    }
    // The response may have waited in its socket while the process was paused.
    if (this.signal.aborted && isGrant(request)) throw this.signal.reason;
    this.#hasEphemerals ||= request.target === "/v1/txn" && createsEphemeral(request.params);
    return answer;
  }

  /** @internal Restarts the timeout. A recipe may notice the session's end before the client. */
  async confirm(signals: Signals = []): Promise<void> {
    const answer = await this.send({ ...KEEPALIVE, limitMs: (this.timeoutMs * 2) / 3, signals });
    this.#extend(answer.sentAt);
    this.signal.throwIfAborted();
  }

  /** @internal Ends the session on the server, where a new leader may have restarted its time. */
  async delete(signal: AbortSignal, limitMs?: number): Promise<void> {
    try {
      await this.#connection.transport.send({
        method: "DELETE",
        target: "/v1/sessions",
        session: this.#header,
        isIdempotent: true,
        isUrgent: true,
        signals: [signal],
        limitMs,
      });
    } catch (error) {
      if (!isSessionLoss(error)) throw error;
    }
  }

  /** @internal Waits briefly for the server. If no member confirms the end, the session expires. */
  close(): Promise<void> {
    this.#end(new TroupeError("closed", `session ${this.id} is closed`));
    return (this.#closing ??= this.delete(AbortSignal.timeout(CLOSE_TIMEOUT_MS), CLOSE_TIMEOUT_MS)
      .catch(() => undefined)
      .finally(() => this.#connection.sessions.delete(this)));
  }

  #remaining(): number {
    return this.timeoutMs - since(this.#confirmedAt);
  }

  #extend(sentAt: number): void {
    if (this.#remaining() > 0) this.#confirmedAt = Math.max(this.#confirmedAt, sentAt);
  }

  #check(): void {
    if (this.#remaining() > 0) return;
    const delay = Math.round(since(this.#awakeAt) - CHECK_MS);
    if (delay >= this.timeoutMs / 4) this.blockedMs = delay;
    this.#end(
      new TroupeError(
        "session_expired",
        this.blockedMs
          ? `session ${this.id} has expired, because this process was blocked for at least ` +
              `${delay} ms and sent no keepalive`
          : `no member confirmed session ${this.id} for ${this.timeoutMs} ms`,
      ),
    );
  }

  #end(reason: TroupeError): void {
    if (this.signal.reason !== undefined) return;
    this.#ending.abort(reason);
    if (hasCode(reason, "closed")) return;
    this.#connection.sessions.delete(this);
    if (this.#hasEphemerals) {
      this.#connection.log(
        `session ${this.id} is lost, and the server deletes its ephemeral ` +
          "znodes; create those that you still need again",
      );
    }
  }

  async #keepAlive(): Promise<void> {
    while (await sleep(this.#remaining() - (this.timeoutMs * 2) / 3, [this.signal], true)) {
      await this.confirm().catch(() => sleep(this.timeoutMs / 10, [this.signal], true));
    }
  }

  /** Overlaps a late keepalive with others, because a balancer may pick a silent member again. */
  async #supervise(): Promise<void> {
    const half = this.timeoutMs / 2,
      interval = half / SPARE_KEEPALIVES,
      signals = [this.signal];
    const request = { ...KEEPALIVE, session: this.#header, signals };
    let number = 0,
      lastSpare = -Infinity;
    while (
      (await sleep(Math.min(this.#remaining(), interval, CHECK_MS), signals, true)) &&
      !this.signal.aborted
    ) {
      this.#awakeAt = now();
      if (this.#remaining() > half || since(lastSpare) < interval * 0.9) continue;
      lastSpare = now();
      void this.#connection.transport
        .sendSpare(request, ++number, Math.ceil(half))
        .then((sentAt) => {
          this.#extend(sentAt ?? -Infinity);
        });
    }
  }
}

function createsEphemeral(value: unknown): boolean {
  return (
    typeof value === "object" &&
    value !== null &&
    !(value instanceof Uint8Array) &&
    (("ephemeral" in value && value.ephemeral === true) ||
      Object.values(value).some(createsEphemeral))
  );
}

/** Replaces its session when that is lost. */
export class RenewedSession implements Sender {
  last?: Session;
  readonly #connection: Connection;
  readonly #deletesLost: boolean;
  #opening?: Promise<Session>;
  #isClosed = false;

  /** With `deletesLost`, the lost session's znodes are gone before the new one opens. */
  constructor(connection: Connection, deletesLost = false) {
    this.#connection = connection;
    this.#deletesLost = deletesLost;
  }

  async get(signals: Signals = []): Promise<Session> {
    this.#connection.closed.throwIfAborted();
    if (this.last && !this.last.signal.aborted) return this.last;
    if (this.#isClosed) throw new TroupeError("closed", "the session is closed");
    this.#opening ??= this.#open().finally(() => {
      this.#opening = undefined;
    });
    return until(this.#opening, signals);
  }

  async send(request: Request): Promise<Answer> {
    const { last } = this; // Without an `await`, the call encodes its parameters at once.
    return (last && !last.signal.aborted ? last : await this.get(request.signals)).send(request);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.last?.close();
  }

  async #open(): Promise<Session> {
    if (this.#deletesLost) await this.last?.delete(this.#connection.closed);
    const session = (this.last = await Session.open(this.#connection));
    if (this.#isClosed) await session.close();
    return session;
  }
}
