import { type Bytes, decode, parse, type Shape } from "./codec.ts";

export type { Bytes, Shape };

/** One request to the HTTP API. */
export interface Call {
  method: string;
  /** The escaped path and query. */
  target: string;
  /** The fields of the JSON body. */
  params?: Readonly<Record<string, unknown>>;
  /** The route takes an Idempotency-Key, which makes a retry safe. */
  keyed?: boolean;
  /** If set, the server finds the component of this type, and `target` has the default name. */
  recipeType?: string;
  signal?: AbortSignal;
}

/** Sends a call, and returns the body of the successful response. A client or a session is one. */
export interface Caller {
  invoke(call: Call): Promise<Buffer>;
}

export interface CallOptions {
  /** Ends the call. If it may have taken effect, the error has `inDoubt`. */
  signal?: AbortSignal;
}

/** The destination of a generated class's calls. */
export class Target {
  readonly #caller: Caller;
  readonly #prefix: string;
  readonly #recipeType?: string;

  constructor(caller: Caller, component?: string, defaultName = "", recipeType = "") {
    this.#caller = caller;
    this.#prefix = `/v1/recipes/${encodeURIComponent(component ?? defaultName)}/`;
    if (component === undefined && recipeType) this.#recipeType = recipeType;
  }

  recipe<Result>(
    name: string,
    params: object,
    shape: Shape | undefined,
    options?: CallOptions,
  ): Promise<Result> {
    return this.#send(
      {
        method: "POST",
        target: this.#prefix + encodeURIComponent(name),
        params: { ...params },
        keyed: true,
        recipeType: this.#recipeType,
        signal: options?.signal,
      },
      shape,
    );
  }

  /** The fields fill the {names} in `path`. The others become the query of a GET, or the body. */
  async route<Result>(
    method: string,
    path: string,
    keyed: boolean,
    params: object,
    shape: Shape | undefined,
    options?: CallOptions,
  ): Promise<Result> {
    const fields = new Map<string, unknown>(
      Object.entries(params).filter(([, value]) => value !== undefined),
    );
    let target = path.replace(/\{(\w+)\}/g, (_, name: string) => {
      const segment = fields.has(name) ? String(fields.get(name)) : "";
      if (/^\.{0,2}$/.test(segment)) {
        throw new TypeError(`${method} ${path}: ${name} must be a name, not "${segment}"`);
      }
      fields.delete(name);
      return encodeURIComponent(segment);
    });
    if (method === "GET" && fields.size > 0) {
      target +=
        "?" +
        [...fields]
          .map(([name, value]) => `${name}=${encodeURIComponent(String(value))}`)
          .join("&");
    }
    const body = method === "GET" || fields.size === 0 ? undefined : Object.fromEntries(fields);
    return await this.#send(
      { method, target, params: body, keyed, signal: options?.signal },
      shape,
    );
  }

  async #send<Result>(call: Call, shape: Shape | undefined): Promise<Result> {
    const body = await this.#caller.invoke(call);
    return (shape && decode(parse(body), shape)) as Result;
  }
}
