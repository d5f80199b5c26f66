// The selected task of a run: its inputs, attempts, result or error, and the end of its log.

import type { Child, Context } from "troupe/console";
import { Task, elapsed, stateBadge, words } from "./model";

type Bytes = "payload" | "item" | "parameters" | "progress" | "result";

export type TaskDetails =
  { command: string; error: string; incomplete?: string } &
  { [Name in Bytes | `${Bytes}_base64`]?: string };

/** Returns the reason instead if the run is in the history or the caller may not read the task. */
export async function loadTask(context: Context, job: string, run: string,
                               task: string): Promise<TaskDetails | string> {
  try {
    return await context.call<TaskDetails>("describe_task", { job, run, task });
  } catch (error) {
    if (context.ui.isError(error, "no_auth")) return "You may not read the data of this task.";
    if (context.ui.isError(error, "no_node")) return "A run in the history keeps no results.";
    if (!context.ui.isError(error, "incomplete_result")) throw error;
    const details = await context.call<TaskDetails>(
      "describe_task", { job, run, task, without_result: true });
    return { ...details, incomplete: "The result was cut or masked. See the log." };
  }
}

function contents({ ui }: Context, details: TaskDetails): Child {
  const bytes = (label: string, name: Bytes): [string, string | undefined] => {
    const encoded = details[`${name}_base64`];
    return encoded ? [`${label} (base64)`, encoded] : [label, details[name]];
  };
  const entries = [["Error", details.error], bytes("Result", "result"),
    ["Result", details.incomplete], bytes("Progress", "progress"), ["Command", details.command],
    bytes("Item", "item"), bytes("Payload", "payload"), bytes("Parameters", "parameters")];
  return ui.properties(entries.flatMap(([label = "", text]) =>
    text ? [[label, ui.code(text)] as const] : []));
}

/** `tail` is null if there is no log to show. */
export function taskCard(context: Context, task: Task, details: TaskDetails | string,
                         tail: string | null, logHref: (attempt?: number) => string,
                         buttons: Child): Child {
  const { ui } = context;
  return [
    ui.card(`Task ${task.task}`, [
      ui.h("p", null, stateBadge(context, task), " ",
        ui.h("span", { class: "muted" }, words(task.reason))),
      typeof details === "string" ? ui.notice("info", details) : contents(context, details),
    ], buttons),
    tail !== null && ui.card("End of the log",
      tail ? ui.code(tail) : ui.h("span", { class: "muted" }, "No output."),
      ui.link(logHref(), "Open the log")),
    task.attempts.length > 0 && ui.card("Attempts", ui.table([
      ["Attempt", attempt => attempt.attempt],
      ["Worker", attempt => attempt.worker],
      ["Assigned", attempt => ui.time(attempt.assigned_ms)],
      ["Duration", attempt => elapsed(context, attempt.assigned_ms, attempt.ended_ms)],
      ["Outcome", attempt => attempt.ended_ms > 0 ? words(attempt.reason) : "–"],
      ["Error", attempt => attempt.error || "–"],
      ["", attempt => tail !== null && ui.link(logHref(attempt.attempt), "Log"), "right"],
    ], task.attempts)),
  ];
}
