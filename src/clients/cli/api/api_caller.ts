import { isUserName } from "../../../base/mod.ts";
import type { Page } from "../../../protocol/schema/mod.ts";
import { connectError, refusalOf, RefusedError } from "../errors.ts";
import { encodeRequest, type HttpRequest, HttpResponseReader } from "./http_text.ts";

const READ_BYTES = 64 * 1024;
/** Number of items per page: the API's maximum, so that a list takes few requests. */
export const PAGE_LIMIT = 1000;

/** Sends a request, and resolves with the answer, whatever its status. */
type Send = (request: HttpRequest) => Promise<{ readonly status: number; readonly body: string }>;

/** Carries requests to the API, and throws its refusals. It knows no route. */
export class ApiCaller {
  /** Is added to the refusal of a request that a worker may not make. */
  workerAdvice: string | undefined;
  readonly #path: string;
  readonly #remote: Send | undefined;

  /**
   * @param runDir directory with the agent's socket
   * @param remote used instead of that socket
   */
  constructor(runDir: string, remote?: Send) {
    this.#path = socketPath(runDir);
    this.#remote = remote;
  }

  /** Whether it uses an operator's login. Then there is no host to ask about. */
  get isRemote(): boolean {
    return this.#remote !== undefined;
  }

  protected get<Reply>(target: string): Promise<Reply> {
    return this.json({ method: "GET", target });
  }

  protected send<Reply>(
    method: "POST" | "PUT" | "PATCH",
    target: string,
    body?: unknown,
  ): Promise<Reply> {
    return this.json({ method, target, body });
  }

  protected async delete(target: string): Promise<void> {
    await this.request({ method: "DELETE", target });
  }

  protected async list<Item>(target: string, filter = ""): Promise<Item[]> {
    const items: Item[] = [];
    let after = "";
    for (;;) {
      const page = await this.get<Page<Item>>(`${target}?limit=${PAGE_LIMIT}${filter}${after}`);
      items.push(...page.items);
      if (page.next === null) return items;
      after = `&after=${page.next}`;
    }
  }

  protected async json<Reply>(request: HttpRequest): Promise<Reply> {
    // The agent on the other end is the same program, so its answers have these types.
    return JSON.parse(await this.request(request)) as Reply;
  }

  protected async request(request: HttpRequest): Promise<string> {
    const { status, body } = await (this.#remote?.(request) ?? askSocket(this.#path, request));
    if (status >= 300) throw this.#withAdvice(refusalOf(status, body));
    return body;
  }

  #withAdvice(error: Error): Error {
    if (!(error instanceof RefusedError) || this.workerAdvice === undefined) return error;
    const { problem } = error;
    return problem.detail.startsWith("A worker is not allowed")
      ? new RefusedError({ ...problem, detail: `${problem.detail}. ${this.workerAdvice}` })
      : error;
  }
}

async function askSocket(path: string, request: HttpRequest): ReturnType<Send> {
  using connection = await Deno.connect({ transport: "unix", path }).catch((error: unknown) => {
    throw connectError(path, error);
  });
  const response = new HttpResponseReader();
  try {
    await converse(connection, encodeRequest({ ...request, user: userName() }), response);
  } catch (error) {
    if (isConnectionLost(error)) response.end();
    throw error;
  }
  return { status: response.status ?? 0, body: response.body };
}

/** Path of the socket of the agent with this run directory. */
export function socketPath(runDir: string): string {
  return `${runDir}/agent.sock`;
}

/** The person behind this process, as far as its environment tells. */
function userName(): string {
  const names = ["SUDO_USER", "DOAS_USER", "LOGNAME"].map((name) => Deno.env.get(name) ?? "");
  return names.find(isUserName) ?? "root";
}

async function converse(
  connection: Deno.UnixConn,
  request: Uint8Array,
  response: HttpResponseReader,
): Promise<void> {
  for (let sent = 0; sent < request.length;) sent += await connection.write(request.subarray(sent));
  const buffer = new Uint8Array(READ_BYTES);
  while (!response.isComplete) {
    const count = await connection.read(buffer);
    if (count === null) response.end();
    else response.push(buffer.subarray(0, count));
  }
}

/** Whether the agent ended during the request. */
function isConnectionLost(error: unknown): boolean {
  return error instanceof Deno.errors.ConnectionReset || error instanceof Deno.errors.BrokenPipe;
}
