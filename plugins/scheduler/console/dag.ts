// A job's tasks as a graph.

import type { Child, Context, GraphNode } from "troupe/console";
import { Task, TaskDefinition, elapsed, toneOf, words } from "./model";

const MAX_NODES = 200;

/** A fanned-out task is one node, which summarises its items. */
function progress(context: Context, task: Task, items: Task[]): Pick<GraphNode, "detail" | "tone"> {
  if (items.length > 0) {
    const succeeded = items.filter(item => item.state === "succeeded").length;
    const working = items.some(item => toneOf(item.state) === "info");
    return {
      detail: `${succeeded} of ${items.length} succeeded`,
      tone: working ? "info" : toneOf(task.state),
    };
  }
  const last: Task["attempts"][number] | undefined = task.attempts[task.attempts.length - 1];
  const note = last && last.attempt > 1 ? ` · attempt ${last.attempt}`
    : last?.ended_ms ? ` · ${elapsed(context, last.assigned_ms, last.ended_ms)}` : "";
  return { detail: words(task.state) + note, tone: toneOf(task.state) };
}

function draw({ ui }: Context, tasks: TaskDefinition[],
              describe: (task: TaskDefinition) => Partial<GraphNode>): Child {
  if (tasks.length > MAX_NODES) {
    return ui.empty("Too many tasks to draw", `The graph is limited to ${MAX_NODES} tasks.`);
  }
  return ui.graph("Tasks and their dependencies",
    tasks.map(task => ({ id: task.name, label: task.name, ...describe(task) })),
    tasks.flatMap(task => task.depends_on.map(from => ({ from, to: task.name }))));
}

export function jobGraph(context: Context, tasks: TaskDefinition[]): Child {
  return draw(context, tasks, task => ({
    detail: task.for_each ? `for each of ${task.for_each}`
      : task.shards > 0 ? `${task.shards} shards` : undefined,
  }));
}

export function runGraph(context: Context, definitions: TaskDefinition[], tasks: Task[],
                         href: (task: string) => string, selected?: string): Child {
  return draw(context, definitions, ({ name }) => {
    const task = tasks.find(one => one.task === name);
    const items = tasks.filter(one => one.task.startsWith(`${name}~`));
    return {
      href: href(name),
      selected: selected?.split("~")[0] === name,
      ...task && progress(context, task, items),
    };
  });
}
