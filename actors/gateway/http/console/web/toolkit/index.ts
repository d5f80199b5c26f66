// The toolkit that built-in views and plugins' pages share.
import type { Toolkit } from "troupe/console";
import { isError } from "../api";
import { button, confirm, form, show, toast } from "./actions";
import { chart } from "./chart";
import { h, svg } from "./dom";
import { format, time } from "./format";
import { graph } from "./graph";
import { collect, list } from "./list";
import * as widgets from "./widgets";

export const ui: Toolkit = {
  ...widgets, h, svg, graph, chart, list, collect, button, confirm, form, show, toast, time,
  format, isError,
};
