/** Further releases for rollouts: the program under test, with a different version and perhaps a defect. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { gunzipSync, gzipSync } from "node:zlib";
import { AGENT_VERSION } from "../../../src/agent/version.ts";
import { hashOf, listOf } from "../../../src/lib/releases/testing/signer.ts";
import { OWN_LEVEL } from "../../../src/protocol/mod.ts";
import { AGENT, agentCommand, STATE_DIR } from "./cluster.ts";

export const INSTALLED = "/run/bin/agent";
const STUB_BYTES = 8192;
/** The size of the compressed program in a stub. Releases up to 0.6.0 use `head`. */
const PROGRAM_SIZE = /(?<=; dd bs=|head -c )\d+/;

const onceAgent = (code) =>
  `Deno.unrefTimer(setInterval(()=>{if(+Deno.readTextFileSync("${STATE_DIR}/lock")===Deno.pid){${code}}},3000));`;

/** Code that runs before the program. */
export const DEFECTS = {
  crashes: onceAgent("Deno.exit(3)"),
  hangs: onceAgent('Deno.kill(Deno.pid,"SIGSTOP")'),
  "never connects":
    `{const{prototype}=process.getBuiltinModule("node:net").Socket,{connect}=prototype;
    prototype.connect=function(...all){all.flat()[0].port=9;return connect.apply(this,all)}}`,
};

/** Makes a real leader put the content of `/run/order`, unless that is null, into each answer to a report. */
export const HOSTILE =
  `{const{stringify}=JSON;JSON.stringify=(value,...rest)=>stringify(value?.seenBefore===undefined?value:
  {...value,upgrade:JSON.parse(Deno.readTextFileSync("/run/order"))??value.upgrade},...rest)}`;

/** Sets the order of such a leader. */
export function dictate(leader, order) {
  Deno.writeTextFileSync(leader.lab.path("/run/next"), JSON.stringify(order));
  return leader.sh("mv /run/next /run/order");
}

/** The text of a withdrawal. */
export const withdrawalOf = (number, version) => `agent-release-withdrawal ${number}\n${version}\n`;

/** The self-extracting file. With `isNextLevel`, it knows one more format level. */
export function programOf(version, { prelude = "", isNextLevel = false } = {}) {
  const file = Buffer.from(Deno.readFileSync(AGENT));
  const stub = `${file.subarray(0, STUB_BYTES)}`;
  const size = Number(PROGRAM_SIZE.exec(stub)[0]);
  const before = gunzipSync(file.subarray(STUB_BYTES, STUB_BYTES + size));
  let after = "";
  for (let at = 0; at < before.length;) {
    const begin = before.indexOf("\n", at) + 1;
    const [length, name] = `${before.subarray(at, begin - 1)}`.split(" ");
    at = begin + Number(length);
    const text = (name === "main.js" ? prelude : "") + `${before.subarray(begin, at)}`
      .replaceAll(`"${AGENT_VERSION}"`, `"${version}"`)
      .replace(
        /(?<=\{\s*)first: ?1,(?=[^}]*gateway: ?2,)/,
        isNextLevel ? `$&next:${OWN_LEVEL + 1},` : "$&",
      );
    after += `${Buffer.byteLength(text)} ${name}\n${text}`;
  }
  const packed = gzipSync(after, { level: 1 });
  const changed = stub.replace(`agent ${AGENT_VERSION}`, `agent ${version}`)
    .replace(PROGRAM_SIZE, packed.length)
    .replace(`+${STUB_BYTES + size + 1} `, `+${STUB_BYTES + packed.length + 1} `)
    .replace(hashOf(before), hashOf(after))
    .replaceAll(/(?<=\$base\/)[0-9a-f]{64}/g, hashOf(packed)).replace(/#+\n$/, "");
  assert(changed.length < STUB_BYTES);
  return Buffer.concat([
    Buffer.from(`${changed.padEnd(STUB_BYTES - 1, "#")}\n`),
    packed,
    file.subarray(STUB_BYTES + size),
  ]);
}

/** Replaces a directory with the signed files of a release. Returns their names. */
export function writeRelease(directory, signer, version, program = programOf(version)) {
  Deno.mkdirSync(directory, { recursive: true });
  for (const { name } of Deno.readDirSync(directory)) Deno.removeSync(`${directory}/${name}`);
  const { text, signature } = signer.sign(listOf(program, version));
  const files = { SHA256SUMS: text, "SHA256SUMS.sig": signature, [text.slice(66, -1)]: program };
  for (const [name, content] of Object.entries(files)) {
    Deno.writeFileSync(`${directory}/${name}`, Buffer.from(content));
  }
  return Object.keys(files);
}

/** Restarts the agent of a lab's host from a file and a runtime of its own, which a rollout may replace. */
export async function installOn(host, program = Deno.readFileSync(AGENT)) {
  await host.killAgent("TERM");
  await host.sh(`mkdir -p /run/bin; cd ${STATE_DIR}; [ ! -L runtime ] || rm runtime`);
  Deno.writeFileSync(host.lab.path(INSTALLED), program, { mode: 0o755 });
  await startInstalled(host);
}

/** Starts it as a service manager would. `tests/systemd` has the real systemd. */
export async function startInstalled(host) {
  const command = agentCommand("run").map((word) => word === AGENT ? INSTALLED : word);
  const script = `NOTIFY_SOCKET=/run/nobody exec "$@" >>${STATE_DIR}/agent.log 2>&1 </dev/null`;
  host.start(["sh", "-c", script, "sh", ...command], { output: "null" });
  await host.ready();
}

export function trust(host, signer) {
  return host.sh(`echo '${signer.publicKey}' | ${AGENT} upgrade trust -`);
}
