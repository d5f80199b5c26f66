// A rule as the methods return it (trigger.capnp), and the dialogs and buttons that change it.

import type { Child, Context } from "troupe/console";

const ACTIONS = ["queue", "topic", "job", "webhook", "receiver"] as const;
const VERBS = { queue: "put into the queue", topic: "publish to the topic", job: "run the job",
                webhook: "call", receiver: "post to the receiver" };
const CHANGES = ["created", "changed", "deleted"];

export interface Rule extends Record<typeof ACTIONS[number], string> {
  name: string;
  path: string;
  on: string[];
  max_attempts: number;
  max_per_minute: number;
  paused: string;
  pending: number;
  dead: number;
  done: number;
  dropped: number;
  gaps: number;
  last_error: string;
  owner: string;
}

export function actionOf({ ui }: Context, rule: Rule): Child {
  const kind = ACTIONS.find(name => rule[name]);
  return kind ? [VERBS[kind], " ", ui.h("span", { class: "mono" }, rule[kind])] : "–";
}

export function stateOf({ ui }: Context, { paused, pending, dead, last_error }: Rule): Child {
  if (paused) return ui.badge("paused", "warn");
  if (pending > 0 && last_error) return ui.badge("retrying", "bad");
  return dead > 0 ? ui.badge("active, with failures", "warn") : ui.badge("active", "good");
}

export function pauseButton(context: Context, { name, paused }: Rule): Child {
  return context.ui.button(paused ? "Resume" : "Pause",
    () => context.call(paused ? "resume" : "pause", { name }));
}

export async function createRule(context: Context): Promise<void> {
  const { ui } = context;
  let name = "";
  const created = await ui.form({ title: "Create a rule", action: "Create" }, [
    { name: "name", label: "Name", required: true },
    { name: "path", label: "Pattern", required: true,
      help: "Such as /config/*. The name ** matches any number of names." },
    ...CHANGES.map(change => ({ name: change, label: `When a znode is ${change}`,
                                kind: "checkbox" as const, value: "true" })),
    { name: "action", label: "Action", choices: ACTIONS },
    { name: "target", label: "Name of the queue, topic, job or receiver, or URL of the webhook",
      required: true },
  ], async values => {
    const on = CHANGES.filter(change => values[change]);
    if (on.length === 0) throw new Error("Select at least one kind of change.");
    name = values.name;
    // `define` would replace the rule without asking.
    const rules = await allRules(context);
    if (rules.some(rule => rule.name === name)) throw new Error(`The rule ${name} exists already.`);
    await context.call("define", { name, path: values.path, on, [values.action]: values.target });
  });
  if (created) context.go("rule", name);
}

export async function allRules(context: Context, after = ""): Promise<Rule[]> {
  const { rules, next } = await context.call<{ rules: Rule[]; next: string }>("list", { after });
  return next ? rules.concat(await allRules(context, next)) : rules;
}

export async function deleteRule(context: Context, { name }: Rule): Promise<void> {
  const deleted = await context.ui.form({
    title: `Delete the rule ${name}?`, action: "Delete", danger: true,
    body: "Its pending events and dead letters are deleted too. This cannot be undone.",
  }, [], () => context.call("delete", { name }));
  if (deleted) context.go();
}

export function purge(context: Context, { name }: Rule, dead: boolean): Promise<boolean> {
  const { ui } = context;
  return ui.form({
    title: `Purge the ${dead ? "dead letters" : "pending events"} of ${name}?`,
    body: "Their actions never run. This cannot be undone.", action: "Purge", danger: true,
  }, [], async () => {
    const { events } = await context.call<{ events: number }>("purge", { name, dead });
    ui.toast(`Events purged: ${ui.format.count(events)}`);
  });
}

export function redrive(context: Context, { name, dead }: Rule): Promise<boolean> {
  const { ui } = context;
  return ui.form({
    title: `Redrive the dead letters of ${name}?`, body: "The rule tries their actions again.",
    action: "Redrive",
  }, [], async () => {
    // The actions may fail again, so `remaining` need not reach zero.
    let total = 0;
    for (let more = true; more;) {
      const { moved, remaining } =
        await context.call<{ moved: number; remaining: number }>("redrive", { name });
      total += moved;
      more = moved > 0 && remaining > 0 && total < dead;
    }
    ui.toast(`Events that are pending again: ${ui.format.count(total)}`);
  });
}
