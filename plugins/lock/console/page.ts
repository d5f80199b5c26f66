// The console's page for locks, semaphores and elections.

import type { Child, Column, Context, Page, Tile } from "troupe/console";
import { Claim, Listing, Lock, clientName, holders, lockName, waiters } from "./model";
import { waitGraph } from "./wait_graph";

const MAX_ROWS = 200;

function kindOf(lock: Lock): string {
  if (lock.semaphore) return "semaphore";
  const kind = lock.claims[0]?.kind ?? "";
  return kind === "leader" ? "election" : kind === "read" || kind === "write" ? "read/write" : kind;
}

async function revoke(context: Context, lock: Lock, claim: Claim): Promise<void> {
  const { ui } = context;
  await ui.form({
    title: `Revoke ${lockName(context, lock)}?`,
    body: `This asks ${clientName(context, claim)} to release the lock with token ${claim.token}.`,
    action: "Revoke",
    danger: true,
  }, [{
    name: "force", label: "Take the lock away now", kind: "checkbox",
    help: "The holder may still be working. Only its fencing token then protects your data.",
  }], async ({ force }) => {
    await context.call("revoke", { path: lock.path, token: claim.token, force: force !== "" });
    ui.toast(force ? "The lock was taken away." : "The holder was asked to release the lock.");
  });
}

function revokeButton(context: Context, lock: Lock, claim: Claim): Child {
  return claim.holds && !lock.semaphore &&
    context.ui.button("Revoke", () => revoke(context, lock, claim), "danger");
}

function claimState({ ui }: Context, claim: Claim): Child {
  if (claim.ghost) return ui.badge("lock delay", "warn");
  if (claim.deadlocked) return ui.badge("deadlocked", "bad");
  if (!claim.holds) return ui.badge("waiting", "warn");
  return claim.data === "__REVOKE__" ? ui.badge("asked to release", "warn")
    : ui.badge("held", "good");
}

function warnings(context: Context, { locks, truncated }: Listing): Child {
  const { ui } = context;
  const deadlocked = locks.filter(lock => lock.claims.some(claim => claim.deadlocked));
  return [
    deadlocked.length > 0 && ui.notice("bad", "Deadlock: the clients of ",
      deadlocked.map(lock => lockName(context, lock)).join(", "),
      " wait for each other. Revoke one of these locks by force."),
    locks.filter(lock => lock.problem).slice(0, 5).map(lock =>
      ui.notice("bad", `${lockName(context, lock)}: ${lock.problem}`)),
    truncated && ui.notice("warn", "There are too many claims to list them all."),
  ];
}

function lockTable(context: Context, locks: Lock[]): Child {
  const { ui } = context;
  const holder = (lock: Lock): Child => {
    const all = holders(lock);
    if (lock.semaphore) return `${all.length} of ${lock.permits || "unknown"} permits`;
    return all.length === 1 ? clientName(context, all[0]) : `${all.length} holders`;
  };
  const sole = (cell: (claim: Claim, lock: Lock) => Child) => (lock: Lock): Child =>
    holders(lock).length === 1 && cell(holders(lock)[0], lock);
  const shown = [...locks].sort((left, right) => waiters(right).length - waiters(left).length)
    .slice(0, MAX_ROWS);
  return ui.card(shown.length < locks.length ? `The ${MAX_ROWS} busiest locks` : null, ui.table([
    ["Lock", lock =>
      ui.link(context.href("lock", lockName(context, lock)), lockName(context, lock))],
    ["Kind", kindOf],
    ["Held by", holder],
    ["Token", sole(claim => ui.h("span", { class: "mono" }, claim.token))],
    ["Requested", sole(claim => ui.time(claim.since_ms))],
    ["Waiters", lock => waiters(lock).length, "right"],
    ["", sole((claim, lock) => revokeButton(context, lock, claim)), "right"],
  ], shown));
}

function listView(context: Context): Child {
  const { ui } = context;
  return [
    ui.header("Locks", { subtitle: context.recipe.mount }),
    context.live(() => context.call<Listing>("list"), listing => {
      const { locks } = listing;
      if (locks.length === 0 && !listing.truncated) {
        return ui.card(null, ui.empty("No locks are held",
          "A lock appears here while a client holds it or waits for it.",
          "troupe lock backup -- sleep 60"));
      }
      const waiting = locks.flatMap(waiters).length;
      return [
        warnings(context, listing),
        ui.stats([["Locks in use", locks.length], ["Holders", locks.flatMap(holders).length],
          ["Waiters", waiting, waiting > 0 ? "warn" : undefined]]),
        lockTable(context, locks),
        waitGraph(context, locks),
      ];
    }),
  ];
}

function claimTable(context: Context, lock: Lock): Child {
  const { ui } = context;
  const columns: Column<Claim>[] = [
    ["Client", claim => clientName(context, claim)],
    ["State", claim => claimState(context, claim)],
    ["Kind", claim => lock.semaphore ? "permit" : claim.kind],
    ["Token", claim => claim.holds && ui.h("span", { class: "mono" }, claim.token)],
    ["Session", claim => !claim.ghost && ui.link(context.sessionHref(claim.session),
      ui.h("span", { class: "mono" }, ui.format.hex(claim.session)))],
    ["Protocol", claim => !claim.ghost && (claim.native ? "Troupe" : "ZooKeeper")],
    ["Requested", claim => ui.time(claim.since_ms)],
    ["", claim => revokeButton(context, lock, claim), "right"],
  ];
  const more = lock.claims.length > MAX_ROWS ? ` (the first ${MAX_ROWS})` : "";
  return ui.card(`Holders and waiters${more}`, ui.table(columns, lock.claims.slice(0, MAX_ROWS)));
}

function lockView(context: Context, name: string): Child {
  const { ui } = context;
  const path = `${context.recipe.mount}/${name}`;
  return [
    ui.header(name, {
      trail: [["Locks", context.href()]], subtitle: ui.link(context.treeHref(path), path),
    }),
    context.live(() => context.call<Listing>("list", { path }), listing => {
      const lock = listing.locks.find(one => one.path === path);
      return [
        warnings(context, listing),
        lock ? [claimTable(context, lock), waitGraph(context, [lock])]
          : ui.card(null, ui.empty("This lock is free", "No client holds it or waits for it.")),
      ];
    }),
  ];
}

async function tile(context: Context): Promise<Tile> {
  const { locks, truncated } = await context.call<Listing>("list");
  const deadlocked = locks.filter(lock => lock.claims.some(claim => claim.deadlocked));
  return { partial: truncated, figures: [
    { label: "In use", count: locks.length },
    { label: "Waiters", count: locks.flatMap(waiters).length },
    { label: "Deadlocked", count: deadlocked.length, trouble: "bad" },
  ] };
}

const page: Page = {
  title: "Locks",
  icon: "M5 11h14v10H5zM8 11V7a4 4 0 0 1 8 0v4M12 15v2",
  tile,
  render(context) {
    const { ui, route: [view, ...path] } = context;
    if (view === undefined) return listView(context);
    if (view === "lock" && path.length > 0) return lockView(context, path.join("/"));
    return [ui.header("Locks"),
      ui.empty("No such page", ui.link(context.href(), "Show all locks"))];
  },
};
export default page;
