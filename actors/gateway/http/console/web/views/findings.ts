// Findings, with links to the views that repair them.
import type { Child, Tone } from "troupe/console";
import { Finding, FindingObject } from "../health";
import { Recipe, contextFor } from "../recipes";
import { show } from "../toolkit/actions";
import { h } from "../toolkit/dom";
import { format } from "../toolkit/format";
import { link, muted, notice } from "../toolkit/widgets";
import { Visit, href, treeHref } from "../visit";
import { memoryHref } from "./memory";

const maxShownObjects = 5;

/** The server's other findings are repaired on the machine, as their advice says. */
const serverViews: [section: string, label: string, findings: string[]][] = [
  ["ensemble", "Compare the members", ["members_differ", "voter_missing", "voters", "link_down",
    "report", "member_lagging", "observer_stale", "level_blocked", "leader_lacks_recipe",
    "recipe_outdated"]],
  ["quarantines", "Show the quarantines", ["quarantine", "guard_quarantined"]],
  ["components", "Show the components", ["component_down", "component_stalled",
    "component_warning", "timers_failing", "recipe_upgrade_failed", "tls_reload_failing",
    "certificate_expiring", "deployment_invalid", "backup_overdue", "backup_copy_failed",
    "open_port"]],
  ["tree", "Browse the tree", ["tree_nearly_full", "bulk_nearly_full", "mount_nearly_full",
    "unserved_mount", "open_acl", "quota_nearly_full", "quota_not_enforced", "quota_acls_full",
    "quota_exceeded", "quota_watched_object_removed"]],
  ["top", "Show the busiest clients", ["watches_refused", "waiting_refused", "thread_saturated"]],
  ["sessions", "Show the sessions", ["files_low"]],
];

export const concernsWork = ({ check }: Finding): boolean => check === "recipe";

/** The tone "info" marks a finding that needs no attention. */
export function toneOf(finding: Finding): Tone {
  if (finding.severity === "critical") return "bad";
  return finding.name === "quota_idle_data_removed" ? "info" : "warn";
}

function serverLink({ name }: Finding, isAdmin: boolean): Child {
  if (isAdmin && name === "tree_nearly_full") return link(memoryHref("/"), "Show the memory");
  const [section, label] = serverViews.find(([, , names]) => names.includes(name)) ?? [];
  return section && (isAdmin || section === "tree") && link(href(section), label);
}

function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
}

function findingNotice(finding: Finding, statement: Child): Child {
  const advice = sentence(finding.advice).split("`").map((part, index) =>
    (index % 2 === 0 ? part : h("code", null, part)));
  return notice(toneOf(finding), h("div", { class: "finding" }, statement,
    h("small", null, muted([finding.advice && advice, ` [${finding.name}]`]))));
}

export function serverFinding(finding: Finding, isAlone: boolean, isAdmin: boolean): Child {
  const { message, members = [] } = finding;
  const subject = isAlone || members.length === 0 ? ""
    : `${members.length > 1 ? "members" : "member"} ${members.join(", ")}: `;
  return findingNotice(finding,
    h("div", null, sentence(subject + message), " ", serverLink(finding, isAdmin)));
}

function objectHref(visit: Visit, recipe: Recipe | undefined, finding: string,
                    object: FindingObject): string {
  if (!recipe) return treeHref(object.path);
  const context = contextFor(recipe, visit);
  try {
    return recipe.module?.repairHref?.(context, finding, object) ?? context.href();
  } catch (error) {
    // One plugin's fault must not hide the findings.
    console.error(error);
    return context.href();
  }
}

export function workFinding(visit: Visit, finding: Finding, recipes: Recipe[],
                            isAdmin: boolean): Child {
  const { name, message, objects = [], more_objects: unnamed = 0 } = finding;
  const recipe = recipes.find(({ mount }) => mount === finding.mount);
  const toPage = (text: string): Child =>
    (recipe ? link(href("recipes", recipe.component), text) : text);
  if (objects.length === 0) {
    return findingNotice(finding,
      h("div", null, toPage(sentence(message)), " ", serverLink(finding, isAdmin)));
  }
  const links = (shown: FindingObject[]): Child => shown.map(object =>
    link(objectHref(visit, recipe, name, object), object.text));
  const rest = (): Child => unnamed > 0 && toPage(`And ${format.count(unnamed)} more.`);
  const showAll = () => show(name, h("div", { class: "finding" }, links(objects), rest()));
  return findingNotice(finding, [links(objects.slice(0, maxShownObjects)),
    objects.length <= maxShownObjects ? rest() : h("button", { onclick: showAll },
      `Show ${format.count(objects.length - maxShownObjects)} more`)]);
}
