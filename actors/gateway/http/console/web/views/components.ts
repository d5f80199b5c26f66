// The wiring of this server's components.
import type { Child, Tone } from "troupe/console";
import { json } from "../api";
import { ui } from "../toolkit/index";
import { mono, muted } from "../toolkit/widgets";
import { Visit, href } from "../visit";

type Values = Record<string, string>;

interface Component {
  name: string;
  type: string;
  plugin?: string;
  role: string;
  state: string;
  restarts: number;
  reactor: string;
  on_failure: string;
  wires: Values;
  options: Values;
  facts: Values;
}

interface Status {
  deployment: string;
  data_dir: string;
  versions: Values;
  plugins: Values;
  components: Component[];
}

function toneOf({ state }: Component): Tone {
  if (state === "ready") return "good";
  return state === "starting" ? "warn" : "bad";
}

function componentLink(name: string): Child {
  return ui.link(href("components", name), name);
}

function valueList(values: Values): Child {
  const entries = Object.entries(values);
  return entries.length === 0 ? muted("None.")
    : ui.properties(entries.map(([name, value]) => [name, value ? mono(value) : muted("–")]));
}

function wiring(components: Component[], selected?: string): Child {
  const nodes = components.map(component => ({
    id: component.name,
    label: component.name,
    detail: component.type,
    tone: component.state !== "ready" ? toneOf(component) : component.plugin ? "info" as const
      : undefined,
    href: component.name === selected ? href("components") : href("components", component.name),
    selected: component.name === selected,
  }));
  const edges = components.flatMap(({ name, wires }) =>
    [...new Set(Object.values(wires))].map(to => ({ from: name, to })));
  return ui.card("Wiring", ui.graph("The wiring of the components", nodes, edges),
    [ui.badge("built in"), ui.badge("plugin", "info"), ui.badge("failed", "bad")]);
}

function details(component: Component, all: Component[]): Child {
  const users = all.filter(other => Object.values(other.wires).includes(component.name));
  const names = (list: string[]): Child => (list.length === 0 ? muted("–")
    : ui.h("div", { class: "row" }, [...new Set(list)].map(componentLink)));
  return ui.h("div", { class: "columns" },
    ui.h("div", { class: "stack" },
      ui.card(component.name, ui.properties([
        ["State", ui.badge(component.state, toneOf(component))],
        ["Type", mono(component.type)],
        ["Plugin", component.plugin ?? "built in"],
        ["Role", component.role],
        ["Reactor", component.reactor],
        ["Restarts", component.restarts],
        ["On failure", component.on_failure],
        ["Uses", names(Object.values(component.wires).filter(Boolean))],
        ["Used by", names(users.map(({ name }) => name))],
      ])),
      ui.card("Status", valueList(component.facts))),
    ui.card("Options", valueList(component.options)));
}

function inventory(status: Status): Child {
  return [
    ui.card("All components", ui.table<Component>([
      ["Name", ({ name }) => componentLink(name)],
      ["Type", ({ type }) => mono(type)],
      ["Plugin", ({ plugin }) => plugin ?? muted("built in")],
      ["State", component => ui.badge(component.state, toneOf(component))],
      ["Restarts", ({ restarts }) => restarts, "right"],
    ], status.components)),
    ui.h("div", { class: "columns" },
      ui.card("Deployment", valueList(
        { File: status.deployment, "Data directory": status.data_dir, ...status.versions })),
      ui.card("Plugins", valueList(status.plugins))),
  ];
}

export function componentsView(visit: Visit): Child {
  const name: string | undefined = visit.route[0];
  // Only the selected component's status is shown, so the others' counters cause no redraw.
  const load = async (): Promise<Status> => {
    const { deployment, data_dir, versions, plugins, components } =
      await json<Status>("/status", { signal: visit.signal });
    return { deployment, data_dir, versions, plugins,
             components: components.map(one => (one.name === name ? one : { ...one, facts: {} })) };
  };
  return [
    ui.header(name ?? "Components", name ? { trail: [["Components", href("components")]] }
      : { subtitle: "The actors of this server. Each points to the components that it uses." }),
    visit.live(load, status => {
      const selected = status.components.find(component => component.name === name);
      return [
        name && !selected && ui.notice("warn", `This server has no component ${name}.`),
        wiring(status.components, name),
        selected ? details(selected, status.components) : inventory(status),
      ];
    }, 3000),
  ];
}
