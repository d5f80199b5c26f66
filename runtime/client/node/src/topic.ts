import { hostname } from "node:os";
import { type Message, Topics } from "./api/topics_gen.ts";
import { checkHandler, checkOptions, type Kinds, SIGNAL } from "./core/checks.ts";
import { BatchLimit, dataBytes } from "./core/batch_limit.ts";
import { type Connection, POLL_MS, via } from "./core/connection.ts";
import { RenewedSession, type Session } from "./core/session.ts";
import { isTurnOver, Linked, nextTurn, now, since } from "./core/time.ts";
import { plainName } from "./core/transport.ts";
import { hasCode, isInterruption, isResultGone, isSessionLoss, messageOf } from "./errors.ts";
import { TroupeError } from "./errors.ts";
import { decodeValue, encodeValue, type HandleOptions, type SignalOptions } from "./format.ts";

const MAX_FETCH = 100;
const COMMIT_INTERVAL_MS = 100;

/** A message of a topic. */
export interface TopicRecord<Data> {
  readonly data: Data;
  readonly offset: number;
  /** The time of the publish, in milliseconds since the Unix epoch. */
  readonly timeMs: number;
  /** The consumer's fencing token, which grows with each join. */
  readonly token: bigint;
}

export interface PublishOptions {
  /** Another message with this id adds nothing within the mount's `dedup_window`. */
  dedupId?: string;
}

export interface TopicConsumerOptions {
  /** Appears in the topic's stats; by default the host and the process id. */
  name?: string;
  /** Where a new group begins; by default "earliest". */
  from?: "earliest" | "latest";
  /** Fences the group's active consumer, instead of waiting for it to leave. */
  takeover?: boolean;
  /** Logs a warning and continues, instead of failing with `messages_missed`. */
  skipMissed?: boolean;
  /** Drains: the running handler finishes, its message is committed, and `consume` resolves. */
  signal?: AbortSignal;
}

const CONSUME_OPTIONS: Kinds<TopicConsumerOptions> = {
  name: "a string",
  from: ["earliest", "latest"],
  takeover: "true or false",
  skipMissed: "true or false",
  ...SIGNAL,
};

/** An ordered log with consumer groups. */
export class Topic<Data = unknown> {
  readonly name: string;
  readonly #connection: Connection;
  readonly #options: HandleOptions;

  /** @internal */
  constructor(connection: Connection, name: string, options: HandleOptions) {
    this.name = name;
    this.#connection = connection;
    this.#options = options;
  }

  /** Appends a message once. Returns its offset, or -1 if the server has lost it for a retry. */
  async publish(data: Data, options: PublishOptions & SignalOptions = {}): Promise<number> {
    checkOptions("publish", options, { dedupId: "a string", ...SIGNAL });
    const { signal, dedupId } = options;
    return (await this.publishMany([{ dedupId, data }], { signal }))[0];
  }

  /** Appends messages atomically, and returns their offsets. */
  async publishMany(
    messages: readonly (PublishOptions & { data: Data })[],
    options: SignalOptions = {},
  ): Promise<number[]> {
    checkOptions("publishMany", options, SIGNAL);
    for (const each of messages) {
      checkOptions("a message", each, { data: "any", dedupId: "a string" });
    }
    const { format = "json", component } = this.#options;
    if (messages.length === 0) return [];
    try {
      return (
        await new Topics(via(this.#connection.shared), component).publish(
          {
            topic: this.name,
            messages: messages.map((each) => ({
              data: encodeValue(each.data, format),
              dedup_id: each.dedupId,
            })),
          },
          options,
        )
      ).offsets;
    } catch (error) {
      if (!isResultGone(error)) throw error;
      this.#connection.log(
        `the publish to the topic ${this.name} has succeeded, but its offset ` +
          "is lost; raise max_retry_bytes of tree.znode",
      );
      return messages.map(() => -1);
    }
  }

  /**
   * Waits until it is the group's active consumer, and then calls `handler` for each message, in
   * order. An error of the handler ends it, and the next consumer begins with the same message.
   */
  async consume(
    group: string,
    handler: (record: TopicRecord<Data>) => unknown,
    options: TopicConsumerOptions = {},
  ): Promise<void> {
    checkHandler("consume(group, handler, options)", handler);
    checkOptions("consume", options, CONSUME_OPTIONS);
    await new Consumer(
      this.#connection,
      { topic: this.name, group },
      { ...this.#options, ...options },
    ).run(handler as (record: TopicRecord<unknown>) => unknown);
  }
}

/** The time from one join to the loss of its session, or to a restore. */
interface Term {
  session: Session;
  token: bigint;
  fetched: Message[];
  /** The first message that is neither handled nor skipped. */
  position: number;
  /** A commit is due while this is below `position`. */
  committed: number;
  isFenced: boolean;
}

class Consumer {
  readonly #connection: Connection;
  readonly #names: { topic: string; group: string };
  readonly #options: TopicConsumerOptions & HandleOptions;
  readonly #subject: string;
  readonly #own: RenewedSession;
  readonly #batch = new BatchLimit(MAX_FETCH, MAX_FETCH);
  readonly #stopping: Linked; // After a failed commit, its reason is #failure.
  #failure?: { error: unknown };
  #term?: Term;
  #hasJoined = false;
  #committing?: Promise<void>;
  #commitTimer?: NodeJS.Timeout;

  constructor(
    connection: Connection,
    names: { topic: string; group: string },
    options: TopicConsumerOptions & HandleOptions,
  ) {
    this.#connection = connection;
    this.#names = names;
    this.#options = options;
    this.#subject = `the consumer of the group ${names.group} of the topic ${names.topic}`;
    this.#own = new RenewedSession(connection);
    this.#stopping = new Linked([options.signal, connection.closed]);
  }

  async run(handler: (record: TopicRecord<unknown>) => unknown): Promise<void> {
    using stopping = this.#stopping;
    const { signal } = stopping;
    try {
      while (!signal.aborted) {
        const term = this.#term;
        const message = term && isLive(term) && !isTurnOver() && term.fetched.shift();
        if (message) {
          const { offset, time_ms: timeMs } = message;
          await handler({ data: this.#decode(message), offset, timeMs, token: term.token });
          this.#advance(term, offset + 1);
        } else if (term && isLive(term) && term.fetched.length > 0) {
          await nextTurn();
        } else {
          await this.#connection
            .retry(this.#subject, [signal], () => this.#poll())
            .catch((error: unknown) => {
              if (!signal.aborted) throw error;
            });
        }
      }
    } catch (error) {
      this.#failure ??= { error };
    }
    stopping.abort();
    await this.#commitAll();
    await Promise.all([this.#term?.session.close(), this.#own.close()]);
    this.#connection.closed.throwIfAborted();
    if (this.#failure) throw this.#failure.error;
  }

  #decode({ data, offset }: Message): unknown {
    try {
      return decodeValue(data, this.#options.format ?? "json");
    } catch (cause) {
      throw new TroupeError(
        "invalid_value",
        `${this.#subject} cannot continue: the message at offset ${offset} is not JSON ` +
          `(${messageOf(cause)}); give the topic's handle the format "text" or "bytes", or ` +
          "skip the message with `troupe topic seek`",
        { cause },
      );
    }
  }

  #calls(sender: Session | RenewedSession, endWait?: AbortSignal): Topics {
    return new Topics(
      via(sender, { isUrgent: true, endWait, isIdle: true }),
      this.#options.component,
    );
  }

  #advance(term: Term, position: number): void {
    term.position = position;
    this.#commitTimer ??= setTimeout(() => void this.#commitAll(true), COMMIT_INTERVAL_MS);
  }

  /** Makes the next call on the way to a message. */
  async #poll(): Promise<void> {
    const term = this.#term,
      { signal } = this.#stopping;
    if (!term) return this.#join();
    if (isLive(term)) {
      void this.#commitAll();
      return this.#fetch(term).catch((error: unknown) => this.#recover(term, error));
    }
    await this.#commitAll();
    if (!term.isFenced) {
      // The server may still keep the lost session.
      await this.#calls(this.#own).leave({ ...this.#names, token: term.token }, { signal });
    }
    this.#term = undefined;
  }

  async #join(): Promise<void> {
    const { signal } = this.#stopping,
      session = await this.#own.get([signal]);
    const { name = `${plainName(hostname())}-${process.pid}`, from, takeover } = this.#options;
    // A rejoin must not fence a successor, nor skip messages if a restore has lost the group.
    const { active, token, offset } = await this.#calls(session).join(
      {
        ...this.#names,
        consumer: name,
        wait_ms: POLL_MS,
        ...(this.#hasJoined ? { from: "earliest" } : { from: from ?? "earliest", takeover }),
      },
      { signal },
    );
    if (!active) return;
    if (this.#hasJoined) this.#warn(`has joined again at offset ${offset}`);
    this.#hasJoined = true;
    this.#term = {
      session,
      token,
      fetched: [],
      position: offset,
      committed: offset,
      isFenced: false,
    };
  }

  async #fetch(term: Term): Promise<void> {
    const start = now(),
      { signal } = this.#stopping;
    const { messages, missed } = await this.#calls(term.session, signal)
      .fetch(
        {
          ...this.#names,
          token: term.token,
          offset: term.position,
          max: this.#batch.count,
          wait_ms: POLL_MS,
        },
        { signal },
      )
      .catch((error: unknown) => {
        if (isInterruption(error)) this.#batch.failed();
        throw error;
      });
    this.#batch.arrived(messages.length, dataBytes(messages), since(start));
    if (missed > 0) {
      const loss = `the retention has deleted ${missed} messages from offset ${term.position}`;
      if (!this.#options.skipMissed) {
        throw new TroupeError(
          "messages_missed",
          `${this.#subject} cannot continue: ${loss}; move ` +
            "the group's cursor with `troupe topic seek`, or set skipMissed",
        );
      }
      this.#warn(`continues, although ${loss}`);
      this.#advance(term, term.position + missed);
    }
    term.fetched = messages;
  }

  /** Commits what is handled, after the commit in progress. An error stops the consumer. */
  async #commitAll(isTimer = false): Promise<void> {
    if (!isTimer) clearTimeout(this.#commitTimer);
    while (this.#committing) await this.#committing;
    this.#commitTimer = undefined;
    const term = this.#term;
    if (!term || term.position === term.committed) return;
    await (this.#committing = this.#commit(term)
      .catch((error: unknown) => {
        term.committed = term.position;
        this.#failure ??= { error };
        this.#stopping.abort();
      })
      .finally(() => {
        this.#committing = undefined;
      }));
  }

  /** Waits for an outage to end, but in a drain only for one session timeout. */
  async #commit(term: Term): Promise<void> {
    using limit = new Linked([this.#stopping.signal], this.#connection.sessionTimeoutMs);
    const { signal } = limit,
      offset = term.position;
    const risk = `so the messages from offset ${term.committed} on may be delivered again`;
    try {
      // The token stays valid until the server ends its session, so a new session can commit.
      await this.#connection.retry(this.#subject, [signal], () =>
        this.#calls(this.#own)
          .commit({ ...this.#names, token: term.token, offset }, { signal })
          .catch(async (error: unknown) => {
            await this.#recover(term, error);
            this.#warn(`could not commit, ${risk}`);
          }),
      );
      term.committed = offset;
    } catch (cause) {
      if (!signal.aborted) throw cause;
      throw new TroupeError(
        "outcome_unknown",
        `${this.#subject} has stopped in an outage, ${risk}: ${messageOf(cause)}`,
        { cause },
      );
    }
  }

  /** Throws `error`, unless it comes from a restore or a lost session, which a join cures. */
  async #recover(term: Term, error: unknown): Promise<void> {
    if (!hasCode(error, "fenced")) throw error;
    if ((error as TroupeError).path !== "/zookeeper/restores") {
      await term.session.confirm().then(
        () => {
          throw error;
        },
        (reason: unknown) => {
          if (!isSessionLoss(reason)) throw reason;
        },
      );
    } else if (!term.isFenced) {
      this.#warn("joins again after a restore, so messages and offsets may repeat");
    }
    term.isFenced = true;
  }

  #warn(message: string): void {
    this.#connection.log(`${this.#subject} ${message}`);
  }
}

function isLive(term: Term): boolean {
  return !term.isFenced && !term.session.signal.aborted;
}
