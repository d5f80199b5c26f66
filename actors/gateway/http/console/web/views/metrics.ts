// Samples of /metrics, and the rates between them.
import { request } from "../api";

export interface Sample {
  atMs: number;
  /** The sum of each metric over all of its labels. */
  values: Map<string, number>;
}

export async function loadSample(signal: AbortSignal): Promise<Sample> {
  const text = new TextDecoder().decode((await request("/metrics", { signal })).bytes);
  const values = new Map<string, number>();
  for (const [, name, value] of text.matchAll(/^(\w+)(?:\{.*\})? (\S+)$/gm))
    values.set(name, (values.get(name) ?? 0) + Number(value));
  return { atMs: Date.now(), values };
}

/** Derives a value from two consecutive samples. NaN leaves a gap in a chart. */
export type Measure = (before: Sample, after: Sample) => number;

function increase(name: string, before: Sample, after: Sample): number {
  const difference = (after.values.get(name) ?? NaN) - (before.values.get(name) ?? 0);
  return difference >= 0 ? difference : NaN;  // A restart resets a counter.
}

export function perSecond(name: string): Measure {
  return (before, after) => increase(name, before, after) * 1000 / (after.atMs - before.atMs);
}

/** The mean of a histogram of seconds, in milliseconds. */
export function meanMs(name: string): Measure {
  return (before, after) =>
    1000 * increase(name + "_sum", before, after) / increase(name + "_count", before, after);
}
