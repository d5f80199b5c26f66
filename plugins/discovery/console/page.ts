// The console's page for service discovery.

import type { Child, Column, Context, Page, Tile, Tone } from "troupe/console";

interface Service {
  service: string;
  instances: number;
  unavailable: number;
}

interface Instance {
  id: string;
  address: string;
  port: number;
  weight: number;
  zone: string;
  tags: string[];
  load: number;
  state: string;
  reason: string;
  failing_since_ms: number;
}

const PAGE_SIZE = 100;
const MAX_PROBLEMS = 20;
const REGISTER = "troupe service register web 127.0.0.1:8081 --ttl 10m";
const TONES: Record<string, Tone> = {
  available: "good", starting: "info", draining: "warn", failing: "bad", ejected: "bad",
  invalid: "bad",
};

function health({ instances, unavailable }: Service): [string, Tone] {
  if (instances === 0) return ["empty", "warn"];
  if (unavailable === 0) return ["healthy", "good"];
  return unavailable < instances ? ["degraded", "warn"] : ["down", "bad"];
}

function listView(context: Context): Child {
  const { ui } = context;
  const available = (one: Service) => one.instances - one.unavailable;
  const columns: Column<Service>[] = [
    ["Service", ({ service }) => ui.link(context.href("service", service), service)],
    ["Health", one => ui.badge(...health(one))],
    ["Capacity", one => ui.meter(available(one), one.instances || 1, health(one)[1])],
    ["Available", one => `${available(one)} of ${one.instances}`, "right"],
  ];
  const load = async (after: string) => {
    const { services, next } =
      await context.call<{ services: Service[]; next: string }>("services", { after });
    return { rows: services, next };
  };
  return [
    ui.header("Services", { subtitle: context.recipe.mount }),
    ui.list(context, {
      load, columns,
      name: ({ service }) => service,
      trouble: service => ["healthy", "degraded", "empty", "down"].indexOf(health(service)[0]),
      empty: ui.empty("No services yet", "The first instance creates a service.", REGISTER),
    }),
  ];
}

async function drain(context: Context, service: string, id: string, isLast: boolean) {
  const confirmed = await context.ui.confirm({
    title: `Drain ${id}?`,
    body: isLast ? `This is the last available instance, so ${service} will be down.`
      : "The instance stays registered, but gets no new traffic.",
    action: "Drain",
    danger: true,
  });
  if (confirmed) await context.call("drain", { service, id });
}

function setWeight(context: Context, service: string, { id, weight }: Instance): Promise<boolean> {
  return context.ui.form({ title: `Set the weight of ${id}`, action: "Save" }, [{
    name: "weight", label: "Weight", kind: "number", value: String(weight), required: true,
    help: "From 0 to 65535. An instance with weight 0 gets no traffic.",
  }], values => {
    // The method takes a negative weight as "unchanged".
    if (Number(values.weight) < 0) throw new Error("A weight cannot be negative.");
    return context.call("update", { service, id, weight: values.weight });
  });
}

function instanceColumns(context: Context, service: string, available: Instance[]) {
  const { ui } = context;
  const totalWeight = available.reduce((sum, one) => sum + one.weight, 0);
  const share = (one: Instance) =>
    one.state === "available" ? `${Math.round(100 * one.weight / totalWeight)}%` : "–";
  const endpoint = ({ address, port }: Instance) =>
    address.includes(":") ? `[${address}]:${port}` : `${address}:${port}`;
  const drainButton = ({ id, state, weight }: Instance): Child => state !== "draining"
    ? ui.button("Drain", () =>
      drain(context, service, id, available.length === 1 && available[0].id === id), "danger")
    : weight > 0 &&
      ui.button("Resume", () => context.call("drain", { service, id, draining: false }));
  const columns: Column<Instance>[] = [
    ["Instance", ({ id }) =>
      ui.link(context.treeHref(`${context.recipe.mount}/${service}/${id}`), id)],
    ["State", ({ state, reason }) =>
      ui.h("span", { title: reason }, ui.badge(state, TONES[state]))],
    ["Address", one => ui.h("span", { class: "mono" }, endpoint(one))],
    ["Zone", ({ zone }) => zone || "–"],
    ["Tags", ({ tags }) => tags.join(", ") || "–"],
    ["Load", ({ load }) => load, "right"],
    ["Weight", ({ weight }) => weight, "right"],
    ["Share", share, "right"],
    ["", one => one.state !== "invalid" &&
      [ui.button("Set weight", () => setWeight(context, service, one)), " ", drainButton(one)],
    "right"],
  ];
  return columns;
}

async function allInstances(context: Context, service: string): Promise<Instance[]> {
  const max = 500;
  const found = new Map<string, Instance>();
  for (let after = "", added = max; added === max;) {
    const page = await context.call<{ instances: Instance[] }>("list", { service, max, after });
    const before = found.size;
    for (const instance of page.instances) {
      found.set(instance.id, instance);
      after = instance.id;
    }
    added = found.size - before;
  }
  return [...found.values()].sort((left, right) => left.id < right.id ? -1 : 1);
}

/** Explains the instances that have left the traffic without a drain. */
function problemCard({ ui }: Context, instances: Instance[]): Child {
  const troubled = instances.filter(({ state }) => state !== "available" && state !== "draining");
  return troubled.length > 0 && ui.card("Why instances get no traffic", [
    ui.table([
      ["Instance", ({ id }) => id],
      ["State", ({ state }) => ui.badge(state, TONES[state])],
      ["Reason", ({ reason }) => reason || "–"],
      ["Since", ({ failing_since_ms }) => ui.time(failing_since_ms), "right"],
    ], troubled.slice(0, MAX_PROBLEMS)),
    troubled.length > MAX_PROBLEMS &&
      ui.h("p", { class: "muted" }, `The first ${MAX_PROBLEMS} of ${troubled.length}.`),
  ]);
}

async function deleteService(context: Context, service: string): Promise<void> {
  const deleted = await context.ui.form({
    title: `Delete ${service}?`, action: "Delete", danger: true,
    body: "A deleted service no longer counts as down. A new instance creates it again.",
  }, [], () => context.call("delete", { service }));
  if (deleted) context.go();
}

function serviceView(context: Context, service: string, after: string): Child {
  const { ui } = context;
  const load = () => allInstances(context, service);
  return [
    ui.header(service, { trail: [["Services", context.href()]] }),
    context.live(load, instances => {
      const available = instances.filter(one => one.state === "available");
      const failing = instances.filter(one => TONES[one.state] === "bad").length;
      const rest = instances.filter(one => one.id > after);
      return [
        ui.stats([["Instances", instances.length],
          ["Available", available.length, available.length > 0 ? "good" : "bad"],
          ["Draining", instances.filter(one => one.state === "draining").length],
          ["Failing", failing, failing > 0 ? "bad" : undefined]]),
        problemCard(context, instances),
        ui.card("Instances", ui.table(instanceColumns(context, service, available),
          rest.slice(0, PAGE_SIZE), ui.empty("No instances", undefined, REGISTER)),
        instances.length === 0 &&
          ui.button("Delete the service", () => deleteService(context, service), "danger")),
        ui.pages(after && context.href("service", service), rest.length > PAGE_SIZE
          ? context.href("service", service, "after", rest[PAGE_SIZE - 1].id) : ""),
      ];
    }),
  ];
}

async function tile(context: Context): Promise<Tile> {
  const { rows, partial } = await context.ui.collect<Service>(context, "services", "services");
  const count = (state: string) => rows.filter(service => health(service)[0] === state).length;
  return { partial, figures: [
    { label: "Services", count: rows.length },
    { label: "Instances", count: rows.reduce((sum, { instances }) => sum + instances, 0) },
    { label: "Degraded", count: count("degraded") },
    { label: "Down", count: count("down"), trouble: "bad" },
  ] };
}

const page: Page = {
  title: "Services",
  icon: "M3 4h18v7H3zM3 13h18v7H3zM7 7.5h.01M7 16.5h.01",
  tile,
  repairHref: (context, _, { name }) => context.href("service", name),
  render(context) {
    const { ui, route: [view, name = "", , after = ""] } = context;
    if (view === undefined || view === "after") return listView(context);
    if (view === "service" && name) return serviceView(context, name, after);
    return [ui.header("Services"),
      ui.empty("No such page", ui.link(context.href(), "Show all services"))];
  },
};
export default page;
