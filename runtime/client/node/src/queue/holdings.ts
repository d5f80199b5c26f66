import type { Message } from "../api/queues_gen.ts";
import { BatchLimit, dataBytes } from "../core/batch_limit.ts";
import type { Session } from "../core/session.ts";
import { now, since } from "../core/time.ts";

export const MAX_BATCH = 500; // The server's limit for the messages of one call.
export const MAX_STALL_MS = 30_000; // Prefetched messages go back if no handler ends for this long.
const FIRST_TAKE = 16; // On a slow link, a larger batch could outlast its visibility timeout.
const MAX_ACK_DELAY_MS = 50; // An ack waits this long for a take that can carry it.
const REFUSAL_MEMORY_MS = 60_000; // After a refused take with acks, they go alone for this long.

export interface Delivery {
  message: Message;
  /** Its end returns the message. */
  session: Session;
  /** The visibility timeout began no earlier. */
  confirmedAt: number;
  /** No handler was free when the message arrived. */
  isPrefetched: boolean;
  /** False once the message is lost, handled or released. */
  needsExtension: boolean;
  /** Set once the handler has asked for its signal, or the message is lost. */
  controller?: AbortController;
}

export interface Take {
  count: number;
  acks: Delivery[];
  waits: boolean;
}

export interface Limits {
  concurrency: number;
  prefetch: number;
  visibilityMs: number;
}

/**
 * The messages of a consumer, and the rules for its next step. It sends nothing.
 *
 * A message is waiting, then running, then finished, and then in a call that acknowledges it. The
 * server delivers a group's next message only after the last one, so the groups stay in order.
 */
export class Holdings {
  /** A draining consumer takes nothing, and an aborting one also starts no handler. */
  phase: "taking" | "draining" | "aborting" = "taking";
  readonly batch: BatchLimit;
  readonly running = new Set<Delivery>(); // A failed message stays until its nack is answered.
  readonly #limits: Limits;
  #waiting: Delivery[] = [];
  #finished: Delivery[] = [];
  #acksDueAt = 0;
  #returning = 0; // The messages in calls of ack and release.
  #take?: Take;
  #wasEmpty = false; // The last take.
  #acksRefusedUntil = -Infinity;
  #progressAt = 0; // When messages last arrived, or a handler last began or ended.
  #isSlow = false; // After a stall, nothing is prefetched until a handler ends sooner.
  #isAlone = false; // The running message must not have a neighbour.

  constructor(limits: Limits) {
    this.#limits = limits;
    this.batch = new BatchLimit(FIRST_TAKE, MAX_BATCH, limits.visibilityMs / 4);
  }

  get isDone(): boolean {
    return this.phase !== "taking" && !this.#take && this.#waiting.length + this.#started === 0;
  }

  get #started(): number {
    return this.running.size + this.#finished.length + this.#returning;
  }

  /** Returns the message whose handler is due. `end` must follow. */
  start(): Delivery | undefined {
    const first = this.#waiting.at(0);
    if (
      !first ||
      this.phase === "aborting" ||
      this.running.size >= this.#limits.concurrency ||
      (first.message.alone && this.#started > 0) ||
      (first.isPrefetched && (this.phase === "draining" || this.#isInDoubt(first)))
    ) {
      return undefined;
    }
    this.running.add(first);
    [this.#isAlone, this.#progressAt] = [first.message.alone, now()];
    return this.#waiting.shift();
  }

  end(delivery: Delivery, needsAck: boolean): void {
    this.running.delete(delivery);
    this.#isSlow &&= since(this.#progressAt) >= MAX_STALL_MS;
    [this.#isAlone, this.#progressAt] = [false, now()];
    if (needsAck && this.#finished.push(delivery) === 1) this.#acksDueAt = now() + MAX_ACK_DELAY_MS;
  }

  /** Returns the next call that supplies or removes waiting messages. Only one runs at a time. */
  nextRequest(): { take?: Take; release?: Delivery[]; extend?: Delivery[] } {
    const first = this.#waiting.at(0);
    if (this.phase !== "taking") return { release: this.#beginRelease() };
    if (!first) return { take: this.#beginTake() };
    if (!first.isPrefetched) return {};
    if (this.running.size > 0 && since(this.#progressAt) >= MAX_STALL_MS) {
      this.#isSlow = true;
      return { release: this.#beginRelease() };
    }
    return this.#isInDoubt(first) ? { extend: this.#extendable() } : {};
  }

  endTake(messages: Message[], session: Session, sentAt: number): void {
    const free = this.#limits.concurrency - this.running.size;
    this.#waiting = messages.map((message, index) => ({
      message,
      session,
      confirmedAt: sentAt,
      needsExtension: true,
      isPrefetched: index >= free || (message.alone && this.#started > 0),
    }));
    [this.#take, this.#wasEmpty] = [undefined, messages.length === 0];
    if (this.#wasEmpty) return;
    this.#progressAt = now();
    this.batch.arrived(messages.length, dataBytes(messages), since(sentAt));
  }

  /** Leaves the take's acks to `beginAcks`. */
  failTake(wereAcksRefused: boolean): void {
    this.#finished.unshift(...(this.#take?.acks ?? []));
    [this.#take, this.#acksDueAt] = [undefined, now()];
    if (wereAcksRefused) this.#acksRefusedUntil = now() + REFUSAL_MEMORY_MS;
  }

  /** Returns the messages that need a call of ack. `endReturn` must follow. */
  beginAcks(): Delivery[] | undefined {
    if (this.ackDelayMs > 0) return undefined;
    const acks = this.#finished.splice(0, MAX_BATCH);
    this.#returning += acks.length;
    return acks;
  }

  /** How long the finished messages may still wait for a take. */
  get ackDelayMs(): number {
    if (this.#finished.length === 0) return Infinity;
    const first = this.#waiting.at(0);
    return this.phase !== "taking" ||
      this.#take?.waits ||
      (first ? first.message.alone : now() < this.#acksRefusedUntil)
      ? 0
      : this.#acksDueAt - now();
  }

  /** Ends a call of ack or release, whatever its outcome is. */
  endReturn(deliveries: Delivery[]): void {
    this.#returning -= deliveries.length;
  }

  /** Returns all messages if one is due. An extension also moves them to a new session. */
  dueForExtension(): Delivery[] {
    const all = this.#extendable();
    return all.some((each) => this.#isInDoubt(each, 1 / 3)) ? all : [];
  }

  /** Drops a message that cannot be extended, and returns whether it was still waiting. */
  lose(lost: Delivery): boolean {
    lost.needsExtension = false;
    return this.#removeWaiting((each) => each === lost).length > 0;
  }

  #beginTake(): Take | undefined {
    const { concurrency, prefetch } = this.#limits;
    const acks = now() < this.#acksRefusedUntil ? 0 : Math.min(this.#finished.length, MAX_BATCH);
    const room = concurrency - this.#started + acks + (this.#isSlow ? 0 : prefetch);
    if (room <= 0 || this.#isAlone) return undefined;
    // A waiting take forces the next acks into calls of their own.
    const waits = acks === 0 && (this.#wasEmpty || this.#started === 0);
    return (this.#take = {
      count: Math.min(room, this.batch.count),
      acks: this.#finished.splice(0, acks),
      waits,
    });
  }

  #beginRelease(): Delivery[] | undefined {
    const released = this.#removeWaiting((each) => each.isPrefetched || this.phase === "aborting");
    this.#returning += released.length;
    return released.length > 0 ? released : undefined;
  }

  #removeWaiting(matches: (delivery: Delivery) => boolean): Delivery[] {
    const removed = this.#waiting.filter(matches);
    this.#waiting = this.#waiting.filter((each) => !matches(each));
    for (const each of removed) each.needsExtension = false;
    return removed;
  }

  #extendable(): Delivery[] {
    return [...this.running, ...this.#waiting].filter((each) => each.needsExtension);
  }

  /** Returns whether another consumer may get the message before the next extension. */
  #isInDoubt({ session, confirmedAt }: Delivery, share = 1 / 2): boolean {
    return session.signal.aborted || since(confirmedAt) >= this.#limits.visibilityMs * share;
  }
}
