/**
 * The rules for imports between folders, as a pure check of the import graph.
 *
 * @module
 */

/** One import of one file; `type` when it does not exist at run time. */
export interface Import {
  readonly path: string;
  readonly kind: "code" | "type";
}

/** A source file, with paths relative to the repository. */
export interface SourceFile {
  readonly path: string;
  readonly imports: readonly Import[];
  readonly text: string;
}

/**
 * The folders of src that have a `mod.ts`, and those that each may import. `:type` after a name: only its types.
 * All may import `base`, and the types of `model`. A folder that is not named here is a part of the one above it.
 */
export const allowed: Readonly<Record<string, string>> = {
  "base": "",
  "model": "",

  "lib/raft": "",
  "lib/esp": "",
  "lib/paths": "lib/esp",
  "lib/netlink": "",
  "lib/wireguard": "lib/netlink",
  "lib/journal": "",
  "lib/layout": "",
  "lib/probe": "",
  "lib/sqlite": "",
  "lib/ca": "",
  "lib/tls": "lib/ca lib/probe",
  "lib/autolock": "lib/esp",
  // The transport throws netlink's OverrunError, because only the socket sees the overrun.
  "lib/sys": "lib/journal lib/netlink",

  "lib/releases": "lib/sys",
  "protocol": "",
  "protocol/trace": "protocol",
  "protocol/connections": "protocol",
  "protocol/schema": "protocol protocol/trace lib/esp",
  "protocol/http": "protocol protocol/schema",
  "protocol/trust": "protocol lib/ca lib/tls",
  "health": "protocol protocol/schema:type",

  "manager/state": "protocol lib/esp",
  "manager/store": "lib/raft lib/sqlite lib/tls",
  "manager/c7976cd": "manager/state manager/store protocol lib/raft",
  // Implements what api declares.
  "manager/cluster":
    "manager/state manager/store manager/c7976cd manager/api:type protocol protocol/schema:type protocol/trace lib/ca lib/esp lib/probe lib/releases lib/tls",
  "manager/api":
    "manager/state protocol protocol/connections protocol/http protocol/schema protocol/trace:type lib/releases",
  "manager/access":
    "manager/state manager/cluster protocol protocol/http protocol/trust lib/ca lib/sys lib/tls",

  "kernel":
    "kernel/access kernel/border kernel/build kernel/bursts kernel/check kernel/far kernel/filters kernel/gateway kernel/host_interfaces kernel/host_namespace kernel/ipsec kernel/limits kernel/networks kernel/parts kernel/round kernel/rules kernel/services protocol lib/netlink lib/esp",
  "kernel/access": "protocol lib/netlink",
  "kernel/ipsec": "kernel/access protocol lib/netlink lib/esp lib/paths",
  "kernel/far": "kernel/access kernel/ipsec protocol lib/netlink lib/paths:type",
  "kernel/host_namespace": "kernel/access lib/netlink",
  "kernel/gateway": "kernel/access kernel/host_namespace kernel/far:type protocol lib/netlink",
  "kernel/round": "kernel/gateway:type kernel/ipsec:type protocol",
  "kernel/bursts": "kernel/access kernel/gateway kernel/round lib/netlink",
  "kernel/filters":
    "kernel/access kernel/far kernel/gateway kernel/host_namespace kernel/ipsec kernel/round protocol lib/netlink",
  "kernel/networks": "kernel/access kernel/far kernel/filters kernel/round protocol lib/netlink",
  "kernel/check":
    "kernel/access kernel/far kernel/filters kernel/round protocol lib/esp lib/netlink",
  "kernel/host_interfaces":
    "kernel/access kernel/filters kernel/gateway kernel/host_namespace kernel/networks kernel/round protocol lib/netlink",
  "kernel/rules":
    "kernel/access kernel/filters:type kernel/networks:type kernel/round protocol lib/netlink",
  "kernel/services":
    "kernel/access kernel/gateway kernel/networks kernel/round kernel/rules protocol lib/netlink",
  "kernel/border":
    "kernel/access kernel/filters kernel/gateway kernel/host_namespace kernel/networks kernel/round kernel/rules protocol lib/netlink",
  "kernel/limits":
    "kernel/access kernel/filters kernel/gateway kernel/networks kernel/round kernel/rules protocol lib/netlink",
  "kernel/connections":
    "kernel/access kernel/border kernel/filters kernel/gateway kernel/networks kernel/round kernel/rules kernel/services protocol lib/netlink",
  "kernel/devices":
    "kernel/access kernel/host_namespace kernel/networks kernel/round kernel/rules protocol lib/esp lib/netlink lib/wireguard",
  "kernel/build":
    "kernel/border kernel/filters kernel/gateway kernel/host_interfaces kernel/ipsec kernel/networks kernel/round kernel/services protocol lib/netlink lib/esp",
  "kernel/parts":
    "kernel/access kernel/border kernel/connections kernel/devices kernel/far kernel/filters kernel/gateway kernel/host_interfaces kernel/host_namespace kernel/ipsec kernel/networks kernel/round protocol lib/netlink",

  "host": "host/files protocol protocol/trust lib/ca lib/esp lib/probe lib/sqlite lib/tls",
  "host/files": "host:type lib/sys",
  "host/api": "protocol/http protocol/schema lib/sys lib/tls",
  "host/machine":
    "host host/files kernel kernel/far kernel/gateway lib/layout lib/netlink lib/sys lib/tls",
  "host/dataplane":
    "host:type host/connections host/files host/names:type kernel kernel/access kernel/ipsec:type lib/sys",
  "host/connections": "host/files kernel/connections:type protocol protocol/connections",
  "host/underlay": "host host/counters kernel protocol lib/probe lib/sys",
  "host/paths":
    "host:type host/files kernel:type kernel/far protocol lib/esp lib/netlink lib/paths lib/sys lib/tls:type",
  "host/liveness": "host:type host/files kernel:type protocol",
  "host/counters":
    "host:type kernel:type kernel/far kernel/ipsec protocol lib/esp lib/netlink lib/sys",
  "host/names": "host:type host/files host/machine kernel protocol lib/netlink lib/sys",
  "host/readiness": "host:type host/files host/machine kernel protocol lib/sys",
  "host/docker": "host host/dataplane host/files host/names protocol lib/sys",
  "host/discovery": "host:type host/docker host/files lib/layout protocol",
  "host/kubernetes": "host host/files kernel protocol lib/sys",
  "host/logs": "host/files host/service protocol lib/sys:type",
  "host/metrics": "health kernel:type protocol protocol/http:type",
  "host/trace":
    "host:type host/counters host/files host/machine host/names kernel kernel/far kernel/gateway protocol protocol/schema protocol/trace lib/netlink lib/sys",
  "host/netns": "host/files lib/layout lib/netlink lib/sys",
  "host/rejoin":
    "host host/docker host/files host/kubernetes host/machine host/names host/service host/underlay protocol:type protocol/trust lib/sys",
  "host/service": "host/files lib/layout lib/sys",

  "host/upgrade":
    "host:type host/docker host/files host/names host/service protocol lib/layout lib/releases lib/sys",
  "clients/cni": "lib/layout",
  "clients/login": "protocol protocol/trust lib/ca lib/tls lib/sys",
  "clients/dashboard": "health protocol protocol/schema:type lib/sys",
  "clients/spec": "protocol protocol/http protocol/schema",
  "clients/cli":
    "clients/cni clients/dashboard clients/login clients/spec health protocol protocol/http:type protocol/schema:type lib/autolock lib/ca lib/journal lib/layout lib/esp lib/releases",
};

/**
 * The parts of `host` itself, lowest first. A part imports only those of its own line and of earlier ones, also their types.
 * The folders of the table above stand on all of them.
 */
export const hostParts: readonly string[] = [
  "ports.ts host_parts.ts host_error.ts abort.ts c7976cd",
  "keys",
  "host_agent_options.ts",
  "leader",
  "workloads",
  "identity",
  "offline",
  "report devices",
  "host_agent.ts",
  "mod.ts",
];

/** `host` imports `host/files`, which therefore takes the types that it implements from here. */
const hostPorts = "src/host/ports.ts";

/** These never import each other. What they must agree on is in `protocol`. */
const sides = ["manager", "host", "clients"];

/** The folder of types that all others may import. */
const typesForAll = "model";

/** Folders that the tests of any folder may import too. */
const testsAlso = ["lib/ca", "lib/sys", "protocol"];

/** Folders whose tests may import everything, because they test several parts together. */
const testedWhole = ["host", "host/api", "agent"];

/** Its files are imported one by one: each builds schemas when it is loaded. */
const withoutEntry = "protocol/schema";

const composition = "agent";

/** Owns the signal handlers. The composition imports it directly, so that short commands do not load all of `sys`. */
const signals = "src/lib/sys/processes/signals.ts";

/** The only places for two privileges. */
export const privileged = { dlopen: "src/lib/sys/", exit: "src/clients/cli/exit.ts" } as const;

/** The folder of the table that a file belongs to, or else its top folder; `src/agent.ts` belongs to `agent`. */
export function folderOf(path: string): string | undefined {
  const [, top, below] = path.match(/^src\/([^/]+?)(?:\/(?:([^/]+)\/)?|\.ts$)/) ?? [];
  return Object.hasOwn(allowed, `${top}/${below}`) ? `${top}/${below}` : top;
}

/** Whether a file is a test, or is there only for tests. */
export function isTest(path: string): boolean {
  return /\/testing\/|_test\.ts$/.test(path);
}

/** All violations, one sentence each, in the order of the files. */
export function checkLayers(files: readonly SourceFile[]): string[] {
  return [
    ...files.flatMap((
      file,
    ) => [
      ...checkImports(file),
      ...checkHostParts(file),
      ...checkKernelFolder(file),
      ...checkPrivileges(file),
    ]),
    ...findCycles(files),
  ];
}

function* checkImports(file: SourceFile): Generator<string> {
  const own = folderOf(file.path);
  for (const { path, kind } of file.imports) {
    const other = folderOf(path);
    const what = `${file.path} imports ${path}`;
    if (isTest(path) && !isTest(file.path) && !file.path.startsWith("tests/")) {
      yield `${what}: code must not stand on tests`;
    }
    if (other === undefined) {
      if (own !== undefined && path.endsWith(".ts")) {
        yield `${what}: src imports nothing outside src`;
      }
      continue;
    }
    if (file.path === "main.ts") {
      if (other !== composition) yield `${what}: main.ts imports the composition (src/agent) only`;
    } else if (isTest(file.path) && testedWhole.includes(own ?? "")) {
      continue;
    } else if (own !== undefined && other !== own) {
      const reason = refusal(file.path, own, other, kind);
      if (reason !== undefined) yield `${what}: ${reason}`;
      const isEntry = path === `src/${other}/mod.ts` || other === withoutEntry ||
        (own === "host/files" && path === hostPorts) || (own === composition && path === signals);
      if (!isEntry && other !== composition && !isTest(path)) {
        yield `${what}: another folder is entered through its mod.ts`;
      }
    }
  }
}

function* checkHostParts(file: SourceFile): Generator<string> {
  if (folderOf(file.path) !== "host" || isTest(file.path)) return;
  const partOf = (path: string): string => path.split("/")[2] ?? "";
  const rankOf = (path: string): number =>
    hostParts.findIndex((line) => line.split(" ").includes(partOf(path)));
  for (const { path } of file.imports) {
    if (folderOf(path) !== "host" || partOf(path) === partOf(file.path)) continue;
    const what = `${file.path} imports ${path}`;
    const unknown = [file.path, path].find((one) => rankOf(one) < 0);
    if (unknown !== undefined) {
      yield `${what}: ${partOf(unknown)} is in no table of scripts/checks/layers.ts`;
    } else if (rankOf(path) > rankOf(file.path)) {
      yield `${what}: within host, ${partOf(file.path)} is below ${partOf(path)}`;
    } else if (partOf(path) === "offline" && !path.endsWith("/offline/mod.ts")) {
      yield `${what}: another folder is entered through its mod.ts`;
    }
  }
}

/** A folder of `kernel` without a row would count as a part of `kernel` itself, which may import all the others. */
function* checkKernelFolder({ path }: SourceFile): Generator<string> {
  const [, folder] = path.match(/^src\/(kernel\/[^/]+)\//) ?? [];
  if (folder !== undefined && !isTest(path) && !Object.hasOwn(allowed, folder)) {
    yield `${path}: ${folder} needs a mod.ts, and a row in scripts/checks/layers.ts`;
  }
}

/** Why a file of folder `own` must not import folder `other`; undefined if it may. */
function refusal(
  path: string,
  own: string,
  other: string,
  kind: Import["kind"],
): string | undefined {
  if (own === composition) return undefined;
  if (other === composition) return "only main.ts imports the composition";
  const [ownTop = "", otherTop = ""] = [own, other].map((folder) => folder.split("/")[0]);
  if (ownTop !== otherTop && sides.includes(ownTop) && sides.includes(otherTop)) {
    return `${ownTop} and ${otherTop} never import each other: what both need belongs in protocol`;
  }
  if (otherTop === "kernel" && !["kernel", "host"].includes(ownTop)) {
    return "only host and the composition import kernel";
  }
  const entries = allowed[own]?.split(" ").concat("base");
  if (entries === undefined) {
    return `the folder ${own} is not in the table of scripts/checks/layers.ts`;
  }
  if (entries.includes(other) || (isTest(path) && testsAlso.includes(other))) return undefined;
  if (!entries.includes(`${other}:type`) && other !== typesForAll) {
    return `${own} may not import ${other}`;
  }
  return kind === "type"
    ? undefined
    : `${own} may import types only from ${other}: use "import type"`;
}

function* checkPrivileges(file: SourceFile): Generator<string> {
  if (folderOf(file.path) === undefined || isTest(file.path)) return;
  const code = withoutComments(file.text);
  if (/\bDeno\s*\.\s*dlopen\b/.test(code) && !file.path.startsWith(privileged.dlopen)) {
    yield `${file.path} calls Deno.dlopen: only sys opens foreign libraries`;
  }
  if (/\bDeno\s*\.\s*addSignalListener\b/.test(code) && file.path !== signals) {
    yield `${file.path} calls Deno.addSignalListener, which has no effect: use onStopSignal`;
  }
  if (
    /\b(Deno|process)\s*\.\s*exit\b(?!Code)/.test(code) && file.path !== privileged.exit
  ) {
    yield `${file.path} calls exit: only ${privileged.exit} ends the process`;
  }
}

function withoutComments(text: string): string {
  return text.replace(/\/\*[^]*?\*\/|(^|[^:"'`])\/\/.*$/gm, "$1");
}

/**
 * One cycle of run-time imports, if there is any: in a cycle, a module can run before its imports are ready.
 * Within src/host and src/kernel, imports of types count, too.
 */
function findCycles(files: readonly SourceFile[]): string[] {
  const graph = new Map(files.map(({ path, imports }) => [
    path,
    imports.filter(({ kind }) => kind === "code" || /^src\/(host|kernel)\//.test(path)).map((
      target,
    ) => target.path),
  ]));
  const finished = new Set<string>();
  const path: string[] = [];
  const visit = (file: string): string[] | undefined => {
    const start = path.indexOf(file);
    if (start >= 0) return [...path.slice(start), file];
    if (finished.has(file)) return undefined;
    path.push(file);
    for (const target of graph.get(file) ?? []) {
      const cycle = visit(target);
      if (cycle !== undefined) return cycle;
    }
    path.pop();
    finished.add(file);
    return undefined;
  };
  for (const file of graph.keys()) {
    const cycle = visit(file);
    if (cycle !== undefined) return [`a cycle: ${cycle.join(" → ")}`];
  }
  return [];
}
