import { main } from "../main.ts";
import type { ExecHost, Lifecycle, Membership, Ports } from "../ports.ts";

/** For tests that open sockets. */
export const CLEAN = { sanitizeOps: true, sanitizeResources: true } as const;

/** Exit code and output of a command line. */
export interface Ran {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Replacements for parts of the machine. The code under test must not use parts that are missing here. */
export interface Given {
  readonly lifecycle?: Partial<Lifecycle>;
  readonly execHost?: ExecHost;
  readonly files?: Readonly<Record<string, string>>;
  readonly environment?: Readonly<Record<string, string>>;
  readonly onLast?: (fd: number, text: string) => void;
  readonly onFile?: (path: string, bytes: Uint8Array) => void;
  /** Whether standard input has data. */
  readonly input?: Promise<boolean>;
}

/** Runs a command line, without `agent`, with one space between words. */
export async function runLine(line: string, given: Given = {}): Promise<Ran> {
  const { ports, said } = portsOf(given);
  const code = await main(line === "" ? [] : line.split(" "), ports);
  return { code, ...said };
}

/** Ports that record the output in `said`. */
export function portsOf(given: Given): { ports: Ports; said: { stdout: string; stderr: string } } {
  const said = { stdout: "", stderr: "" };
  const ports: Ports = {
    version: "1.2.3",
    process: {
      pid: 4711,
      environment: () => given.environment ?? {},
      stdout: { write: (text) => void (said.stdout += text) },
      stderr: { write: (text) => void (said.stderr += text) },
      run: () => Promise.resolve(null),
      readText: (path) => {
        const text = given.files?.[path];
        if (text === undefined) throw new Deno.errors.NotFound(`${path} is not there`);
        return text;
      },
      readSecret: () => given.files?.["-"] ?? "",
      takeVariable: (name) => given.environment?.[name],
      hideArgument: () => {},
      replaceText: () => {
        throw new TypeError("no file is expected here");
      },
      probeNewFile: (path) => {
        if (given.files?.[path] !== undefined) throw new Deno.errors.AlreadyExists(path);
      },
      writeNewFile: (path, bytes) => {
        if (given.onFile === undefined) throw new TypeError("no file is expected here");
        given.onFile(path, bytes);
      },
      inputComes: () => given.input ?? Promise.reject(new TypeError("no input is expected here")),
      writeLast: (fd, text) => {
        given.onLast?.(fd, text);
        return Promise.resolve();
      },
    },
    lifecycle: () => Promise.resolve({ ...nothingLives, ...given.lifecycle }),
    execHost: () => {
      if (given.execHost === undefined) throw new TypeError("exec is not expected here");
      return Promise.resolve(given.execHost);
    },
  };
  return { ports, said };
}

const nothingLives: Lifecycle = {
  init: () => Promise.reject(new TypeError("init is not expected here")),
  join: () => Promise.reject(new TypeError("join is not expected here")),
  recover: () => Promise.reject(new TypeError("recover is not expected here")),
  restore: () => Promise.reject(new TypeError("restore is not expected here")),
  run: () => Promise.reject(new TypeError("run is not expected here")),
  install: () => Promise.reject(new TypeError("install is not expected here")),
  followPackage: () => Promise.reject(new TypeError("followPackage is not expected here")),
  uninstall: () => Promise.reject(new TypeError("uninstall is not expected here")),
  namedWorkload: () => Promise.reject(new TypeError("namedWorkload is not expected here")),
  ownCommand: () => Promise.reject(new TypeError("ownCommand is not expected here")),
  checkLeave: () => Promise.resolve(),
  leave: () => Promise.reject(new TypeError("leave is not expected here")),
};

/** Result of `init` and `join`. */
export const MEMBERSHIP: Membership = {
  clusterId: "cccccccccccccccccccccccccc",
  nodeId: "nnnnnnnnnnnnnnnnnnnnnnnnnn",
  controlAddress: "192.0.2.1:7443",
  runs: "as-process",
  logPath: "/var/lib/agent/agent.log",
};

/** A request that an {@linkcode AgentDouble} has received. */
export interface Seen {
  readonly line: string;
  readonly body: unknown;
}

/** An answer for each `METHOD target`: a body, a `Response`, null for 204, or several {@linkcode InTurn}. */
export type Answers = Readonly<Record<string, unknown>>;

/** Answers to repeated requests, in this order; the last one is used from then on. */
export class InTurn {
  readonly #answers: readonly unknown[];

  constructor(...answers: readonly unknown[]) {
    this.#answers = answers;
  }

  at(time: number): unknown {
    return this.#answers[Math.min(time, this.#answers.length) - 1];
  }
}

/** A real server on a real socket, with recorded answers of an agent. */
export class AgentDouble implements AsyncDisposable {
  readonly runDir: string;
  readonly seen: Seen[] = [];
  /** The `If-Match` of each of them. */
  readonly conditions: (string | null)[] = [];
  readonly #server: Deno.HttpServer;

  constructor(answers: Answers) {
    this.runDir = Deno.makeTempDirSync({ prefix: "cli-test-" });
    const path = `${this.runDir}/agent.sock`;
    this.#server = Deno.serve(
      { path, onListen: () => {} },
      (request) => this.#answer(request, answers),
    );
  }

  async #answer(request: Request, answers: Answers): Promise<Response> {
    const { pathname, search } = new URL(request.url);
    const line = `${request.method} ${pathname}${search}`;
    const text = await request.text();
    this.seen.push({ line, body: text === "" ? null : JSON.parse(text) });
    this.conditions.push(request.headers.get("if-match"));
    const recorded = answers[line];
    const times = this.seen.filter((one) => one.line === line).length;
    const answer = recorded instanceof InTurn ? recorded.at(times) : recorded;
    if (answer instanceof Response) return answer.clone();
    if (answer === undefined) return problem(500, "internal", `${line} was not recorded`);
    if (answer === null) return new Response(null, { status: 204 });
    return Response.json(answer);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#server.shutdown();
    Deno.removeSync(this.runDir, { recursive: true });
  }
}

/** A problem document, like the agent's. */
export function problem(status: number, code: string, detail: string, field?: string): Response {
  const type = `urn:agent:problem:${code}`;
  return Response.json({ type, title: code, status, code, detail, field }, {
    status,
    headers: { "content-type": "application/problem+json" },
  });
}
