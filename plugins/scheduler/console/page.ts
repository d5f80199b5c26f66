// The console's page for jobs, runs and workers.

import type { Child, Context, Page } from "troupe/console";
import { jobList, queryOf } from "./job_list";
import { definitionView, gridView, jobView } from "./job_views";
import { runView } from "./run_view";
import { logView } from "./task_log";
import { workerList } from "./worker_list";

function withTabs(context: Context, title: string, body: Child): Child {
  const { ui } = context;
  return [
    ui.header(title, { subtitle: context.recipe.mount }),
    ui.tabs([["Jobs", context.href()], ["Failed jobs", context.href("failed")],
      ["Workers", context.href("workers")]], title),
    body,
  ];
}

const page: Page = {
  title: "Jobs",
  icon: "M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18M12 7v5l3.5 2",
  render(context) {
    const { ui, route: [view, name = "", run, task, part, attempt] } = context;
    const query = queryOf(context.route);
    if (query) {
      return withTabs(context, query.failing ? "Failed jobs" : "Jobs", jobList(context, query));
    }
    if (view === "definition" && name) return definitionView(context, name, Number(run) || 0);
    if (view === "grid" && name) return gridView(context, name);
    if (view === "job" && part === "log") {
      return logView(context, name, run, task, Number(attempt) || 0);
    }
    if (view === "workers") return withTabs(context, "Workers", workerList(context, name));
    if (view === "job" && name) {
      return run ? runView(context, name, run, task) : jobView(context, name);
    }
    return [ui.header("Jobs"),
      ui.empty("No such page", ui.link(context.href(), "Show all jobs"))];
  },
};
export default page;
