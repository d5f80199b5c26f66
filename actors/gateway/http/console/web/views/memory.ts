// The znodes, bytes and watches below each child of a znode, as `troupe du` shows them.
import type { Child } from "troupe/console";
import { json, treeRoute } from "../api";
import { redraw } from "../toolkit/dom";
import { ui } from "../toolkit/index";
import { errorNotice, mono, muted } from "../toolkit/widgets";
import { Visit, treeHref } from "../visit";
import { childPath } from "./tree_actions";

interface Size {
  znodes: number;
  bytes: number;
  watches: number;
}

interface SubtreeUsage extends Size {
  member: number;
  children: (Size & { name: string; name_truncated?: boolean })[];
  others: Size & { children: number };
}

const { h, format } = ui;

export const memoryHref = (path: string): string => treeHref(path, { memory: "shown" });

function draw(path: string, usage: SubtreeUsage): Child {
  const rows = usage.children.map(({ name, name_truncated, ...size }) => ({ ...size, label:
    name_truncated ? mono(`${name}…`) : ui.link(memoryHref(childPath(path, name)), mono(name)) }));
  if (usage.others.children > 0) {
    rows.push({ ...usage.others, label: muted(`${format.count(usage.others.children)} more`) });
  }
  return [
    ui.stats([["Size", format.bytes(usage.bytes)], ["Znodes", format.count(usage.znodes)],
              [`Watches on member ${usage.member}`, format.count(usage.watches)]]),
    ui.table<Size & { label: Child }>([
      ["Child", ({ label }) => label],
      ["Share", ({ bytes }) => ui.meter(bytes, usage.bytes)],
      ["Size", ({ bytes }) => format.bytes(bytes), "right"],
      ["Znodes", ({ znodes }) => format.count(znodes), "right"],
      ["Watches", ({ watches }) => format.count(watches), "right"],
    ], rows, "No children."),
  ];
}

/** The server visits every znode of the subtree, so this card does not poll. */
export function memoryCard(visit: Visit, path: string): Child {
  const body = h("div", { class: "stack" });
  const measure = async (): Promise<void> => {
    redraw(body, h("p", { class: "loading" }, "Measuring…"));
    const route = treeRoute(path).replace("/v1/tree", "/v1/du");
    redraw(body, await json<SubtreeUsage>(route, { signal: visit.signal })
      .then(usage => draw(path, usage), errorNotice));
  };
  measure();
  return ui.card("Memory", body,
    [ui.button("Measure again", measure), ui.link(treeHref(path), "Hide")]);
}
