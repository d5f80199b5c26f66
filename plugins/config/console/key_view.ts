// One key: its value, its history with diffs, its rollout and its subscribers.

import type { Child, Context, Tone } from "troupe/console";
import { lineDiff } from "./line_diff";

interface Revision {
  revision: number;
  kind: string;
  author: string;
  time_ms: number;
  message: string;
}

interface Value {
  data?: string;
  data_base64?: string;
}

interface Status {
  revision: number;
  staged_revision: number;
  percent: number;
  label: string;
  reverted_write: string;
  schema: string;
  subscribers: { subscriber: string; applied: number; wanted: number }[];
  left_unconfirmed: string[];
}

const HISTORY_PAGE = 100;
const TONES: Record<string, Tone> = {
  rollback: "warn", direct: "warn", staged: "info", promoted: "good", deleted: "bad",
};

async function loadHistory(context: Context, key: string): Promise<Revision[]> {
  const history: Revision[] = [];
  for (let after = 0; ;) {
    const { revisions } = await context.call<{ revisions: Revision[] }>("history", { key, after });
    history.push(...revisions);
    if (revisions.length < HISTORY_PAGE) return history.reverse();
    after = revisions[revisions.length - 1].revision;
  }
}

/** A missing revision and a deletion have no value. */
async function loadValue(context: Context, key: string, from?: Revision): Promise<Value | null> {
  if (!from || from.kind === "deleted") return null;
  return context.call<Value>("get", { key, revision: from.revision });
}

async function load(context: Context, key: string, wanted: number | null) {
  const [status, history] =
    await Promise.all([context.call<Status>("status", { key }), loadHistory(context, key)]);
  const index = wanted === null ? 0 : history.findIndex(one => one.revision === wanted);
  const selected: Revision | undefined = history[index];
  // A rollout that was aborted or is still staged never replaced the value.
  const previous = selected && history.slice(index + 1).find(one =>
    one.kind !== "aborted" && one.revision !== status.staged_revision);
  const [current, after, before] = await Promise.all(
    [history.find(one => one.revision === status.revision), selected, previous]
      .map(revision => loadValue(context, key, revision)));
  return { status, history, selected, previous, current, after, before };
}

function edit(context: Context, key: string, revision: number, data: string): Promise<boolean> {
  return context.ui.form({ title: `Edit ${key}`, action: "Save" }, [
    { name: "data", label: "Value", kind: "multiline", value: data },
    { name: "message", label: "Message", help: "The reason for the change, for the history." },
  ], values => context.call("set", { key, expected_revision: revision, ...values }));
}

function rollBack(context: Context, key: string, current: number, revision: number) {
  return context.ui.form({
    title: `Roll ${key} back to revision ${revision}?`,
    body: "This adds a revision with the earlier value, and all clients receive it.",
    action: "Roll back",
    danger: true,
  }, [{ name: "message", label: "Message" }], ({ message }) =>
    context.call("rollback", { key, revision, expected_revision: current, message }));
}

function rollout(context: Context, key: string, status: Status): Child {
  const { ui } = context;
  const revision = status.staged_revision;
  const end = (action: string, method: string, body: string, options = {}) =>
    ui.button(action, async () => {
      const title = `${action} revision ${revision}?`;
      if (await ui.confirm({ title, body, action, danger: true })) {
        await context.call(method, { key, revision, ...options });
      }
    });
  const left = status.left_unconfirmed.length;
  return revision > 0 && ui.card("Staged rollout", ui.properties([
    ["Revision", ui.link(context.href("revision", String(revision), key), revision)],
    ["Sent to", [status.percent > 0 && `${status.percent}% of the subscribers`,
      status.label && `subscribers with the label ${status.label}`]
      .filter(Boolean).join(", and ") || "no subscriber"],
  ]), [
    left === 0
      ? end("Promote", "promote", "All clients receive the staged value.")
      : end("Promote", "promote", `${left} of the subscribers received the staged value and left `
        + "without confirming it, so it may crash all clients.", { force: true }),
    end("Abort", "abort", "All subscribers return to the current value."),
  ]);
}

function valueCard(context: Context, key: string, status: Status, value: Value | null): Child {
  const { ui } = context;
  if (!value) return ui.card("Value", ui.empty("This key has no value"));
  const { data } = value;
  // A text area would drop the carriage returns.
  const editable = data !== undefined && !data.includes("\r") && status.staged_revision === 0;
  return ui.card(`Value at revision ${status.revision}${data === undefined ? " (base64)" : ""}`,
    ui.code(data ?? value.data_base64 ?? ""),
    editable && ui.button("Edit", () => edit(context, key, status.revision, data)));
}

function changes({ ui }: Context, before: Value | null, after: Value | null): Child {
  if (before?.data_base64 !== undefined || after?.data_base64 !== undefined) {
    return ui.empty("Binary values cannot be compared");
  }
  const [from, to] = [before?.data ?? "", after?.data ?? ""];
  return from === to ? ui.empty("The value is the same") : ui.diff(lineDiff(from, to));
}

function historyCard(context: Context, key: string, status: Status, history: Revision[]): Child {
  const { ui } = context;
  const action = ({ revision, kind }: Revision): Child => {
    if (revision === status.revision) return ui.badge("current", "good");
    return kind !== "deleted" && status.staged_revision === 0 &&
      ui.button("Roll back", () => rollBack(context, key, status.revision, revision));
  };
  return ui.card("History", ui.table([
    ["Revision", ({ revision }) =>
      ui.link(context.href("revision", String(revision), key), `Revision ${revision}`)],
    ["Kind", ({ kind }) => ui.badge(kind, TONES[kind])],
    ["Message", ({ message }) => message || "–"],
    ["Author", ({ author }) => author || "–"],
    ["Time", revision => ui.time(revision.time_ms)],
    ["", action, "right"],
  ], history, ui.empty("No revisions")));
}

function subscriberCard({ ui }: Context, { subscribers }: Status): Child {
  return subscribers.length > 0 && ui.card("Subscribers", ui.table([
    ["Subscriber", ({ subscriber }) => subscriber],
    ["State", ({ applied, wanted }) =>
      applied === wanted ? ui.badge("up to date", "good") : ui.badge("lagging", "warn")],
    ["Applied", ({ applied }) => applied, "right"],
    ["Wanted", ({ wanted }) => wanted, "right"],
  ], subscribers));
}

/** Shows the changes of the revision `wanted`, or those of the newest one. */
export function keyView(context: Context, key: string, wanted: number | null): Child {
  const { ui } = context;
  const path = `${context.recipe.mount}/${key}`;
  return [
    ui.header(key, {
      trail: [["Configuration", context.href()]], subtitle: ui.link(context.treeHref(path), path),
    }),
    context.live(() => load(context, key, wanted), ({ status, selected, previous, ...loaded }) => [
      status.reverted_write &&
        ui.notice("warn", `A direct write was undone: ${status.reverted_write}`),
      ui.h("div", { class: "columns" }, valueCard(context, key, status, loaded.current), selected
        ? ui.card(previous ? `Changes from revision ${previous.revision} to ${selected.revision}`
          : `Revision ${selected.revision}`, changes(context, loaded.before, loaded.after))
        : ui.card("Changes", ui.empty("The history does not have this revision"))),
      status.left_unconfirmed.length > 0 && ui.notice("warn",
        "These subscribers got the staged value, and left without confirming it: " +
        status.left_unconfirmed.join(", ")),
      rollout(context, key, status),
      historyCard(context, key, status, loaded.history),
      subscriberCard(context, status),
      status.schema && ui.card("Schema", ui.code(status.schema)),
    ]),
  ];
}
