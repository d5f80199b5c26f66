// The interface between the web console and a plugin's page. See docs/use/console.md.
// A page imports only types from here. It receives the toolkit from the console at run time.

declare module "troupe/console" {
  /** The default export of a page's module. */
  export interface Page {
    /** The entry in the navigation. */
    title: string;
    /** SVG path data for that entry, stroked on a 24 by 24 grid. */
    icon?: string;
    /** Builds the view of `context.route`. It runs again after every navigation. */
    render(context: Context): Child | Promise<Child>;
    /** Loads the recipe's tile, every few seconds while the overview is visible. */
    tile?(context: Context): Promise<Tile>;
    /**
     * Returns the URL of the view that repairs one object of the finding with the name `finding`.
     * Without this function, a finding links to the page's first view.
     */
    repairHref?(context: Context, finding: string, object: { name: string; path: string }): string;
  }

  /** A recipe's summary on the overview. */
  export interface Tile {
    /** Two to four figures fit. */
    figures: readonly Figure[];
    /** The figures leave out some objects, because there are too many. */
    partial?: boolean;
  }

  export interface Figure {
    label: string;
    count: number;
    /** A count above zero has this colour, and makes the overview ask for attention. */
    trouble?: "warn" | "bad";
    /** Defaults to the page's first view. */
    href?: string;
  }

  /** One visit to one URL. Its polls end when the user navigates. */
  export interface Context {
    readonly ui: Toolkit;
    readonly recipe: { component: string; type: string; mount: string };
    /** The decoded segments of the URL below the page; empty on its first view. */
    readonly route: readonly string[];
    readonly signal: AbortSignal;
    /** Returns the URL of another view of this page. A segment may contain any character. */
    href(...route: string[]): string;
    /** Does nothing once the user has left this view. */
    go(...route: string[]): void;
    /** Return the URL of a znode in the tree browser, and that of a session. */
    treeHref(path: string): string;
    sessionHref(id: string): string;
    /**
     * Calls a method of this recipe, as POST /v1/recipes/COMPONENT/METHOD does. Navigation cancels
     * only a call that waits or needs a session. An integer beyond 2^53 arrives as a string.
     */
    call<Results>(method: string, params?: object): Promise<Results>;
    readonly tree: Tree;
    /**
     * Returns an element that shows `draw(await load())`. It loads again every `intervalMs` (2000)
     * and after every action, and draws again when the JSON form of the value has changed. It
     * shows errors, and keeps the last value during an outage. Keep text inputs and other live
     * elements outside of it.
     */
    live<Value>(load: () => Promise<Value>, draw: (value: Value) => Child,
                intervalMs?: number): HTMLElement;
    /** Makes all live elements load now. */
    refresh(): void;
  }

  /** What a failed request rejects with. */
  export interface ApiError extends Error {
    /** The HTTP status, or 0 if the server did not answer. */
    status: number;
    /** A code of docs/use/http-api.md, or "connection_lost". */
    code: string;
  }

  export interface Stat {
    czxid: string;
    mzxid: string;
    pzxid: string;
    ctime_ms: number;
    mtime_ms: number;
    version: number;
    cversion: number;
    aversion: number;
    ephemeral_owner: string;
    data_length: number;
    num_children: number;
  }

  /** Reads znodes. Each function returns null if the znode does not exist. */
  export interface Tree {
    stat(path: string): Promise<Stat | null>;
    data(path: string): Promise<Uint8Array | null>;
    children(path: string, page?: { after?: string; prefix?: string; limit?: number }):
      Promise<{ children: string[]; more: boolean; stat: Stat } | null>;
  }

  /** Strings and numbers always become text nodes. */
  export type Child = Node | string | number | false | null | undefined | readonly Child[];

  /**
   * A function under a name such as `onclick` is a listener. True sets an empty attribute; false
   * and undefined set none. The content security policy forbids `style`.
   */
  export type Attributes =
    Record<string, string | number | boolean | undefined | ((event: Event) => void)>;

  /** A colour with a meaning. An SVG shape with the class `tone-NAME` is filled with it. */
  export type Tone = "neutral" | "info" | "good" | "warn" | "bad";

  /** The heading of a column, and a function that makes its cell. */
  export type Column<Row> = readonly [heading: string, cell: (row: Row) => Child, align?: "right"];

  export interface Field {
    name: string;
    label: string;
    /** Defaults to "text". The value of a checkbox is "true" or "". */
    kind?: "text" | "number" | "password" | "multiline" | "checkbox";
    /** Makes the field a drop-down list. */
    choices?: readonly string[];
    value?: string;
    help?: string;
    required?: boolean;
  }

  export interface Dialog {
    title: string;
    body?: Child;
    /** The label of the confirming button. */
    action: string;
    danger?: boolean;
  }

  export interface GraphNode {
    id: string;
    label: string;
    /** A second, smaller line. */
    detail?: string;
    tone?: Tone;
    href?: string;
    selected?: boolean;
  }

  export interface GraphEdge {
    from: string;
    to: string;
    label?: string;
    tone?: Tone;
  }

  export interface List<Row> {
    /** Reads the page that follows the name `after`. `next` is empty on the last page. */
    load(after: string): Promise<{ rows: Row[]; next: string }>;
    name(row: Row): string;
    /** Rows with a higher number come first. */
    trouble(row: Row): number;
    /** Adds to each visible row what `load` lacks. Such a list shows fewer rows at once. */
    complete?(row: Row): Promise<Row>;
    columns: readonly Column<Row>[];
    /** Shown if there are no objects at all. */
    empty: Child;
  }

  export interface Toolkit {
    /** Builds an element. Useful classes: `mono`, `muted`, `row`, `stack`, `columns`. */
    h<Tag extends keyof HTMLElementTagNameMap>(tag: Tag, attributes?: Attributes | null,
                                               ...children: Child[]): HTMLElementTagNameMap[Tag];
    /** Builds an SVG element. Text takes the page's colour; the class `gridline` draws a rule. */
    svg(tag: string, attributes?: Attributes | null, ...children: Child[]): SVGElement;

    /** The top of a view. It also sets the window's title. `trail` links to the parent views. */
    header(title: string, options?: { subtitle?: Child; actions?: Child;
                                      trail?: readonly (readonly [string, string])[] }): HTMLElement;
    card(title: string | null, body: Child, actions?: Child): HTMLElement;
    /** Shows `empty` in place of a table without rows. */
    table<Row>(columns: readonly Column<Row>[], rows: readonly Row[], empty?: Child): HTMLElement;
    /**
     * A live table with a search by name. It covers 2,000 objects, and links to the following ones
     * with the route `after/NAME`, for which the page must show the same list.
     */
    list<Row>(context: Context, list: List<Row>): Child;
    /**
     * Collects `field` from up to ten pages of a method that takes `after` and returns `next`.
     * `partial` says that there are more pages.
     */
    collect<Row>(context: Context, method: string, field: string,
                 params?: object): Promise<{ rows: Row[]; partial: boolean }>;
    /** A list of names and values. */
    properties(entries: readonly (readonly [string, Child])[]): HTMLElement;
    /** A row of large figures. */
    stats(entries: readonly (readonly [label: string, value: Child, tone?: Tone])[]): HTMLElement;
    /** Links to views; the one with the label `current` is marked. */
    tabs(entries: readonly (readonly [label: string, href: string])[], current: string): HTMLElement;
    /** The links to the first and the next page of a list. An empty URL leaves its link out. */
    pages(firstHref: string, nextHref: string): Child;
    badge(text: string, tone?: Tone): HTMLElement;
    link(href: string, ...children: Child[]): HTMLElement;
    meter(value: number, max: number, tone?: Tone): HTMLElement;
    notice(tone: Tone, ...children: Child[]): HTMLElement;
    /** Preformatted text. */
    code(text: string): HTMLElement;
    /** Preformatted lines; those that begin with "+" or "-" are coloured. */
    diff(lines: readonly string[]): HTMLElement;
    /** Says that there is nothing yet, and shows a command that changes that. */
    empty(title: string, text?: Child, command?: string): HTMLElement;
    /** Draws a directed graph in layers from left to right. It may contain cycles. */
    graph(label: string, nodes: readonly GraphNode[], edges: readonly GraphEdge[]): HTMLElement;
    /** A card with up to four lines. Each has a value for each of `timesMs`; NaN leaves a gap. */
    chart(title: string, timesMs: readonly number[],
          series: readonly (readonly [label: string, values: readonly number[], tone?: Tone])[],
          format: (value: number) => string): HTMLElement;

    /**
     * The button is disabled while `action` runs. An error becomes a toast, and afterwards the live
     * elements load again.
     */
    button(label: string, action: () => unknown, kind?: "primary" | "danger"): HTMLElement;
    confirm(dialog: Dialog): Promise<boolean>;
    /**
     * Asks for values and passes them to `submit`. If that fails, the dialog shows the error and
     * keeps the input. Returns false if the user cancels. `submit` continues if the dialog closes
     * first, and a toast then reports its outcome.
     */
    form(dialog: Dialog, fields: readonly Field[],
         submit: (values: Record<string, string>) => unknown): Promise<boolean>;
    /** Shows content in a dialog until the user closes it. */
    show(title: string, body: Child): Promise<void>;
    toast(text: string, tone?: Tone): void;

    /** An element such as "3 min ago" or "in 5 s" that stays current. Shows a dash for 0. */
    time(unixMs: number | string): HTMLElement;
    readonly format: {
      /** "2026-03-01 14:05:09", in the browser's time zone. */
      date(unixMs: number | string): string;
      /** "250 ms", "3 min 20 s". */
      duration(ms: number | string): string;
      /** "1.5 MiB". */
      bytes(count: number | string): string;
      /** "12,345". */
      count(count: number | string): string;
      /** "1,230/s". */
      rate(perSecond: number): string;
      /** Turns a decimal session id or zxid into "0x100000002". */
      hex(id: string): string;
    };
    /** Returns whether `error` is an ApiError, with one of the codes if any are given. */
    isError(error: unknown, ...codes: string[]): error is ApiError;
  }
}
