import { Queues } from "../api/queues_gen.ts";
import { checkHandler, checkOptions, type Kinds, SIGNAL } from "../core/checks.ts";
import { type Connection, via } from "../core/connection.ts";
import { type Duration, optionalMs } from "../core/time.ts";
import { isResultGone } from "../errors.ts";
import { encodeValue, type HandleOptions, type SignalOptions } from "../format.ts";
import { CONSUME_OPTIONS, type ConsumeOptions, Consumer, type Message } from "./consumer.ts";

export interface PutOptions {
  /** Another put with this id adds nothing within the mount's `dedup_window`. */
  dedupId?: string;
  delay?: Duration;
  /** Messages of one group are delivered one at a time, in the order of their puts. */
  group?: string;
  /** From 0 to 999. Lower numbers are delivered first. */
  priority?: number;
  /** The message is dropped if it still waits this long after the put. */
  ttl?: Duration;
}

const PUT_OPTIONS: Kinds<PutOptions> = {
  dedupId: "a string",
  delay: "any",
  group: "a string",
  priority: "a number",
  ttl: "any",
};
const MESSAGE_FIELDS = { data: "any", ...PUT_OPTIONS } as const;

/** A work queue. The first put creates it. */
export class Queue<Data = unknown> {
  readonly name: string;
  readonly #connection: Connection;
  readonly #options: HandleOptions;

  /** @internal */
  constructor(connection: Connection, name: string, options: HandleOptions) {
    this.name = name;
    this.#connection = connection;
    this.#options = options;
  }

  /** Adds a message once. Returns its id, which is empty if the server has lost it for a retry. */
  async put(data: Data, options: PutOptions & SignalOptions = {}): Promise<string> {
    checkOptions("put", options, { ...PUT_OPTIONS, ...SIGNAL });
    const { signal, ...fields } = options;
    return (await this.putMany([{ ...fields, data }], { signal }))[0];
  }

  /** Adds up to 500 messages atomically, and returns their ids. */
  async putMany(
    inputs: readonly (PutOptions & { data: Data })[],
    options: SignalOptions = {},
  ): Promise<string[]> {
    checkOptions("putMany", options, SIGNAL);
    for (const input of inputs) checkOptions("a message", input, MESSAGE_FIELDS);
    const { format = "json", component } = this.#options;
    const messages = inputs.map(({ data, dedupId, delay, group, priority, ttl }) => ({
      data: encodeValue(data, format),
      dedup_id: dedupId,
      group,
      priority,
      delay_ms: optionalMs(delay, "delay"),
      ttl_ms: optionalMs(ttl, "ttl"),
    }));
    if (messages.some((message) => message.ttl_ms === 0)) {
      throw new RangeError("a ttl of 0 would never expire; pass at least 1 ms, or omit it");
    }
    if (messages.length === 0) return [];
    try {
      return (
        await new Queues(via(this.#connection.shared), component).put(
          { queue: this.name, messages },
          options,
        )
      ).ids;
    } catch (error) {
      if (!isResultGone(error)) throw error;
      this.#connection.log(
        `the put to the queue ${this.name} has succeeded, but its ids are ` +
          "lost; raise max_retry_bytes of tree.znode",
      );
      return messages.map(() => "");
    }
  }

  /**
   * Calls `handler` for each message, also across outages, and keeps the message hidden meanwhile.
   * A return acknowledges it, and an error redelivers it; see `Permanent` and `RetryLater`.
   */
  async consume(
    handler: (message: Message<Data>) => unknown,
    options: ConsumeOptions = {},
  ): Promise<void> {
    checkHandler("consume(handler, options)", handler);
    checkOptions("consume", options, CONSUME_OPTIONS);
    await new Consumer(
      this.#connection,
      this.name,
      { ...this.#options, ...options },
      handler as (message: Message) => unknown,
    ).run();
  }
}
