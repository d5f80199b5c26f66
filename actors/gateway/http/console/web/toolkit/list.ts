// A list of a recipe's objects with a search, and with trouble first.
import type { Child, Context, List } from "troupe/console";
import { button } from "./actions";
import { h } from "./dom";
import { format } from "./format";
import { card, empty, muted, notice, pages, table } from "./widgets";

const maxRows = 2000;
const maxCollectedPages = 10;

export async function collect<Row>(context: Context, method: string, field: string, params = {}) {
  const rows: Row[] = [];
  let after = "";
  for (let count = 0; count < maxCollectedPages; count++) {
    const page = await context.call<Record<string, unknown>>(method, { ...params, after });
    rows.push(...page[field] as Row[]);
    after = page.next as string;
    if (!after || context.signal.aborted) break;
  }
  return { rows, partial: Boolean(after) };
}

async function loadRows<Row>({ signal }: Context, source: List<Row>, after: string) {
  const rows: Row[] = [];
  let next = after;
  do {
    const page = await source.load(next);
    rows.push(...page.rows);
    next = page.next;
  } while (next && rows.length < maxRows && !signal.aborted);
  return { rows, next };
}

export function list<Row>(context: Context, source: List<Row>): Child {
  const after = context.route[0] === "after" ? context.route[1] ?? "" : "";
  const step = source.complete ? 25 : 100;
  let limit = step;
  let loading: Promise<{ rows: Row[]; next: string }> | undefined;
  /** A keystroke filters the rows of the last load. */
  let isTyping = false;

  const field = h("input", { type: "search", name: "search", placeholder: "Search by name…",
                             "aria-label": "Search by name" });
  field.addEventListener("input", () => {
    limit = step;
    isTyping = true;
    context.refresh();
    isTyping = false;
  });

  const byTrouble = (left: Row, right: Row) => source.trouble(right) - source.trouble(left);
  async function load() {
    if (!isTyping || !loading) loading = loadRows(context, source, after);
    const { rows, next } = await loading;
    const search = field.value.trim();
    const found = rows.filter(row => source.name(row).toLowerCase().includes(search.toLowerCase()));
    const shown: Row[] = await Promise.all(
      found.sort(byTrouble).slice(0, limit).map(row => source.complete?.(row) ?? row));
    return { shown: shown.sort(byTrouble), total: found.length, search, next };
  }

  return [
    h("div", { class: "row" }, field),
    context.live(load, ({ shown, total, search, next }) => [
      next && notice("info", `The order and the search cover the names up to “${next}”. ` +
        "The next page has the others."),
      card(null, table(source.columns, shown, search ? empty(`No name contains “${search}”`)
        : after ? empty("No more names") : source.empty)),
      shown.length < total && h("div", { class: "row" }, button("Show more", () => (limit += step)),
        muted(`${format.count(shown.length)} of ${format.count(total)}`)),
      pages(after && context.href(), next && context.href("after", next)),
    ]),
  ];
}
