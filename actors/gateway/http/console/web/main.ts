// Starts the console, and shows the view that the URL names.
import type { Child } from "troupe/console";
import { credentials, isOutage } from "./api";
import { banner, watchHealth } from "./health";
import { Identity, currentIdentity } from "./identity";
import { createSidebar, updateSidebar } from "./navigation";
import { Recipe, contextFor, loadRecipes } from "./recipes";
import { closeDialogs, toasts } from "./toolkit/actions";
import { h, redraw } from "./toolkit/dom";
import { updateTimes } from "./toolkit/format";
import { ui } from "./toolkit/index";
import { refreshAll } from "./toolkit/live";
import { errorNotice } from "./toolkit/widgets";
import { accessView } from "./views/access";
import { componentsView } from "./views/components";
import { ensembleView } from "./views/ensemble";
import { loginView } from "./views/login";
import { methodsView, recipeListView } from "./views/methods";
import { overviewView } from "./views/overview";
import { quarantinesView } from "./views/quarantines";
import { sessionsView } from "./views/sessions";
import { topView } from "./views/top";
import { treeView } from "./views/tree";
import { Visit, href } from "./visit";

const loginDeclinedKey = "troupe.login_declined";
const main = h("main", { tabindex: -1 });

/** Both are undefined until the server has answered. */
let identity: Identity | undefined;
let recipes: Recipe[] | undefined;
let leave = new AbortController();
let visit: Visit;
/** An outage has kept the current view from appearing. */
let viewIsMissing = false;

function drawSidebar(): void {
  updateSidebar(visit, identity, recipes ?? [], () => {
    credentials.clear();
    sessionStorage.removeItem(loginDeclinedKey);
    identity = undefined;
    navigate();
  });
}

function afterLogin(next: string): void {
  sessionStorage.setItem(loginDeclinedKey, "true");
  identity = undefined;
  history.replaceState(null, "", next);
  navigate();
}

function notFound(text: string): Child {
  return [ui.header("Not found"),
    ui.card(null, ui.empty(text, ui.link(href("overview"), "Go to the overview")))];
}

function recipeView(current: Visit, all: Recipe[]): Child | Promise<Child> {
  if (current.route.length === 0) return recipeListView(all);
  const recipe = all.find(({ component }) => component === current.route[0]);
  if (!recipe) return notFound(`No running recipe is called ${current.route[0]}`);
  if (current.section === "api" || !recipe.page) return methodsView(current, recipe);
  if (recipe.module) return recipe.module.render(contextFor(recipe, current));
  return [ui.notice("warn", "The page of this recipe could not be loaded. Reload to try again."),
    methodsView(current, recipe)];
}

async function render(current: Visit): Promise<Child> {
  const user = (identity ??= await currentIdentity());
  const asksForLogin = user.login === "required" ||
    (user.login === "advised" && !user.name && !sessionStorage.getItem(loginDeclinedKey));
  if (asksForLogin || current.section === "login") return loginView(current, user, afterLogin);
  if (current.section === "recipes" || current.section === "api") {
    // `troupe reload` may have added the recipe, or changed the list.
    if (!recipes?.some(({ component }) => component === current.route[0])) {
      recipes = await loadRecipes(recipes);
    }
    return current.signal.aborted ? null : recipeView(current, recipes);
  }
  switch (current.section) {
  case "overview":
    return overviewView(current, user, () => recipes);
  case "ensemble":
    return ensembleView(current);
  case "quarantines":
    return quarantinesView(current);
  case "components":
    return componentsView(current);
  case "tree":
    return treeView(current, user.admin);
  case "sessions":
    return sessionsView(current);
  case "access":
    return accessView(current);
  case "top":
    return topView(current);
  default:
    return notFound("The console has no such page");
  }
}

/** A failure leaves the old list. Each navigation and change of health causes another attempt. */
async function updateRecipes(): Promise<void> {
  const names = () => recipes?.map(({ component, module }) => [component, !module]).join();
  const before = names();
  recipes = await loadRecipes(recipes).catch(() => recipes);
  if (names() !== before) drawSidebar();
}

async function navigate(): Promise<void> {
  leave.abort();
  leave = new AbortController();
  const current = (visit = new Visit(location.hash, leave.signal));
  closeDialogs();
  const isRetry = viewIsMissing;
  viewIsMissing = false;
  let content: Child;
  try {
    content = await render(current);
  } catch (error) {
    if (current.signal.aborted) return;
    viewIsMissing = isOutage(error);
    content = viewIsMissing ? h("p", { class: "loading" }, "Waiting for the server…")
      : errorNotice(error);
    if (error instanceof TypeError) console.error(error);
  }
  if (current.signal.aborted) return;
  main.replaceChildren();
  redraw(main, content);
  drawSidebar();
  if (!isRetry) main.focus({ preventScroll: true });
  await updateRecipes();
}

document.body.replaceChildren(
  h("button", { class: "skip", onclick: () => main.focus() }, "Skip to content"),
  createSidebar(), h("div", { class: "content" }, banner, main), toasts);
addEventListener("hashchange", event => {
  if (event.oldURL.split("?")[0] !== event.newURL.split("?")[0]) scrollTo(0, 0);
  navigate();
});
addEventListener("pagehide", () => leave.abort());
addEventListener("pageshow", event => event.persisted && navigate());
document.addEventListener("visibilitychange", refreshAll);
setInterval(() => {
  updateTimes();
  if (viewIsMissing) navigate();
}, 1000);
navigate();
watchHealth(() => {
  refreshAll();
  updateRecipes();
});
