const BATCH_TARGET_MS = 2000; // A batch should arrive within this time.
export const SMALL_BATCH_BYTES = 32 << 10; // The size of such a batch is not the cause of a delay.

/**
 * The number of messages that a consumer asks for, or of bytes that a bulk start sends. It shrinks
 * after a slow or failed call, and doubles after a quick one.
 */
export class BatchLimit {
  count: number;
  readonly #maximum: number;
  readonly #targetMs: number;

  constructor(first: number, maximum: number, targetMs = BATCH_TARGET_MS) {
    this.count = first;
    this.#maximum = maximum;
    this.#targetMs = Math.min(targetMs, BATCH_TARGET_MS);
  }

  arrived(count: number, bytes: number, durationMs: number): void {
    if (bytes <= SMALL_BATCH_BYTES || durationMs <= this.#targetMs / 2) {
      this.count = Math.min(Math.max(this.count, 2 * count), this.#maximum);
    } else if (durationMs > this.#targetMs) {
      this.count = Math.floor((count * this.#targetMs) / durationMs) || 1;
    }
  }

  failed(): void {
    this.count = 1;
  }
}

export function dataBytes(messages: readonly { data: Buffer }[]): number {
  return messages.reduce((sum, message) => sum + message.data.length, 0);
}
