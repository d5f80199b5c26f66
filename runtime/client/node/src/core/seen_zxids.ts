const MAX_EPOCHS = 8;

/**
 * The highest zxid of each recent epoch. A session sends them, and expires if a restore has lost
 * one. One maximum would not do: a read without a session can return a zxid from after the restore
 * before the server has checked the lost one.
 */
export class SeenZxids {
  /** Grows with each new zxid. */
  mark = 0;
  #entries: { zxid: bigint; mark: number }[] = [];

  note(zxid: bigint): void {
    const known = this.#entries.find((entry) => entry.zxid >> 32n === zxid >> 32n);
    if (known && known.zxid >= zxid) return;
    const others = this.#entries.filter((entry) => entry !== known).slice(1 - MAX_EPOCHS);
    this.#entries = [...others, { zxid, mark: ++this.mark }];
  }

  hasEpochAfter(zxid: bigint): boolean {
    return this.#entries.some((entry) => entry.zxid >> 32n > zxid >> 32n);
  }

  /** Returns the Troupe-Last-Zxid of a session that was opened at `mark`. */
  since(mark: number): string {
    return this.#entries
      .filter((entry) => entry.mark > mark)
      .map((entry) => entry.zxid)
      .join();
  }
}
