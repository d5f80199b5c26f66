import { type RegisterParams, Services } from "./api/services_gen.ts";
import type { Kinds } from "./core/checks.ts";
import { type Connection, via } from "./core/connection.ts";
import { CLOSE_TIMEOUT_MS, RenewedSession, type Session } from "./core/session.ts";
import { sleep } from "./core/time.ts";
import { hasCode, messageOf, TroupeError } from "./errors.ts";

/** An instance of a service. */
export type Instance = Omit<RegisterParams, "service" | "resumes" | "ttl_ms" | "wait_ms">;

export const INSTANCE_FIELDS: Kinds<Instance> = {
  address: "a string",
  port: "a number",
  id: "a string",
  check: "a string",
  interval_ms: "a number",
  tags: "an array",
  weight: "a number",
  zone: "a string",
};

/**
 * Keeps an instance registered in a session of its own, also after an outage of any length. If
 * another registration replaces the instance, it returns when that one ends.
 */
export class Registration implements AsyncDisposable {
  readonly #connection: Connection;
  readonly #component?: string;
  readonly #own: RenewedSession;
  readonly #instance: RegisterParams; // With the last known weight.
  readonly #ending = new AbortController();
  #session?: Session; // The session of the last registration.
  #token = 0n;
  #isReplaced = false;
  #kept?: Promise<TroupeError | undefined>;

  /** @internal */
  static async open(
    connection: Connection,
    component: string | undefined,
    params: RegisterParams,
    signal?: AbortSignal,
  ): Promise<Registration> {
    const registration = new Registration(connection, component, params);
    try {
      await registration.#register(signal);
    } catch (error) {
      await registration.#own.close();
      throw error;
    }
    registration.#kept = registration.#keep();
    return registration;
  }

  private constructor(
    connection: Connection,
    component: string | undefined,
    params: RegisterParams,
  ) {
    this.#connection = connection;
    this.#component = component;
    this.#own = new RenewedSession(connection);
    this.#instance = params;
  }

  get id(): string {
    return this.#instance.id ?? "";
  }

  /** Aborts when the instance is no longer kept registered. */
  get signal(): AbortSignal {
    return this.#ending.signal;
  }

  /**
   * Throws `no_node` if another client has removed the instance, or `auth_failed` if a revoked
   * login has ended it. In an outage, the instance ends with its session.
   */
  async deregister(): Promise<void> {
    this.#ending.abort();
    const failure = await this.#kept;
    if (failure) throw failure;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.deregister();
  }

  get #subject(): string {
    return `the instance ${this.id} of the service ${this.#instance.service}`;
  }

  async #register(signal?: AbortSignal): Promise<void> {
    const session = await this.#own.get([signal]),
      resumes = this.#token || undefined;
    const { id, token } = await new Services(session, this.#component).register(
      { ...this.#instance, resumes },
      { signal },
    );
    if (token === resumes && !this.#isReplaced) {
      this.#connection.log(
        `another registration has replaced ${this.#subject}, which returns when that one ends`,
      );
    }
    this.#isReplaced = token === resumes;
    [this.#instance.id, this.#token, this.#session] = [id, token, session];
  }

  /** Resumes a registration that is gone. The error `no_node` means that it was deregistered. */
  async #check(): Promise<void> {
    const session = this.#session,
      { signal } = this;
    if (session && !session.signal.aborted) {
      try {
        const current = await new Services(session, this.#component).get(
          { service: this.#instance.service, id: this.id },
          { signal },
        );
        if (!current.token || current.token === this.#token) {
          this.#instance.weight = current.weight;
          return;
        }
      } catch (error) {
        if (!hasCode(error, "no_node")) throw error;
        await session.confirm([signal]);
      }
    }
    await this.#register(signal);
  }

  async #keep(): Promise<TroupeError | undefined> {
    const connection = this.#connection,
      signals = [this.signal, connection.closed];
    let lastCode = "",
      failure: TroupeError | undefined;
    while (!failure && (await sleep(Math.min(1000, connection.sessionTimeoutMs / 4), signals))) {
      try {
        await this.#check();
        lastCode = "";
      } catch (error) {
        if (!(error instanceof TroupeError) || signals.some((each) => each.aborted)) continue;
        if (hasCode(error, "auth_failed", "no_node")) {
          failure = error;
          connection.log(`${this.#subject} will not be registered again: ${messageOf(error)}`);
        } else if (error.code !== lastCode) {
          connection.log(`cannot check ${this.#subject}, and will keep trying: ${error.message}`);
        }
        lastCode = error.code;
      }
    }
    this.#ending.abort(failure);
    if (this.#session && !failure) {
      // The token protects a later registration of the id. After an error, the session's end does.
      await new Services(via(this.#session, { limitMs: CLOSE_TIMEOUT_MS }), this.#component)
        .deregister({ service: this.#instance.service, id: this.id, token: this.#token })
        .catch(() => undefined);
    }
    await this.#own.close();
    return failure;
  }
}
