// One visit to one URL of the console.
import type { Child } from "troupe/console";
import { live } from "./toolkit/live";

export function href(...route: string[]): string {
  return "#/" + route.map(encodeURIComponent).join("/");
}

export function treeHref(path: string, query: Record<string, string> = {}): string {
  const text = new URLSearchParams(Object.entries(query).filter(([, value]) => value)).toString();
  return href("tree", ...path.split("/").filter(Boolean)) + (text && "?" + text);
}

export function sessionHref(id: string): string {
  return href("sessions", id);
}

function decode(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment;  // A typed URL may contain a bare percent sign.
  }
}

export class Visit {
  /** The first segment of the URL, which selects the view. */
  readonly section: string;
  /** The other segments. */
  readonly route: string[];
  readonly query: URLSearchParams;
  readonly signal: AbortSignal;

  constructor(hash: string, signal: AbortSignal) {
    const [path, ...query] = hash.replace(/^#\/?/, "").split("?");
    const [section, ...route] = path.replace(/\/$/, "").split("/").map(decode);
    this.section = section || "overview";
    this.route = route;
    this.query = new URLSearchParams(query.join("?"));
    this.signal = signal;
  }

  live<Value>(load: () => Promise<Value>, draw: (value: Value) => Child,
              intervalMs?: number): HTMLElement {
    return live(this.signal, load, draw, intervalMs);
  }
}
