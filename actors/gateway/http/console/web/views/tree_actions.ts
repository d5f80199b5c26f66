// The dialogs that create, edit and delete znodes.
import type { Stat } from "troupe/console";
import { isError, json, request, treeRoute } from "../api";
import { ui } from "../toolkit/index";
import { mono } from "../toolkit/widgets";
import { treeHref } from "../visit";
import { asText, fromHex, toHex } from "./bytes";

export interface AclEntry {
  scheme: string;
  id: string;
  permissions: string;
}

const maxDeletedNodes = 1000;
/** ZooKeeper's rules for the name of a znode. */
const invalidName = /^\.\.?$|\/|[^ -~\u00a0-\ud7ff\uf900-\uffef]/;

export function childPath(parent: string, name: string): string {
  return parent === "/" ? `/${name}` : `${parent}/${name}`;
}

async function inheritedAcl(parent: string): Promise<AclEntry[]> {
  const { acl } = await json<{ acl: AclEntry[] }>(treeRoute(parent) + "?acl");
  if (acl.some(({ scheme, id }) => scheme === "digest" && id.endsWith(":x")))
    throw new Error("copying the parent's ACL needs the permission ADMIN; choose another ACL");
  return acl;
}

export function createChild(parent: string): Promise<boolean> {
  const [inherit, creator, open] = ["Same as the parent", "Only my identity", "All clients"];
  return ui.form({ title: "Create a znode", body: ["Below ", mono(parent)], action: "Create" }, [
    { name: "name", label: "Name", required: true },
    { name: "data", label: "Data", kind: "multiline" },
    { name: "acl", label: "ACL", choices: [inherit, creator, open] },
    { name: "sequential", label: "Append a sequence number to the name", kind: "checkbox" },
  ], async values => {
    if (invalidName.test(values.name)) {
      throw new Error("a name cannot be . or .., nor contain a slash, a control character or an " +
        "emoji");
    }
    const subject = values.acl === open ? { scheme: "world", id: "anyone" }
      : { scheme: "auth", id: "" };
    const acl = values.acl === inherit ? await inheritedAcl(parent)
      : [{ ...subject, permissions: "cdrwa" }];
    const { results } = await json<{ results: { path: string }[] }>("/v1/txn", { body: {
      operations: [{ op: "create", path: childPath(parent, values.name), data: values.data, acl,
                     sequential: values.sequential === "true" }] } });
    ui.toast(`Created ${results[0].path}`);
  });
}

export async function editData(path: string): Promise<void> {
  const { bytes, headers } = await request(treeRoute(path));
  // A proxy that compresses the data marks the tag as weak.
  const etag = headers.get("ETag")?.replace(/^W\//, "") ?? "";
  const version = etag.split(/[".]/)[2];
  // A text area would drop carriage returns.
  const text = bytes.includes(13) ? undefined : asText(bytes);
  await ui.form({ title: "Edit data", body: mono(path), action: "Save" }, [{
    name: "data", kind: "multiline", value: text ?? toHex(bytes),
    label: text === undefined ? "Data, in hexadecimal" : "Data",
    help: `Saving fails unless the znode still has version ${version}.`,
  }], async ({ data }) => {
    const body = text === undefined ? fromHex(data) : new TextEncoder().encode(data);
    try {
      await request(treeRoute(path), { method: "PUT", body, headers: { "If-Match": etag } });
    } catch (error) {
      if (!isError(error, "bad_version")) throw error;
      throw new Error("another client has changed this znode, so nothing was saved. " +
        "Copy your text, cancel, and edit again.");
    }
    ui.toast(`Saved ${path}`);
  });
}

export async function deleteNode(path: string): Promise<void> {
  const { version, czxid, num_children } = await json<Stat>(treeRoute(path) + "?stat");
  const recursive = num_children > 0;
  const deleted = await ui.form(
    { title: "Delete this znode?", body: [mono(path), " cannot be restored."], action: "Delete",
      danger: true },
    recursive ? [{ name: "recursive", kind: "checkbox", required: true,
                   label: `Also delete all below it (children: ${ui.format.count(num_children)})`,
                   help: `Nothing is deleted if there are more than ${maxDeletedNodes} znodes.` }]
      : [],
    () => json("/v1/txn", { body: { operations: recursive
      ? [{ op: "check", path, version, czxid },
        { op: "delete_tree", path, max_nodes: maxDeletedNodes }]
      : [{ op: "delete", path, version, czxid }] } }).catch(error => {
      if (!isError(error, "bad_version")) throw error;
      throw new Error("another client has changed or replaced this znode, so nothing was deleted");
    }));
  if (!deleted) return;
  ui.toast(`Deleted ${path}`);
  location.assign(treeHref(path.slice(0, path.lastIndexOf("/"))));
}
