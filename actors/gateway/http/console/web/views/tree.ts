// Browses the znodes. The URL holds the path, the page of children and the format of the data.
import type { Child, Stat } from "troupe/console";
import { isError, isOutage, json, treeReader, treeRoute, unlessMissing } from "../api";
import { redraw } from "../toolkit/dom";
import { ui } from "../toolkit/index";
import { refreshAll } from "../toolkit/live";
import { errorNotice, mono, muted } from "../toolkit/widgets";
import { Visit, sessionHref, treeHref } from "../visit";
import { asIndentedJson, asText, hexDump } from "./bytes";
import type { Grant } from "./access_actions";
import { memoryCard, memoryHref } from "./memory";
import { AclEntry, childPath, createChild, deleteNode, editData } from "./tree_actions";

const { h, format } = ui;
const pageSize = 100;
const maxHexBytes = 65536;
const builtInPaths = ["/", "/zookeeper", "/zookeeper/config", "/zookeeper/quota"];
const permissionNames: Record<string, string> =
  { c: "create", d: "delete", r: "read", w: "write", a: "admin" };

/** Returns the URL of the same znode with some query parameters changed. */
function withQuery(visit: Visit, path: string, changes: Record<string, string>): string {
  return treeHref(path, { ...Object.fromEntries(visit.query), ...changes });
}

function childrenCard(visit: Visit, path: string): Child {
  const parameter = (name: string): string => visit.query.get(name) ?? "";
  const filter = h("input", { type: "search", name: "prefix", value: parameter("prefix"),
                              placeholder: "Name starts with…", "aria-label": "Name starts with" });
  filter.addEventListener("input", () => {
    visit.query.set("prefix", filter.value);
    visit.query.delete("after");
    history.replaceState(null, "", withQuery(visit, path, {}));
    refreshAll();
  });
  const load = async () => {
    const page = { prefix: parameter("prefix"), after: parameter("after"), limit: pageSize };
    const found = await treeReader(visit.signal).children(path, page);
    return { ...page, names: found?.children ?? [], more: found?.more,
             total: found?.stat.num_children ?? 0 };
  };
  return ui.card("Children", visit.live(load, ({ names, more, total, after }) => {
    if (total === 0) {
      const example = childPath(path, "example").replace(/'/g, "'\\''");
      return ui.empty("No children", null, `troupe create '${example}' hello`);
    }
    return [
      names.length === 0 ? muted("No name matches.") : h("ul", { class: "list scroll mono" },
        names.map(name => h("li", null, ui.link(treeHref(childPath(path, name)), name)))),
      h("div", { class: "row" }, muted(`${names.length} of ${format.count(total)}`),
        after && ui.link(withQuery(visit, path, { after: "" }), "First page"),
        more && ui.link(withQuery(visit, path, { after: names[names.length - 1] }), "Next page")),
    ];
  }), filter);
}

function dataView(visit: Visit, path: string, bytes: Uint8Array): Child {
  if (bytes.length === 0) return muted("This znode has no data.");
  const text = asText(bytes);
  const indented = text === undefined ? undefined : asIndentedJson(text);
  const forms =
    Object.entries({ Text: text !== undefined, JSON: indented !== undefined, Hex: true })
      .filter(([, fits]) => fits).map(([name]) => name);
  const shown = forms.find(name => name.toLowerCase() === visit.query.get("as")) ??
    (/^[{[]/.test(indented ?? "") ? "JSON" : forms[0]);
  return [
    ui.tabs(forms.map(name => [name, withQuery(visit, path, { as: name.toLowerCase() })]), shown),
    shown === "Hex" ? h("pre", { class: "hex", tabindex: 0 }, hexDump(bytes.slice(0, maxHexBytes)))
      : ui.code((shown === "JSON" ? indented : text) ?? ""),
    shown === "Hex" && bytes.length > maxHexBytes &&
      muted(`The first ${format.bytes(maxHexBytes)} of ${format.bytes(bytes.length)}`),
  ];
}

function dataCard(visit: Visit, path: string): Child {
  const tree = treeReader(visit.signal);
  let bytes = new Uint8Array();
  let loaded: string | undefined;
  // The data can be large, so it is read again only after a change.
  const load = async (): Promise<string | undefined> => {
    const mzxid = (await tree.stat(path))?.mzxid;
    if (mzxid !== loaded) bytes = await tree.data(path) ?? new Uint8Array();
    return (loaded = mzxid);
  };
  return ui.card("Data", visit.live(load, () => dataView(visit, path, bytes)),
    ui.button("Edit", () => editData(path)));
}

function statList(stat: Stat): Child {
  const change = (ms: number, zxid: string): Child =>
    [ms > 0 && format.date(ms) + " ", muted(mono(`zxid\u00a0${format.hex(zxid)}`))];
  const owner = stat.ephemeral_owner;
  return ui.properties([
    ["Created", change(stat.ctime_ms, stat.czxid)],
    ["Modified", change(stat.mtime_ms, stat.mzxid)],
    ["Children changed", change(0, stat.pzxid)],
    ["Versions", `data ${stat.version}, children ${stat.cversion}, ACL ${stat.aversion}`],
    ["Size", format.bytes(stat.data_length)],
    ["Ephemeral owner",
      owner === "0" ? muted("none") : ui.link(sessionHref(owner), mono(format.hex(owner)))],
  ]);
}

function aclCard(visit: Visit, path: string): Child {
  const load = async (): Promise<AclEntry[]> => (await unlessMissing(json<{ acl: AclEntry[] }>(
    treeRoute(path) + "?acl", { signal: visit.signal })))?.acl ?? [];
  return ui.card("ACL", visit.live(load, acl => ui.table<AclEntry>([
    ["Identity", ({ scheme, id }) => mono(`${scheme}:${id}`)],
    ["Permissions", ({ permissions }) => h("div", { class: "row" },
      [...permissions].map(letter => ui.badge(permissionNames[letter] ?? letter)))],
  ], acl)));
}

/** Links to the znodes below `path` that the caller's grants make readable. */
function grantsCard(visit: Visit, path: string): Child {
  const prefix = path === "/" ? path : path + "/";
  const load = async (): Promise<string[]> => {
    const { grants } = await json<{ grants: Grant[] }>("/v1/identity", { signal: visit.signal });
    const readable = grants.filter(grant => grant.path.startsWith(prefix) &&
      grant.permissions.some(permission => permission !== "write"));
    return [...new Set(readable.map(grant => grant.path))].sort();
  };
  // Only a grant on the parent would list the matches of a pattern.
  const open = (pattern: string): Child => {
    const stem = pattern.slice(0, -1);
    const rest = h("input", { type: "text", placeholder: "rest of the name, then Enter",
                              "aria-label": `Open a znode that matches ${pattern}` });
    rest.addEventListener("keydown", ({ key }) => {
      if (key === "Enter") location.hash = treeHref(stem + rest.value);
    });
    return h("div", { class: "row" }, stem, rest);
  };
  return visit.live(load, paths => paths.length > 0 && ui.card("Your subtrees",
    h("ul", { class: "list mono" }, paths.map(granted => h("li", null,
      granted.endsWith("*") ? open(granted) : ui.link(treeHref(granted), granted))))));
}

export function treeView(visit: Visit, isAdmin: boolean): Child {
  const names = visit.route;
  const path = "/" + names.join("/");
  treeRoute(path); // Throws for a path that no request can name.
  const trail = names.map((_, depth): [string, string] =>
    [names[depth - 1] ?? "Tree", treeHref(names.slice(0, depth).join("/"))]);
  const problem = h("div", { hidden: true });
  const subtrees = h("div", { hidden: true });
  const showsMemory = isAdmin && visit.query.has("memory");
  const actions = h("div", { class: "row" },
    isAdmin && !showsMemory &&
      ui.button("Show memory", () => { location.hash = memoryHref(path); }),
    ui.button("New child", () => createChild(path), "primary"),
    !builtInPaths.includes(path) && ui.button("Delete", () => deleteNode(path), "danger"));
  // One message replaces all panels of a znode that is missing or unreadable.
  const drawStat = (stat: Stat | Error | null): Child => {
    const isReadable = stat !== null && !(stat instanceof Error);
    actions.hidden = stat === null;
    panels.hidden = !isReadable;
    const isDenied = isError(stat, "no_auth");
    if (isDenied && !subtrees.hasChildNodes()) redraw(subtrees, grantsCard(visit, path));
    subtrees.hidden = !isDenied;
    problem.hidden = isReadable;
    if (isReadable) return statList(stat);
    redraw(problem, stat ? errorNotice(stat) : ui.card(null,
      ui.empty("This znode does not exist", "It appears here as soon as a client creates it.")));
    return null;
  };
  const tree = treeReader(visit.signal);
  const loadStat = (): Promise<Stat | Error | null> =>
    tree.stat(path).then(async stat => {
      // A grant below a znode shows that it exists, with an empty stat, but does not open it.
      if (stat?.czxid === "0") await tree.children(path, { limit: 1 });
      return stat;
    }).catch(error => {
      if (!isError(error) || isOutage(error)) throw error;
      return error;
    });
  const panels = h("div", { class: "columns" }, childrenCard(visit, path),
    h("div", { class: "stack" }, dataCard(visit, path),
      ui.card("Stat", visit.live(loadStat, drawStat)), aclCard(visit, path)));
  return [
    ui.header(names[names.length - 1] ?? "Tree", { trail, subtitle: mono(path), actions }),
    showsMemory && memoryCard(visit, path), problem, subtrees, panels,
  ];
}
