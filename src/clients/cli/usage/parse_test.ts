import assert from "node:assert/strict";
import type { Command } from "../command.ts";
import { commands } from "../commands.ts";
import { EXIT_CODES } from "../exit.ts";
import { runLine } from "../testing/machine.ts";
import { parseCommandLine } from "./parse.ts";

/** Each command and group below `parent`, as its words: `["network", "create"]`. */
function pathsBelow(parent: Command): readonly (readonly string[])[] {
  return parent.commands.flatMap((command) => [
    [command.name],
    ...pathsBelow(command).map((path) => [command.name, ...path]),
  ]);
}

const PATHS = pathsBelow(commands);

Deno.test("all documented commands exist", () => {
  const lines = PATHS.map((path) => path.join(" "));
  assert.deepEqual(lines.toSorted(), [
    "advertise",
    "apply",
    "attachment",
    "attachment add",
    "attachment ls",
    "attachment rm",
    "autolock",
    "autolock disable",
    "autolock enable",
    "autolock rotate",
    "autolock status",
    "backup",
    "ca",
    "ca give-up",
    "ca renew",
    "ca rotate",
    "ca status",
    "cni",
    "cni install",
    "cni network",
    "cni uninstall",
    "completions",
    "connections",
    "dashboard",
    "device",
    "device add",
    "device block",
    "device disable",
    "device enable",
    "device inspect",
    "device ls",
    "device renew",
    "device rm",
    "docker",
    "docker disable",
    "docker enable",
    "doctor",
    "endpoint",
    "endpoint add",
    "endpoint ls",
    "endpoint rm",
    "endpoint update",
    "events",
    "exec",
    "export",
    "follow",
    "host",
    "host attach",
    "host detach",
    "host ls",
    "init",
    "install",
    "join",
    "kubernetes",
    "kubernetes disable",
    "kubernetes enable",
    "kubernetes status",
    "leave",
    "login",
    "logout",
    "metrics",
    "netns",
    "netns add",
    "netns ls",
    "netns rm",
    "network",
    "network check",
    "network create",
    "network inspect",
    "network ls",
    "network rm",
    "network rotate",
    "network update",
    "node",
    "node demote",
    "node inspect",
    "node logs",
    "node ls",
    "node promote",
    "node rm",
    "node update",
    "operator",
    "operator add",
    "operator extend",
    "operator ls",
    "operator rm",
    "operator update",
    "plan",
    "record",
    "record add",
    "record ls",
    "record rm",
    "route",
    "route add",
    "route ls",
    "route rm",
    "rule",
    "rule add",
    "rule apply",
    "rule ban",
    "rule export",
    "rule ls",
    "rule rm",
    "rule unban",
    "run",
    "service",
    "service add",
    "service drain",
    "service ls",
    "service rm",
    "settings",
    "settings ls",
    "settings set",
    "site",
    "site approve",
    "site create",
    "site inspect",
    "site ls",
    "site rename",
    "site rm",
    "site update",
    "status",
    "token",
    "token create",
    "token extend",
    "token ls",
    "token rm",
    "trace",
    "uninstall",
    "unlock",
    "upgrade",
    "upgrade cancel",
    "upgrade pause",
    "upgrade rekey",
    "upgrade resume",
    "upgrade start",
    "upgrade status",
    "upgrade trust",
    "upgrade withdraw",
  ]);
});

Deno.test("the help of every command has its purpose and an example", async () => {
  for (const path of [[], ...PATHS]) {
    const command = ["agent", ...path].join(" ");
    const { code, stdout, stderr } = await runLine([...path, "--help"].join(" "));
    assert.equal(code, EXIT_CODES.ok, command);
    assert.equal(stderr, "", command);
    assert.match(stdout, /^[A-Z].*\.\n/, command);
    const [, examples] = stdout.split("Examples:");
    assert(examples?.includes(`${command} `) || examples?.includes(`${command}\n`), command);
  }
});

Deno.test("every example is a correct command line", async () => {
  for (const path of PATHS) {
    const { stdout } = await runLine([...path, "--help"].join(" "));
    const [, examples = ""] = stdout.split("Examples:\n");
    for (const example of examples.trimEnd().split("\n")) {
      const args = example.trim().split(" ").slice(1);
      assert.doesNotThrow(() => parseCommandLine(args), example);
    }
  }
});

Deno.test("agent --help lists every command and every exit code", async () => {
  const { stdout } = await runLine("--help");
  for (const [first] of PATHS) assert.match(stdout, new RegExp(`^  ${first} `, "m"));
  for (const code of Object.values(EXIT_CODES)) {
    assert.match(stdout, new RegExp(`^  ${code} +[a-z]`, "m"));
  }
});

Deno.test("agent --help has each command once under a heading, and begins with install", async () => {
  const { stdout } = await runLine("--help");
  const [, ...lists] = stdout.slice(0, stdout.indexOf("\n\nOptions:")).split("\n\n");
  assert.match(`${lists[0]}`, /^Getting started:\n {2}install .*\n {2}init .*\n {2}join /);
  for (const list of lists) assert.match(list, /^[A-Z].*:(\n {2}\w.*){1,8}$/);
  const names = lists.flatMap((list) => list.match(/(?<=^ {2})\w+/gm) ?? []);
  assert.equal(new Set(names).size, names.length);
});

Deno.test("--version is one line, also after a command", async () => {
  assert.deepEqual(await runLine("--version"), { code: 0, stdout: "agent 1.2.3\n", stderr: "" });
  assert.equal((await runLine("network --version")).stdout, "agent 1.2.3\n");
});

const WRONG: readonly (readonly [line: string, says: RegExp])[] = [
  ["", /A command is required \(see `agent --help`\)/],
  ["netwrk ls", /`netwrk`.*Did you mean `network`/],
  ["network", /see `agent network --help`/],
  ["network lss", /`lss`.*see `agent network --help`/],
  ["network check", /NETWORK.*see `agent network check --help`/],
  ["network create", /NAME.*see `agent network create --help`/],
  ["network create shop --subnets 10.64.0.0/24", /`--subnets`/],
  ["network create shop --mtu many", /`--mtu`.*"many"/],
  ["network create shop --label zone", /"zone" is not KEY=VALUE/],
  ["network create shop bank", /"?bank/],
  ["network rm", /at least one NETWORK/],
  ["network inspect ..", /"\.\." is not a valid ID or name/],
  ["endpoint add", /NETWORK/],
  ["exec shop", /Specify a command to run/],
  ["exec shop -l ls", /Unknown option `-l`/],
  ["exec shop --network bank,port=1 -- ls", /"port=1" is neither/],
  ["exec shop -p 8080 -- ls", /"8080" is not \[ADDRESS:\]HOSTPORT:PORT/],
  ["exec shop --publish 0:80 -- ls", /"0:80".*ports must be from 1 to 65535/],
  ["exec shop --publish 80:65536 -- ls", /"80:65536"/],
  ["exec shop --publish 80:80/sctp -- ls", /"80:80\/sctp"/],
  ["token create --lifetime 5", /"5" is not a duration/],
  ["token create --role king", /king/],
  ["token create --uses 0", /`--uses`/],
  ["join", /ADDRESS/],
  ["join 192.0.2.1", /--token or --token-file/],
  ["join 192.0.2.1 --token a --token-file b", /--token or --token-file/],
  ["run --log-level loud", /loud/],
  ["run --state-dir=", /--state-dir/],
  ["completions ksh", /ksh/],
];

for (const [line, says] of WRONG) {
  Deno.test(`agent ${line}: exit code 2 and one line`, async () => {
    const { code, stdout, stderr } = await runLine(line);
    assert.equal(code, EXIT_CODES.usage);
    assert.equal(stdout, "");
    assert.match(stderr, /^agent: [^\n]+\n$/);
    assert.match(stderr, says);
  });
}

Deno.test("a token in the wrong place is not printed", async () => {
  const { code, stderr } = await runLine("join 192.0.2.1 AGTKN-1-aaaa-secret");
  assert.equal(code, EXIT_CODES.usage);
  assert(!stderr.includes("secret"));
});

Deno.test("completions are a script, or the next words", async () => {
  for (const shell of ["bash", "fish", "nu", "pwsh", "zsh"]) {
    assert.match((await runLine(`completions ${shell}`)).stdout, /agent/);
  }
  assert.equal((await runLine("completions bash network cr")).stdout, "create\n");
  // As release c7976cd has answered the scripts that people have saved.
  assert.match((await runLine("completions nu network cr")).stdout, /^create\tCreate[^\t]+\n$/);
  assert.match((await runLine("completions pwsh network cr")).stdout, /^create\tcreate\tCreate/);
  assert.equal((await runLine("completions bash -- network create --su")).stdout, "--subnet\n");
  assert.equal((await runLine("completions bash -- token create --role w")).stdout, "worker\n");
});
