import { Queues } from "../api/queues_gen.ts";
import { type Kinds, SIGNAL } from "../core/checks.ts";
import { type Connection, POLL_MS, type Sender, via } from "../core/connection.ts";
import { RenewedSession } from "../core/session.ts";
import { CHECK_MS, type Duration, isTurnOver, Linked, milliseconds } from "../core/time.ts";
import { nextTurn, now, onAbort, optionalMs, positiveInteger } from "../core/time.ts";
import { findCause, hasCode, isInterruption, messageOf, Permanent, RetryLater } from "../errors.ts";
import { TroupeError } from "../errors.ts";
import { decodeValue, type HandleOptions } from "../format.ts";
import { errorText } from "../worker/output.ts";
import { type Delivery, Holdings, MAX_BATCH, MAX_STALL_MS, type Take } from "./holdings.ts";

const MAX_DELAY_MS = 10 * 365 * 86_400_000; // The server's limit.

/** One delivery of a queue's message. */
export interface Message<Data = unknown> {
  readonly id: string;
  readonly data: Data;
  /** How often the message was delivered, including this time. */
  readonly deliveries: number;
  readonly group: string;
  /** Aborts if the consumer loses the message, or the client is closed. A drain does not. */
  readonly signal: AbortSignal;
}

export interface ConsumeOptions {
  /** How many handlers run at once; by default 1. */
  concurrency?: number;
  /** How many further messages may wait for a handler; by default 0. */
  prefetch?: number;
  /** For which the consumer hides a message at a time; by default 30 s. */
  visibility?: Duration;
  /** Before a failed message returns. By default it doubles from 1 s to about five minutes. */
  retryDelay?: Duration;
  /** Drains: the running handlers finish, their outcomes are reported, and `consume` resolves. */
  signal?: AbortSignal;
}

export const CONSUME_OPTIONS: Kinds<ConsumeOptions> = {
  concurrency: "a number",
  prefetch: "a number",
  visibility: "any",
  retryDelay: "any",
  ...SIGNAL,
};

function receipts(deliveries: Delivery[]): string[] {
  return deliveries.map((each) => each.message.receipt);
}

/**
 * Carries out the steps of `Holdings`. Takes, acks and extensions each have their own call, so that
 * neither a handler nor a waiting take delays an ack or an extension.
 */
export class Consumer {
  readonly #connection: Connection;
  readonly #queue: string;
  readonly #options: HandleOptions;
  readonly #handler: (message: Message) => unknown;
  readonly #subject: string;
  readonly #visibilityMs: number;
  readonly #retryDelayMs?: number;
  readonly #holdings: Holdings;
  readonly #own: RenewedSession; // Its end returns a message whose delivery the consumer missed.
  readonly #stopping: Linked;
  readonly #busy = new Set<"supply" | "ack" | "extend">();
  readonly #done = Promise.withResolvers<undefined>();
  #failure?: { error: unknown }; // The first one.
  #isStepDue = false;
  #isOver = false;
  #ackTimer?: NodeJS.Timeout;

  constructor(
    connection: Connection,
    queue: string,
    options: ConsumeOptions & HandleOptions,
    handler: (message: Message) => unknown,
  ) {
    const { concurrency = 1, prefetch = 0, visibility = 30_000 } = options;
    if (prefetch !== 0) positiveInteger(prefetch, "prefetch");
    this.#visibilityMs = positiveInteger(milliseconds(visibility, "visibility"), "visibility");
    this.#retryDelayMs = optionalMs(options.retryDelay, "retryDelay");
    this.#holdings = new Holdings({
      concurrency: positiveInteger(concurrency, "concurrency"),
      prefetch,
      visibilityMs: this.#visibilityMs,
    });
    this.#connection = connection;
    this.#queue = queue;
    this.#options = options;
    this.#handler = handler;
    this.#subject = `the consumer of the queue ${queue}`;
    this.#own = new RenewedSession(connection);
    this.#stopping = new Linked([options.signal]);
  }

  async run(): Promise<void> {
    using stopping = this.#stopping;
    const { closed } = this.#connection;
    const forget = onAbort([stopping.signal, closed], () => {
      this.#changed();
    });
    const timer = setInterval(
      () => {
        this.#tick();
      },
      Math.min(CHECK_MS, this.#visibilityMs / 6),
    );
    this.#changed();
    await this.#done.promise;
    forget();
    clearInterval(timer);
    clearTimeout(this.#ackTimer);
    await this.#own.close();
    closed.throwIfAborted();
    if (this.#failure) throw this.#failure.error;
  }

  /** The handlers that end in one turn of the event loop share a call. */
  #changed(): void {
    if (this.#isStepDue) return;
    this.#isStepDue = true;
    setImmediate(() => {
      this.#isStepDue = false;
      this.#step();
    });
  }

  #step(): void {
    const holdings = this.#holdings,
      { closed } = this.#connection;
    if (this.#stopping.signal.aborted && holdings.phase === "taking") holdings.phase = "draining";
    if ((this.#isOver ||= holdings.isDone || closed.aborted)) {
      this.#lose([...holdings.running], "the client is closed");
      this.#done.resolve(undefined);
      return;
    }
    let hasStarted = false;
    for (let delivery; (delivery = holdings.start()); hasStarted = true)
      void this.#handle(delivery);
    if (hasStarted) {
      // A handler that returns at once lets the next take carry its ack.
      this.#changed();
      return;
    }
    if (!this.#busy.has("supply")) {
      const { take, release, extend } = holdings.nextRequest(),
        signals = [this.#stopping.signal];
      if (take) this.#spawn("supply", this.#take(take));
      if (release) this.#spawn("supply", this.#release(release));
      if (extend) {
        // The consumer needs this extension, so maxOutage applies.
        this.#spawn(
          "supply",
          this.#connection
            .retry(this.#subject, signals, () => this.#extend(extend))
            .catch((error: unknown) => {
              if (!signals[0].aborted) throw error;
            }),
        );
      }
    }
    const acks = this.#busy.has("ack") ? undefined : holdings.beginAcks();
    if (acks) {
      this.#spawn(
        "ack",
        this.#report(
          acks,
          async (queues) =>
            (await queues.ack({ queue: this.#queue, receipts: receipts(acks) })).stale,
        ).finally(() => {
          holdings.endReturn(acks);
        }),
      );
    } else if (!this.#busy.has("ack") && holdings.ackDelayMs < Infinity) {
      this.#ackTimer ??= setTimeout(
        () => {
          this.#ackTimer = undefined;
          this.#changed();
        },
        Math.max(holdings.ackDelayMs, 1),
      );
    }
  }

  #tick(): void {
    const due = this.#busy.has("extend") ? [] : this.#holdings.dueForExtension();
    if (due.length > 0) {
      this.#spawn(
        "extend",
        this.#extend(due).catch((error: unknown) => {
          if (hasCode(error, "no_node", "auth_failed", "no_auth"))
            this.#lose(due, messageOf(error));
        }),
      );
    }
    this.#changed();
  }

  #spawn(kind: "supply" | "ack" | "extend", call: Promise<void>): void {
    this.#busy.add(kind);
    void call
      .catch((error: unknown) => {
        this.#fail(error);
      })
      .then(() => {
        this.#busy.delete(kind);
        this.#changed();
      });
  }

  /** Lets the running handlers finish, and then makes `run` throw. */
  #fail(error: unknown): void {
    this.#failure ??= { error };
    this.#holdings.phase = "aborting";
    this.#stopping.abort();
  }

  #calls(sender: Sender, signal?: AbortSignal, endWait?: AbortSignal): Queues {
    return new Queues(
      via(sender, { isUrgent: true, signals: [signal], endWait, isIdle: true }),
      this.#options.component,
    );
  }

  async #handle(delivery: Delivery): Promise<void> {
    const { id, deliveries, group } = delivery.message;
    let needsAck = false;
    try {
      while (isTurnOver()) await nextTurn();
      await this.#handler({
        id,
        deliveries,
        group,
        data: this.#decode(delivery),
        get signal() {
          return (delivery.controller ??= new AbortController()).signal;
        },
      });
      needsAck = true;
    } catch (error) {
      delivery.needsExtension = false;
      await this.#nack(delivery, error).catch((failure: unknown) => {
        this.#fail(failure);
      });
    }
    this.#holdings.end(delivery, needsAck);
    this.#changed();
  }

  #decode({ message }: Delivery): unknown {
    try {
      return decodeValue(message.data, this.#options.format ?? "json");
    } catch (error) {
      throw new Permanent(
        `the message is not JSON (${messageOf(error)}); give the queue's handle ` +
          'the format "text" or "bytes"',
      );
    }
  }

  async #nack(delivery: Delivery, error: unknown): Promise<void> {
    if (this.#isOver) return;
    const { id, receipt } = delivery.message,
      permanent = findCause(error, Permanent) && true;
    const later = permanent ? undefined : findCause(error, RetryLater);
    if (!later)
      this.#connection.log(`the handler of message ${id} has failed: ${messageOf(error)}`);
    await this.#report([delivery], async (queues) => {
      try {
        const { dead } = await queues.nack({
          queue: this.#queue,
          receipt,
          permanent,
          reason: errorText(messageOf(error)),
          delay_ms: later ? Math.min(later.delayMs, MAX_DELAY_MS) : this.#retryDelayMs,
        });
        if (later && dead) {
          this.#connection.log(
            `message ${id} is a dead letter in spite of RetryLater, because it ` +
              "has reached the queue's max_deliveries",
          );
        }
        return [];
      } catch (refusal) {
        if (hasCode(refusal, "fenced")) return [receipt];
        throw refusal;
      }
    });
  }

  /** `call` returns the stale receipts. A drain waits one session timeout for an outage to end. */
  async #report(
    deliveries: Delivery[],
    call: (queues: Queues) => Promise<string[]>,
  ): Promise<void> {
    using limit = new Linked([this.#stopping.signal], this.#connection.sessionTimeoutMs);
    try {
      this.#warnOfStale(
        deliveries,
        await this.#connection.retry(this.#subject, [limit.signal], () =>
          call(this.#calls(this.#own, limit.signal)),
        ),
      );
    } catch (cause) {
      if (!limit.signal.aborted) throw cause;
      throw new TroupeError(
        "outcome_unknown",
        `${this.#subject} has stopped in an outage, so its ` +
          `last messages, from ${deliveries[0].message.id} on, may be delivered again`,
        { cause },
      );
    }
  }

  #warnOfStale(deliveries: Delivery[], stale: string[]): void {
    for (const { message } of deliveries.filter((each) => stale.includes(each.message.receipt))) {
      this.#connection.log(
        `${this.#subject} had lost message ${message.id} when its handler ` +
          "ended; the queue may deliver it again",
      );
    }
  }

  async #take({ count, acks, waits }: Take): Promise<void> {
    const holdings = this.#holdings,
      { signal } = this.#stopping;
    // An aborted take could waste deliveries and hide the outcome of acks, so it may finish.
    using limit = new Linked(
      [signal],
      acks.length ? this.#connection.sessionTimeoutMs : 2 * POLL_MS,
    );
    try {
      await this.#connection.retry(this.#subject, [signal], async () => {
        const session = await this.#own.get([signal]),
          sentAt = now();
        signal.throwIfAborted();
        const taken = await this.#calls(session, limit.signal, waits ? signal : undefined)
          .take({
            queue: this.#queue,
            max: Math.min(count, holdings.batch.count),
            acks: acks.length ? receipts(acks) : undefined,
            visibility_ms: this.#visibilityMs,
            release_with_session: true,
            wait_ms: waits ? POLL_MS : 0,
          })
          .catch((error: unknown) => {
            if (isInterruption(error)) holdings.batch.failed();
            throw error;
          });
        this.#warnOfStale(acks, taken.stale);
        holdings.endTake(taken.messages, session, sentAt);
      });
    } catch (error) {
      // The cause, such as a full quota, may not concern the acks. The next take has none.
      const wereAcksRefused = acks.length > 0 && error instanceof TroupeError && error.status !== 0;
      holdings.failTake(wereAcksRefused);
      if (!wereAcksRefused && !signal.aborted) throw error;
    }
  }

  /** Waits for no outage, because the server also takes the messages back by itself. */
  async #release(deliveries: Delivery[]): Promise<void> {
    const messages = `${deliveries.length} prefetched messages`;
    if (this.#holdings.phase === "taking") {
      this.#connection.log(
        `${this.#subject} returns ${messages}, because no handler has ended ` +
          `for ${MAX_STALL_MS / 1000} s`,
      );
    }
    try {
      await this.#calls(this.#own).release({ queue: this.#queue, receipts: receipts(deliveries) });
    } catch (error) {
      this.#connection.log(
        `${this.#subject} cannot return ${messages}, so their deliveries ` +
          `count: ${messageOf(error)}`,
      );
    }
    this.#holdings.endReturn(deliveries);
  }

  async #extend(deliveries: Delivery[]): Promise<void> {
    for (let start = 0; start < deliveries.length; start += MAX_BATCH) {
      const batch = deliveries.slice(start, start + MAX_BATCH);
      const session = await this.#own.get(),
        sentAt = now();
      const { stale } = await this.#calls(session).extendMany({
        queue: this.#queue,
        receipts: receipts(batch),
        visibility_ms: this.#visibilityMs,
      });
      this.#lose(
        batch.filter((each) => stale.includes(each.message.receipt)),
        "the queue has taken it back",
      );
      for (const each of batch) [each.session, each.confirmedAt] = [session, sentAt];
    }
  }

  #lose(deliveries: Delivery[], reason: string): void {
    for (const delivery of deliveries) {
      const { id } = delivery.message;
      if (this.#holdings.running.has(delivery)) {
        (delivery.controller ??= new AbortController()).abort(
          new TroupeError("cancelled", `message ${id} is lost: ${reason}`),
        );
      }
      if (this.#holdings.lose(delivery)) {
        this.#connection.log(`${this.#subject} skips the prefetched message ${id}: ${reason}`);
      }
    }
  }
}
