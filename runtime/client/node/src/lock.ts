import { randomUUID } from "node:crypto";
import { posix } from "node:path";
import type { Bytes } from "./api/codec.ts";
import { type HeldLock, Locks, type WantedLockKind } from "./api/locks_gen.ts";
import type { Operation } from "./api/server_gen.ts";
import { type Kinds, SIGNAL } from "./core/checks.ts";
import { type Connection, POLL_MS, type Sender, via } from "./core/connection.ts";
import { CLOSE_TIMEOUT_MS, RenewedSession, type Session } from "./core/session.ts";
import { checked, type Duration, Linked, milliseconds, type Signals, sleep } from "./core/time.ts";
import { hasCode, isInterruption, isSessionLoss, TroupeError } from "./errors.ts";
import { Watch, znodeTarget } from "./watch.ts";

const MAX_WAIT_MS = 300_000;
// After a request to release, await_revoke returns at once, so the holder polls for the loss.
const LOSS_POLL_MS = 100;
// A lock that is held for less time needs only the calls that acquire and release it.
const WATCH_DELAY_MS = 50;
const MAX_IDLE_SESSIONS = 4;
const MAX_SESSION_IDLE_MS = 5000;

export interface LockOptions {
  /** By default "exclusive". "leader" stands for an election. */
  kind?: WantedLockKind;
  /** For other clients, such as the address of a leader. */
  data?: Bytes;
  /** Makes the lock a semaphore of this size, of which the claim takes `count`, by default 1. */
  permits?: number;
  count?: number;
  /** The wait then fails with `timed_out`, or for 0 with `busy`. By default it has no limit. */
  timeout?: Duration;
  /** A lock that stays held during this wait. A cycle of such waits fails with `deadlock`. */
  inside?: Lock;
  /** Ends the wait, and leaves no claim behind. It does not release a held lock. */
  signal?: AbortSignal;
}

export const LOCK_OPTIONS: Kinds<LockOptions> = {
  kind: "a string",
  data: "any",
  permits: "a number",
  count: "a number",
  timeout: "any",
  inside: "an object",
  ...SIGNAL,
};

interface Place {
  component: string;
  path: string;
}

/** Remembers whether the server may have received one of its requests more than once. */
class Tracked implements Sender {
  wasRepeated = false;
  readonly session: Session;

  constructor(session: Session) {
    this.session = session;
  }

  send: Sender["send"] = async (request) => {
    const answer = await this.session.send(request);
    this.wasRepeated ||= answer.isRepeated;
    return answer;
  };
}

/**
 * The locks of one client. Each has a session of its own, because closing that is the
 * only certain way to withdraw a claim whose outcome is unknown. If every call had one attempt and
 * succeeded, the session then serves the next lock.
 */
export class Claims {
  readonly connection: Connection;
  readonly #idle = new Map<Session, NodeJS.Timeout>();
  readonly #mounts = new Map<string, string>(); // The component of each known mount.
  #defaultMount?: string;

  constructor(connection: Connection) {
    this.connection = connection;
  }

  async find(name: string, signals: Signals): Promise<Place> {
    const isWhole = name.startsWith("/");
    for (let isFresh = false; ; isFresh = true) {
      const path = isWhole ? name : `${this.#defaultMount ?? ""}/${name}`;
      const known =
        isWhole || this.#defaultMount
          ? this.#mounts.entries().find(([mount]) => path.startsWith(`${mount}/`))
          : undefined;
      if (known) return { component: known[1], path };
      if (isFresh) throw new TroupeError("bad_path", `the lock "${name}" is below no lock mount`);
      const { body } = await this.connection.send({
        method: "GET",
        recipeType: "recipe.lock",
        signals,
        target: `/v1/recipes/locks${isWhole ? `?path=${encodeURIComponent(name)}` : ""}`,
      });
      const { component, mount } = JSON.parse(body.toString()) as Record<string, string>;
      this.#mounts.set(mount, component);
      if (!isWhole) this.#defaultMount = mount;
    }
  }

  async acquire(name: string, options: LockOptions): Promise<Lock> {
    if (options.permits === undefined ? options.count !== undefined : options.kind !== undefined) {
      throw new TypeError("a semaphore needs permits, may have a count, and has no kind");
    }
    const limit = options.timeout === undefined ? -1 : milliseconds(options.timeout, "timeout");
    using waiting = new Linked([options.signal]);
    const timer =
      limit <= 0
        ? undefined
        : setTimeout(
            () => {
              waiting.abort(
                new TroupeError("timed_out", `the lock ${name} was not free in ${limit} ms`),
              );
            },
            Math.min(limit, 2 ** 31 - 1),
          );
    const signals = [waiting.signal],
      own = new RenewedSession(this.connection, true);
    // A wait with a timeout ends by itself, so it is part of no deadlock.
    const holding = limit < 0 ? options.inside?.enclosing : undefined;
    const claim = { owner: randomUUID(), data: options.data, holding };
    let idle = (own.last = this.#takeIdle()),
      last: unknown;

    const attempt = async (): Promise<Lock> => {
      const place = await this.find(name, signals),
        sender = new Tracked(await own.get(signals));
      const locks = new Locks(via(sender, { signals }), place.component),
        { path } = place;
      // After an interruption, a long wait would count as a part of the outage.
      const params = { ...claim, wait_ms: limit === 0 ? 0 : isInterruption(last) ? POLL_MS : -1 };
      try {
        const { permits, count = 1, kind } = options;
        const granted = await (permits === undefined
          ? locks.acquire({ ...params, locks: [{ path, kind }] })
          : locks.acquirePermits({ ...params, path, permits, count }));
        sender.wasRepeated ||= last !== undefined;
        return new Lock(this, sender, place, granted.locks[0], options);
      } catch (error) {
        const wasIdle = sender.session === idle;
        [last, idle] = [error, undefined];
        // The server may have ended an idle session before this call.
        if (wasIdle && (isSessionLoss(error) || hasCode(error, "auth_failed"))) {
          last = undefined;
          return await attempt();
        }
        throw error;
      }
    };
    try {
      if (limit === 0) return await attempt();
      for (;;) {
        try {
          return await this.connection.retry(`the claim of ${name}`, signals, attempt);
        } catch (error) {
          waiting.signal.throwIfAborted();
          if (!hasCode(error, "timed_out", "cancelled")) throw error;
        }
      }
    } catch (error) {
      await own.close();
      throw error;
    } finally {
      clearTimeout(timer);
    }
  }

  /** Closes the session, unless a lock takes it in time. */
  keep(session: Session): void {
    const close = () => {
      this.#idle.delete(session);
      void session.close();
    };
    if (this.#idle.size === MAX_IDLE_SESSIONS) close();
    else this.#idle.set(session, setTimeout(close, MAX_SESSION_IDLE_MS).unref());
  }

  #takeIdle(): Session | undefined {
    const newest = [...this.#idle].at(-1);
    if (!newest) return undefined;
    clearTimeout(newest[1]);
    this.#idle.delete(newest[0]);
    return newest[0];
  }
}

/** A held lock, the permits of a semaphore, or the term of a leader. */
export class Lock implements AsyncDisposable {
  readonly path: string;
  /** The fencing token. It grows from holder to holder. */
  readonly token: bigint;
  /**
   * Aborts when the lock is lost, with the code `lock_lost`, or released. A process can be paused
   * just after it has checked, so only `guard` or `token` makes a write safe.
   */
  readonly signal: AbortSignal;
  /** @internal The znodes of this lock, and of the locks that it is inside. */
  readonly enclosing: string[];
  readonly #claims: Claims;
  readonly #sender: Tracked;
  readonly #component: string;
  readonly #permits?: string[];
  readonly #ending = new AbortController();
  readonly #revoking = new AbortController();
  readonly #onSessionEnd = () => {
    this.#lose(this.#sender.session.signal.reason);
  };
  #release?: Promise<void>;

  /** @internal */
  constructor(claims: Claims, sender: Tracked, place: Place, held: HeldLock, options: LockOptions) {
    const { signal } = sender.session;
    this.path = place.path;
    this.token = held.token;
    this.signal = checked(this.#ending.signal, () => {
      if (signal.aborted) this.#onSessionEnd();
    });
    this.enclosing = [...(options.inside?.enclosing ?? []), ...held.nodes];
    this.#claims = claims;
    this.#sender = sender;
    this.#component = place.component;
    if (options.permits !== undefined) this.#permits = held.nodes;
    signal.addEventListener("abort", this.#onSessionEnd);
    void this.#watch();
  }

  /** Aborts when another client asks for the lock. */
  get revokeRequested(): AbortSignal {
    return this.#revoking.signal;
  }

  /** Returns an operation that fails a transaction with `fenced` unless the lock is still held. */
  guard(): Operation {
    return { op: "guard", path: this.path, token: String(this.token) };
  }

  /** Replaces the data that other clients see. */
  async proclaim(value: Bytes): Promise<void> {
    this.signal.throwIfAborted();
    await new Locks(via(this.#sender), this.#component).proclaim({
      path: this.path,
      token: this.token,
      value,
    });
  }

  /**
   * Throws `lock_lost` if the lock was lost before. In an outage it returns after a few seconds,
   * and the lock ends with its session. Further calls have the same result.
   */
  release(): Promise<void> {
    return (this.#release ??= this.#sendRelease());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  #lost(cause?: unknown): TroupeError {
    return new TroupeError(
      "lock_lost",
      `the lock ${this.path} with token ${this.token} was lost ` +
        "before its release; another client may have held it meanwhile",
      { cause },
    );
  }

  #lose(cause?: unknown): void {
    this.#ending.abort(this.#lost(cause));
  }

  async #sendRelease(): Promise<void> {
    const { session } = this.#sender,
      sender = new Tracked(session),
      { path, token } = this;
    let isLost = this.signal.aborted,
      isClean = false;
    session.signal.removeEventListener("abort", this.#onSessionEnd);
    this.#ending.abort(new TroupeError("closed", `the lock ${path} is released`));
    const locks = new Locks(
      via(sender, { isUrgent: true, limitMs: CLOSE_TIMEOUT_MS }),
      this.#component,
    );
    try {
      const { released } = await (this.#permits
        ? locks.releasePermits({ path, token })
        : locks.release({ path, token }));
      isClean = released && !isLost && !sender.wasRepeated && !this.#sender.wasRepeated;
      if (!released && !sender.wasRepeated) {
        // A member may have repeated the release to a new leader, which has the same result. Only
        // a write is certain to show that leader's epoch.
        await session.close();
        isLost ||= !this.#claims.connection.transport.seen.hasEpochAfter(token);
      }
    } catch (error) {
      isLost ||= isSessionLoss(error) || hasCode(error, "not_held", "auth_failed");
    }
    if (isClean) this.#claims.keep(session);
    else await session.close();
    if (isLost) throw this.#lost();
  }

  async #watch(): Promise<void> {
    const signals = [this.signal],
      { path, token } = this;
    // A release does not show the loss of one of several permits.
    if ((this.#permits?.length ?? 1) === 1 && !(await sleep(WATCH_DELAY_MS, signals))) return;
    const locks = new Locks(via(this.#sender.session, { signals }), this.#component);
    do {
      try {
        if (this.#permits) {
          await this.#awaitDeletion(this.#permits);
          this.#lose();
        } else {
          await locks.awaitRevoke({ path, token, wait_ms: MAX_WAIT_MS });
          this.#revoking.abort();
        }
      } catch (error) {
        if (hasCode(error, "not_held", "no_node")) this.#lose(error);
      }
    } while (await sleep(this.#permits ? POLL_MS : LOSS_POLL_MS, signals));
  }

  /** Permits cannot be revoked, but an operator can delete their znodes. */
  async #awaitDeletion(znodes: string[]): Promise<void> {
    const { connection } = this.#claims,
      { signal } = this,
      recursive = znodes.length > 1;
    using watch = await Watch.open(connection, recursive ? posix.dirname(znodes[0]) : znodes[0], {
      recursive,
      signal,
    });
    for (const znode of znodes) {
      await connection.send({
        method: "GET",
        target: `${znodeTarget("/v1/tree", znode)}?stat`,
        signals: [signal],
      });
    }
    for await (const event of watch) {
      if (event.type === "deleted" && znodes.includes(event.path)) return;
    }
  }
}
