// The console's page for jobs, runs and workers.

import type { Child, Context, Page } from "troupe/console";
import { jobList, jobView } from "./job_views";
import { runView } from "./run_view";
import { workerList } from "./worker_list";

function withTabs(context: Context, title: string, body: Child): Child {
  const { ui } = context;
  return [
    ui.header(title, { subtitle: context.recipe.mount }),
    ui.tabs([["Jobs", context.href()], ["Workers", context.href("workers")]], title),
    body,
  ];
}

const page: Page = {
  title: "Jobs",
  icon: "M2 9h6v6H2zM16 3h6v6h-6zM16 15h6v6h-6zM8 12h4M16 6h-4v12h4",
  render(context) {
    const { ui, route: [view, name = "", run, task] } = context;
    if (view === undefined || view === "after") {
      return withTabs(context, "Jobs", jobList(context, name));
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
