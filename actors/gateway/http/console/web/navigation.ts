// The sidebar: links to all views, the user, and the colour scheme.
import type { Child } from "troupe/console";
import { credentials } from "./api";
import { Identity } from "./identity";
import { Recipe } from "./recipes";
import { h, icon, redraw } from "./toolkit/dom";
import { Visit, href } from "./visit";

const icons = {
  overview: "M3 12h4l3-8 4 16 3-8h4",
  ensemble: "M9 3h6v6H9zM3 15h6v6H3zM15 15h6v6h-6zM10 9l-4 6m8-6 4 6M9 18h6",
  quarantines: "M12 4 2.5 20h19zM12 10v5m0 2.5v.1",
  components: "M3 9h6v6H3zM15 3h6v6h-6zM15 15h6v6h-6zM9 12h3m3-6h-3v12h3",
  tree: "M4 4h8v4H4zM7 8v10h6M7 12h6m0-2h7v4h-7zm0 6h7v4h-7z",
  sessions: "M9 11a3.5 3.5 0 1 0 0-7 3.5 3.5 0 0 0 0 7m-6 9a6 6 0 0 1 12 0" +
    "m1-15.7a3.5 3.5 0 0 1 0 6.4m2 4a6 6 0 0 1 3 5.3",
  access: "M8 20a4 4 0 1 0 0-8 4 4 0 0 0 0 8m3-7 9-9m-3 3 3 3",
  top: "M4 6h16M4 12h10M4 18h5",
  api: "m8 7-5 5 5 5m8-10 5 5-5 5",
  recipe: "m12 3 8 4.5v9L12 21l-8-4.5v-9zM4 7.5l8 4.5 8-4.5M12 12v9",
  theme: "M20 14.5A8 8 0 0 1 9.5 4 8 8 0 1 0 20 14.5",
  menu: "M4 6h16M4 12h16M4 18h16",
};
const themeKey = "troupe.theme";
const prefersDark = matchMedia("(prefers-color-scheme: dark)");

function applyTheme(): void {
  document.documentElement.dataset.theme =
    localStorage.getItem(themeKey) ?? (prefersDark.matches ? "dark" : "light");
}

/** Choosing the system's scheme makes the console follow the system again. */
function toggleTheme(): void {
  const dark = document.documentElement.dataset.theme !== "dark";
  if (dark === prefersDark.matches) localStorage.removeItem(themeKey);
  else localStorage.setItem(themeKey, dark ? "dark" : "light");
  applyTheme();
}

const links = h("div", { class: "links", id: "links" });
const menu = h("button", { class: "plain menu", "aria-label": "Menu", "aria-controls": "links",
                           onclick: () => setMenu(!links.classList.contains("open")) },
icon(icons.menu));

function setMenu(open: boolean): void {
  links.classList.toggle("open", open);
  menu.setAttribute("aria-expanded", String(open));
}

export function createSidebar(): HTMLElement {
  applyTheme();
  prefersDark.addEventListener("change", applyTheme);
  setMenu(false);
  links.addEventListener("click", () => setMenu(false));
  return h("aside", null,
    h("div", { class: "brand" },
      h("a", { href: "#/" }, h("img", { src: "icon.svg", alt: "" }), "Troupe"),
      h("button", { class: "plain", "aria-label": "Switch between light and dark",
                    title: "Switch between light and dark", onclick: toggleTheme },
      icon(icons.theme)),
      menu),
    links);
}

function recipeTitle({ module, component }: Recipe): string {
  return module?.title ?? component.charAt(0).toUpperCase() + component.slice(1);
}

/** Returns the recipes in the order of the navigation, each with an icon and a unique title. */
export function recipeEntries(recipes: Recipe[]) {
  const ordered = [...recipes].sort((a, b) =>
    Number(!a.module) - Number(!b.module) || recipeTitle(a).localeCompare(recipeTitle(b)));
  return ordered.map(recipe => {
    const title = recipeTitle(recipe);
    const isUnique = recipes.filter(other => recipeTitle(other) === title).length === 1;
    return { recipe, title: isUnique ? title : `${title} (${recipe.component})`,
             iconPath: recipe.module?.icon ?? icons.recipe };
  });
}

export function updateSidebar(visit: Visit, identity: Identity | undefined, recipes: Recipe[],
                              signOut: () => void): void {
  const entry = (title: string, path: string, ...route: string[]): Child => {
    const current = route[0] === visit.section && (route.length < 2 || route[1] === visit.route[0]);
    return h("a", { href: href(...route), "aria-current": current && "page" }, icon(path), title);
  };
  const recipeLinks = recipeEntries(recipes).map(({ recipe, title, iconPath }) =>
    entry(title, iconPath, "recipes", recipe.component));
  redraw(links, [
    h("nav", { "aria-label": "Views" }, identity && identity.login !== "required" && [
      h("h2", null, "Server"),
      entry("Overview", icons.overview, "overview"),
      identity.admin && entry("Ensemble", icons.ensemble, "ensemble"),
      identity.admin && entry("Quarantines", icons.quarantines, "quarantines"),
      identity.admin && entry("Components", icons.components, "components"),
      entry("Tree", icons.tree, "tree"),
      identity.admin && entry("Sessions", icons.sessions, "sessions"),
      identity.admin && entry("Top clients", icons.top, "top"),
      identity.admin && entry("Access", icons.access, "access"),
      recipes.length > 0 && [
        h("h2", null, "Recipes"), recipeLinks, entry("All methods", icons.api, "api")],
    ]),
    h("div", { class: "account" },
      h("span", { class: "muted" }, identity?.name ?? "Not signed in"),
      credentials.get() ? h("button", { onclick: signOut }, "Sign out")
        : visit.section !== "login" &&
          h("a", { href: "#/login?next=" + encodeURIComponent(location.hash) }, "Sign in")),
  ]);
}
