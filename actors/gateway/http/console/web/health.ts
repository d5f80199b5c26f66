// Watches the server's health, and explains an outage in a banner.
import type { Child } from "troupe/console";
import { json } from "./api";
import { h, redraw } from "./toolkit/dom";
import { notice } from "./toolkit/widgets";

export interface FindingObject {
  name: string;
  path: string;
  /** A whole sentence. */
  text: string;
}

export interface Finding {
  name: string;
  /** "recipe" for an application's trouble. */
  check: string;
  severity: string;
  message: string;
  advice: string;
  /** Empty if the finding concerns the whole ensemble. */
  members?: number[];
  /** Only findings of recipes have these three. */
  mount?: string;
  objects?: FindingObject[];
  more_objects?: number;
}

/** The evidence of a server that follows a ZooKeeper ensemble. */
export interface Trial {
  serving: boolean;
  members: string;
  leader: string;
  following_ms: number;
  lag_ms: number;
  verified: number;
  mismatches: number;
}

export interface Health {
  status: string;
  reason: string | null;
  mode?: string;
  trial?: Trial;
  findings: Finding[];
  ensemble_findings: Finding[];
}

export const banner = h("div", { class: "banner", "aria-live": "assertive" });

export function loadHealth(signal?: AbortSignal): Promise<Health> {
  return json<Health>("/health", { alsoAccept: 503, timeoutMs: 4000, signal });
}

function explain(health: Health | null): Child {
  const say = (tone: "bad" | "warn", title: string, text: string | null): Child =>
    notice(tone, h("strong", null, title), " ", text);
  if (!health?.status) {
    return say("bad", "Connection lost.",
      `${location.host} does not answer. The page shows the last known state and keeps trying.`);
  }
  switch (health.status) {
  case "serving":
    return null;
  case "starting":
    if (health.trial) return say("bad", "No verified copy:", health.reason);
    return say("bad", "No quorum.", "This server has no leader, or is still starting. " +
      "The page resumes when a majority of the members is connected.");
  case "read_only":
    return say("warn", "Read-only:", health.reason);
  case "stopping":
    return say("warn", "The server is stopping.", null);
  default:
    return say("warn", "Degraded:", health.reason);
  }
}

/** Polls for ever. Calls `onChange` whenever the server answers with another state than before. */
export async function watchHealth(onChange: () => void): Promise<never> {
  let previous: string | undefined;
  for (;;) {
    const health = await loadHealth().catch(() => null);
    const state = `${health?.status} ${health?.reason}`;
    if (state !== previous) {
      redraw(banner, explain(health));
      if (health && previous !== undefined) onChange();
    }
    previous = state;
    await new Promise(resolve => setTimeout(resolve, 1000));
  }
}
