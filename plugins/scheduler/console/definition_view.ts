// One revision of a job's definition.

import type { Child, Context } from "troupe/console";
import { JobDetails, TaskDefinition, words } from "./model";

function inputs({ depends_on, rule, for_each, shards }: TaskDefinition): string {
  return [depends_on.join(", "), depends_on.length > 0 && rule !== "all_success" && words(rule),
    for_each && `for each item of ${for_each}`, shards > 0 && `${shards} shards`,
  ].filter(Boolean).join("; ") || "–";
}

/** Zero and false stay, because they can differ from a key's default. */
function withoutEmpty(key: string, value: unknown): unknown {
  const isEmpty = value === "" || (Array.isArray(value) && value.length === 0);
  return isEmpty && key !== "value" ? undefined : value;
}

/** Revision 0 is the current one. */
export function definitionCards(context: Context, job: string, revision: number): Child {
  const { ui } = context;
  const load = async () => {
    const { summary, definition } =
      await context.call<JobDetails>("describe_job", { job, revision });
    return { newest: summary.revision, definition };
  };
  return context.live(load, ({ newest, definition }) => [
    revision > 0 && revision !== newest && ui.notice("info",
      `This is revision ${revision}. New runs use revision ${newest}.`),
    ui.card("Tasks", ui.table([
      ["Task", task => task.name],
      ["Command", task => ui.h("span", { class: "mono" }, task.command || "–")],
      ["Depends on", inputs],
      ["Labels", task => task.labels.join(", ") || "–"],
      ["Attempts", task => task.max_attempts, "right"],
      ["Timeout", task => task.timeout_ms > 0 ? ui.format.duration(task.timeout_ms) : "–", "right"],
    ], definition.tasks)),
    ui.card(`All settings of revision ${revision || newest}`,
      ui.code(JSON.stringify(definition, withoutEmpty, 2))),
  ]);
}
