// The console's page for trigger rules.

import type { Child, Column, Context, Page, Tile } from "troupe/console";
import { Rule, actionOf, allRules, createRule, deleteRule, pauseButton, purge, redrive, stateOf }
  from "./rule";

interface DeadLetter {
  id: string;
  event: string;
  error: string;
}

/** Says why the rule's events are not done, if there is a known reason. */
function troubleOf({ paused, pending, dead, last_error }: Rule): string {
  return paused || (pending + dead > 0 && last_error ? `Last error: ${last_error}` : "");
}

function listView(context: Context): Child {
  const { ui } = context;
  const columns: Column<Rule>[] = [
    ["Rule", ({ name }) => ui.link(context.href("rule", name), name)],
    ["State", rule => [stateOf(context, rule), ui.h("div", { class: "muted" }, troubleOf(rule))]],
    ["Pattern", ({ path }) => ui.h("span", { class: "mono" }, path)],
    ["Action", rule => actionOf(context, rule)],
    ["Pending", ({ pending }) => ui.format.count(pending), "right"],
    ["Done", ({ done }) => ui.format.count(done), "right"],
    ["Dead letters", ({ dead }) => (dead > 0 ? ui.badge(ui.format.count(dead), "bad") : 0),
      "right"],
    ["", rule => [rule.dead > 0 && ui.button("Redrive", () => redrive(context, rule)),
      pauseButton(context, rule)], "right"],
  ];
  return [
    ui.header("Triggers", { subtitle: context.recipe.mount,
                            actions: ui.button("New rule", () => createRule(context), "primary") }),
    ui.list(context, {
      columns,
      load: async () => ({ rows: await allRules(context), next: "" }),
      name: ({ name }) => name,
      trouble: rule => Number(troubleOf(rule) !== "" || rule.dead > 0),
      empty: ui.empty("No rules yet",
        "A rule turns changes of znodes into messages, runs of a job, or calls of a webhook.",
        "troupe trigger define reload '/config/*' --queue reloads"),
    }),
  ];
}

/** A corrupt dead letter need not be JSON. */
function changeOf({ event }: DeadLetter): string {
  try {
    const fields = JSON.parse(event);
    return `${fields.event} ${fields.path ?? ""}`;
  } catch {
    return "unreadable";
  }
}

function deadLetterCard(context: Context, rule: Rule, letters: DeadLetter[]): Child {
  const { ui } = context;
  const peek = (letter: DeadLetter) => ui.show(`Event ${letter.id}`,
    [ui.properties([["Error", letter.error]]), ui.code(letter.event)]);
  return ui.card("Dead letters", ui.table([
    ["Event", letter => ui.h("span", { class: "mono" }, changeOf(letter))],
    ["Error", ({ error }) => error],
    ["", letter => ui.button("Peek", () => peek(letter)), "right"],
  ], letters, ui.empty("No dead letters", "An event becomes one when its last attempt fails.")),
  rule.dead > 0 && [ui.button("Redrive", () => redrive(context, rule)),
    ui.button("Purge", () => purge(context, rule, true), "danger")]);
}

function ruleSummary(context: Context, rule: Rule): Child {
  const { ui } = context;
  const loss = (label: string, count: number) =>
    [label, ui.format.count(count), count > 0 ? "bad" : undefined] as const;
  const limit = (count: number) => (count > 0 ? ui.format.count(count) : "no limit");
  return [
    rule.paused && ui.notice("warn", ui.h("strong", null, "Paused: "), rule.paused),
    ui.stats([["Pending", ui.format.count(rule.pending)], ["Done", ui.format.count(rule.done)],
      loss("Dead letters", rule.dead), loss("Dropped", rule.dropped), loss("Gaps", rule.gaps)]),
    ui.card("Rule", ui.properties([
      ["State", stateOf(context, rule)],
      ["Pattern", ui.h("span", { class: "mono" }, rule.path)],
      ["Changes", rule.on.join(", ") || "all"],
      ["Action", actionOf(context, rule)],
      ["Owner", rule.owner || "–"],
      ["Attempts per event", limit(rule.max_attempts)],
      ["Actions per minute", limit(rule.max_per_minute)],
      ["Last error", rule.last_error || "–"],
    ]), [
      pauseButton(context, rule),
      rule.pending > 0 && ui.button("Purge pending", () => purge(context, rule, false), "danger"),
      ui.button("Delete", () => deleteRule(context, rule), "danger"),
    ]),
  ];
}

function ruleView(context: Context, name: string, after: string): Child {
  const { ui } = context;
  const describe = () => context.call<Rule>("describe", { name });
  // A user who may read the rule need not have the permission to read its events.
  const loadLetters = () => Promise.all([describe(),
    context.call<{ letters: DeadLetter[]; next: string }>("dead_letters", { name, after })]);
  return [
    ui.header(name, { trail: [["Triggers", context.href()]] }),
    context.live(describe, rule => ruleSummary(context, rule)),
    context.live(loadLetters, ([rule, { letters, next }]) => [
      deadLetterCard(context, rule, letters),
      ui.pages(after && context.href("rule", name), next && context.href("rule", name, next)),
    ]),
  ];
}

async function tile(context: Context): Promise<Tile> {
  const { rows, partial } = await context.ui.collect<Rule>(context, "list", "rules");
  const total = (field: "pending" | "dead") => rows.reduce((sum, rule) => sum + rule[field], 0);
  return { partial, figures: [
    { label: "Rules", count: rows.length },
    { label: "Pending", count: total("pending") },
    { label: "Paused", count: rows.filter(({ paused }) => paused).length, trouble: "warn" },
    { label: "Dead letters", count: total("dead"), trouble: "bad" },
  ] };
}

const page: Page = {
  title: "Triggers",
  icon: "M13 3 5 13.5h6L10 21l9-11h-6z",
  tile,
  // A finding about a job's on_failure names the job. The list shows its rule first.
  repairHref: (context, _, { name, path }) =>
    (path === `${context.recipe.mount}/${name}` ? context.href("rule", name) : context.href()),
  render(context) {
    const { ui, route: [view, name, after = ""] } = context;
    if (view === undefined) return listView(context);
    if (view === "rule" && name) return ruleView(context, name, after);
    return [ui.header("Triggers"),
      ui.empty("No such page", ui.link(context.href(), "Show all rules"))];
  },
};
export default page;
