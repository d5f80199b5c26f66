// The wait-for graph: a client points to the lock that it waits for, and a lock to its holders.

import type { Child, Context, GraphEdge, GraphNode } from "troupe/console";
import { Claim, Lock, clientName, holders, lockName, waiters } from "./model";

const MAX_LOCKS = 20;
const MAX_CLAIMS = 8;

const isDeadlocked = (lock: Lock): boolean => lock.claims.some(claim => claim.deadlocked);

/** Returns null if no client waits. */
export function waitGraph(context: Context, locks: Lock[]): Child {
  const { ui } = context;
  const contended = locks.filter(lock => waiters(lock).length > 0)
    .sort((left, right) => Number(isDeadlocked(right)) - Number(isDeadlocked(left)));
  if (contended.length === 0) return null;
  const stuck = new Set(contended.flatMap(waiters).filter(claim => claim.deadlocked)
    .map(claim => claim.party));
  const nodes = new Map<string, GraphNode>();
  const edges = new Map<string, GraphEdge>();
  let omitted = contended.length > MAX_LOCKS;

  const connect = (lock: Lock, claim: Claim): void => {
    const id = `client ${claim.party}`;
    const tone = stuck.has(claim.party) ? "bad" : claim.holds ? "good" : "warn";
    if (!nodes.has(id) || !claim.holds) {
      const [name, session] = [clientName(context, claim), ui.format.hex(claim.session)];
      nodes.set(id, {
        id, tone, label: name === session ? "client" : name, detail: session,
        href: claim.ghost ? undefined : context.sessionHref(claim.session),
      });
    }
    const [from, to] = claim.holds ? [lock.path, id] : [id, lock.path];
    const inCycle = claim.deadlocked || (claim.holds && tone === "bad" && isDeadlocked(lock));
    edges.set(`${from}\n${to}`, {
      from, to, label: claim.holds ? "held by" : "waits for", tone: inCycle ? "bad" : undefined,
    });
  };

  for (const lock of contended.slice(0, MAX_LOCKS)) {
    const name = lockName(context, lock);
    nodes.set(lock.path, {
      id: lock.path, label: name, detail: lock.semaphore ? "semaphore" : "lock", tone: "info",
      href: context.href("lock", name),
    });
    for (const claims of [waiters(lock), holders(lock)]) {
      const shown = claims.filter((claim, index) => index < MAX_CLAIMS || stuck.has(claim.party));
      omitted ||= shown.length < claims.length;
      shown.forEach(claim => connect(lock, claim));
    }
  }
  return ui.card("Wait-for graph", [
    ui.graph("Wait-for graph", [...nodes.values()], [...edges.values()]),
    omitted && ui.h("p", { class: "muted" }, `The graph shows ${MAX_LOCKS} locks at most, each ` +
      `with its first ${MAX_CLAIMS} holders and waiters.`),
  ]);
}
