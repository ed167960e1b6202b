import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";

const root = new URL("../../", import.meta.url).href;

interface Graph {
  readonly roots: readonly string[];
  readonly redirects?: Readonly<Record<string, string>>;
  readonly modules: readonly {
    readonly specifier: string;
    readonly dependencies?: readonly {
      readonly code?: { readonly specifier: string };
      readonly isDynamic?: boolean;
    }[];
  }[];
}

async function graphOf(module: string): Promise<Graph> {
  const args = ["info", "--json", new URL(module, root).href];
  const { stdout } = await new Deno.Command(Deno.execPath(), { args, stdin: "null" }).output();
  return JSON.parse(new TextDecoder().decode(stdout));
}

/** The modules that are loaded before a module runs, including itself. */
async function loadedBy(module: string): Promise<readonly string[]> {
  const graph = await graphOf(module);
  const modules = new Map(graph.modules.map((one) => [one.specifier, one]));
  const loaded = new Set<string>();
  const load = (specifier: string) => {
    if (loaded.has(specifier)) return;
    loaded.add(specifier);
    for (const { code, isDynamic } of modules.get(specifier)?.dependencies ?? []) {
      if (code !== undefined && isDynamic !== true) load(code.specifier);
    }
  };
  graph.roots.forEach(load);
  assert.ok(loaded.size > 10, `${module} loads ${[...loaded].join(" ")}`);
  return [...loaded].map((specifier) => specifier.replace(root, ""));
}

/** The modules that match one of the patterns. A pattern that matches nothing in the program guards nothing. */
async function matching(modules: readonly string[], patterns: readonly RegExp[]) {
  const all = (await graphOf("main.ts")).modules.flatMap(({ specifier, dependencies }) => [
    specifier,
    ...(dependencies ?? []).flatMap(({ code }) => code?.specifier ?? []),
  ]).map((specifier) => specifier.replace(root, ""));
  for (const pattern of patterns) {
    assert.ok(all.some((specifier) => pattern.test(specifier)), `no module matches ${pattern}`);
  }
  return modules.filter((specifier) => patterns.some((pattern) => pattern.test(specifier)));
}

const managersPart = [/^src\/manager\//, /^src\/lib\/raft\//, /x509/, /reflect-metadata/];

Deno.test("a worker's agent loads no code of the manager's part", async () => {
  const others = [
    ...managersPart,
    /^src\/clients\//,
    /^src\/protocol\/http\/document\.ts/,
    /^src\/lib\/tls\/listening\/listener\.ts/,
    /node-server/,
    /yaml/,
    /smol-toml/,
  ];
  assert.deepEqual(await matching(await loadedBy("src/agent/daemon.ts"), others), []);
});

Deno.test("nothing loads the code of connection logs before a network has one", async () => {
  const ofLogs = [
    /^src\/(kernel|host|protocol)\/connections\//,
    /\/connections\/(search|show)\.ts/,
  ];
  for (
    const module of ["src/agent/daemon.ts", "src/manager/api/mod.ts", "src/clients/cli/mod.ts"]
  ) {
    assert.deepEqual(await matching(await loadedBy(module), ofLogs), []);
  }
});

Deno.test("an agent without devices does not load their tunnel's code", async () => {
  const ofDevices = [/^src\/kernel\/devices\//, /^src\/host\/devices\//, /^src\/lib\/wireguard\//];
  assert.deepEqual(await matching(await loadedBy("src/agent/daemon.ts"), ofDevices), []);
});

Deno.test("a joining host loads neither the agent's code nor that of the manager's part", async () => {
  const others = [
    ...managersPart,
    /^src\/host\/api\//,
    /^src\/protocol\/http\//,
    /^src\/agent\/daemon\.ts/,
    /^src\/agent\/manager\.ts/,
    /zod/,
    /hono/,
  ];
  assert.deepEqual(await matching(await loadedBy("src/agent/setup/repeat.ts"), others), []);
});

Deno.test("a short command loads no module of Node and no large library", async () => {
  // `exec` loads the last two. Loading a module of Node takes up to 30 ms.
  const entries = ["src/agent.ts", "src/lib/sys/mod.ts", "src/host/netns/mod.ts"];
  const loaded = (await Promise.all(entries.map(loadedBy))).flat();
  const light = await matching(loaded, [
    /^src\/agent\.ts$/,
    /^src\/agent\/version\.ts$/,
    /^src\/base\//,
    /^src\/clients\/cli\//,
    /^src\/health\//,
    /^src\/host\/files\//,
    /^src\/host\/netns\//,
    /^src\/lib\/journal\//,
    /^src\/lib\/layout\//,
    /^src\/lib\/netlink\//,
    /^src\/lib\/sys\//,
    /^src\/protocol\/[^/]+$/,
    /^src\/protocol\/(border|devices|docker|endpoints|listings|records|services|spokes|switchover|warnings)\//,
    /^deno\.json$/,
    /ipaddr\.js/,
  ]);
  assert.deepEqual(loaded.filter((specifier) => !light.includes(specifier)), []);
});

Deno.test("a short command parses no IPv6 address while it loads", async () => {
  // The first address compiles the library's regular expressions, for about a tenth of the time of `--version`.
  const script = `import ipaddr from "ipaddr.js";
    ipaddr.parse = (text) => { throw new Error("parsed " + text); };
    await import("${root}src/agent.ts");
    await import("${root}src/clients/cni/mod.ts");
    console.log("loaded");
    (await import("${root}src/base/mod.ts")).IpAddress.parse("2001:db8::1");`;
  const args = ["eval", `--config=${fileURLToPath(new URL("deno.json", root))}`, script];
  const { stdout, stderr } = await new Deno.Command(Deno.execPath(), { args }).output();
  const [output, errors] = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes));
  assert.equal(output, "loaded\n", errors);
  assert.match(errors, /parsed 2001:db8::1/);
});

Deno.test("a pattern that matches no module is refused", async () => {
  await assert.rejects(matching([], [/^src\/api\/app\.ts/]), /no module matches/);
});
