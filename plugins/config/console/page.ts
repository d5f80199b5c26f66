// The console's page for versioned configuration.

import type { Child, Column, Context, Page, Tile } from "troupe/console";
import { keyView } from "./key_view";

interface Entry {
  key: string;
  revision: number;
  staged_revision: number;
  data?: string;
}

interface Listing {
  keys: Entry[];
  next: string;
  omitted: boolean;
}

const PREVIEW_LENGTH = 60;

function create(context: Context): Promise<boolean> {
  return context.ui.form({ title: "New key", action: "Create" }, [
    { name: "key", label: "Key", required: true, help: "Such as app/db_url." },
    { name: "data", label: "Value", kind: "multiline" },
    { name: "message", label: "Message" },
  ], values => context.call("set", { expected_revision: 0, ...values }));
}

function listView(context: Context, after: string): Child {
  const { ui } = context;
  const preview = ({ revision, data }: Entry): Child => {
    if (revision === 0) return ui.badge("no value");
    if (data === undefined) return ui.badge("binary");
    return ui.h("span", { class: "mono" },
      data.length > PREVIEW_LENGTH ? `${data.slice(0, PREVIEW_LENGTH)}…` : data);
  };
  const columns: Column<Entry>[] = [
    ["Key", ({ key }) => ui.link(context.href("key", key), key)],
    ["Value", preview],
    ["Rollout", ({ staged_revision: staged }) =>
      staged > 0 ? ui.badge(`revision ${staged} staged`, "info") : "–"],
    ["Revision", ({ revision }) => revision || "–", "right"],
  ];
  const load = () => context.call<Listing>("list", { after, with_data: true });
  return [
    ui.header("Configuration", {
      subtitle: context.recipe.mount,
      actions: ui.button("New key", () => create(context), "primary"),
    }),
    context.live(load, ({ keys, next, omitted }) => [
      omitted && ui.notice("info", "Keys that you may not read are not shown."),
      ui.card(null, ui.table(columns, keys, ui.empty(after ? "No more keys" : "No keys yet",
        "Each key keeps a history of its values.", "troupe config set app/db_url postgres://db1"))),
      ui.pages(after && context.href(), next && context.href("after", next)),
    ]),
  ];
}

async function tile(context: Context): Promise<Tile> {
  const { rows, partial } = await context.ui.collect<Entry>(context, "list", "keys");
  return { partial, figures: [
    { label: "Keys", count: rows.length },
    { label: "Staged rollouts", count: rows.filter(entry => entry.staged_revision > 0).length },
  ] };
}

const page: Page = {
  title: "Configuration",
  icon: "M4 6h9M17 6h3M4 12h3M11 12h9M4 18h11M19 18h1M13 4h4v4h-4zM7 10h4v4H7zM15 16h4v4h-4z",
  tile,
  render(context) {
    const { ui, route: [view, ...rest] } = context;
    if (view === undefined || view === "after") return listView(context, rest.join("/"));
    if (view === "key" && rest.length > 0) return keyView(context, rest.join("/"), null);
    if (view === "revision" && rest.length > 1) {
      return keyView(context, rest.slice(1).join("/"), Number(rest[0]));
    }
    return [ui.header("Configuration"),
      ui.empty("No such page", ui.link(context.href(), "Show all keys"))];
  },
};
export default page;
