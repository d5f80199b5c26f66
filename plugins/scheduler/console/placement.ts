// A run's labels, costs and patience: their fields in a form, and their text.

import type { Context, Field } from "troupe/console";
import { Placement } from "./model";

export const PLACEMENT_FIELDS: Field[] = [
  { name: "labels", label: "Labels",
    help: "Only a worker that has all of them gets the run. Separate them with commas." },
  { name: "costs", label: "Costs",
    help: "By a worker's label, from 0 to 10000, as in north=0, east=5." },
  { name: "patience", label: "Patience in seconds", kind: "number",
    help: "For this time, the run waits for a worker of the lowest cost. Then it takes any." },
];

const itemsOf = (text: string): string[] =>
  text.split(",").map(item => item.trim()).filter(Boolean);

function costOf(item: string): Placement["costs"][number] {
  const match = /^([^=\s]+)\s*=\s*(\d+)$/.exec(item);
  if (!match) throw new Error(`The cost “${item}” is invalid. Write LABEL=NUMBER, as in north=0.`);
  return { name: match[1], amount: Number(match[2]) };
}

/** Returns null if the fields are empty. The server checks the names and the limits. */
export function placementOf({ labels, costs, patience }: Record<string, string>): Placement | null {
  const placement = { labels: itemsOf(labels), costs: itemsOf(costs).map(costOf),
                      patience_ms: Math.round(Number(patience) * 1000) };
  const isEmpty = placement.labels.length + placement.costs.length === 0 && !placement.patience_ms;
  return isEmpty ? null : placement;
}

/** Returns a name and a text for each part that is set. */
export function placementEntries({ ui }: Context, placement?: Placement): [string, string][] {
  if (!placement) return [];
  const { labels, costs, patience_ms } = placement;
  const entries: [string, string][] = [
    ["Labels", labels.join(", ")],
    ["Costs", costs.map(({ name, amount }) => `${name}=${amount}`).join(", ")],
    ["Patience", patience_ms > 0 ? ui.format.duration(patience_ms) : ""],
  ];
  return entries.filter(([, text]) => text);
}
