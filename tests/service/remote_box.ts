import assert from "node:assert/strict";
import { availableCpus } from "../../scripts/runner/child.ts";
import { Signer } from "../../src/lib/releases/testing/signer.ts";
import { AGENT } from "../lab/cluster/cluster.ts";
import { programOf, writeRelease } from "../lab/cluster/releases.ts";
import { pause, waitFor } from "../lab/cluster/wait.ts";
import { TestLab } from "../lab/hosts.ts";
import { releasedProgram } from "../upgrade/rolling.ts";
import { Server } from "./server.ts";

const SLOW_MS = 600_000;

/** A program whose agent runs `code` in every boot but that of its trial. */
export function failingAtBoot(version, code) {
  const prelude = `if(Deno.env.has("AGENT_TRIAL"))Deno.writeTextFileSync("/run/tried","");
    if(Deno.args[0]==="run"&&!process.getBuiltinModule("node:fs").existsSync("/run/tried")){${code}}`;
  return programOf(version, { prelude });
}

/** The free space that the manual asks for. */
function manualBytes() {
  const page = Deno.readTextFileSync(new URL("../../docs/operate/rollouts.md", import.meta.url));
  assert.match(page, /six times the program's size, plus 100 MB/);
  return 6 * Deno.statSync(AGENT).size + 100e6;
}

/**
 * A manager, and a box with the real 0.6.0 and a small disk behind a NAT. Both have systemd, and share an encrypted network.
 * The functions that the test gets run no command on the box.
 *
 * @param release the commit of a release that both run instead
 */
export async function withRemoteBox(test, release) {
  const [directory, cpus, signer] = [Deno.makeTempDirSync(), availableCpus(), new Signer()];
  await using lab = await TestLab.start();
  const cloud = await Server.install(lab, { number: 1, cpu: cpus[0], directory });
  const box = await Server.install(lab, {
    number: 2,
    cpu: cpus.at(-1),
    directory,
    isBehindNat: true,
  });
  const get = async (path) =>
    JSON.parse(await cloud.sh(`curl -s --unix-socket /run/agent/agent.sock http://agent${path}`));
  const seen = async () =>
    (await get("/v1/upgrade")).rollout?.hosts.find(({ hostname }) => hostname === box.name);
  const until = async (what, condition) => {
    const result = await waitFor(what, () => pause(2000).then(condition), SLOW_MS);
    console.log(`${Math.round(performance.now() / 1000)} s: ${what}`);
    return result;
  };
  try {
    const old = await releasedProgram(release ?? "9322af8d");
    for (const [server, program] of [[cloud, release ? old : AGENT], [box, old]]) {
      await server.start();
      await server.copy(program, "/root/agent");
      await server.write("/root/key", signer.publicKey);
    }
    const [token] = /AGTKN\S+/.exec(
      await cloud.sh(`set -e; ./agent init --public ${cloud.address} >&2
        agent network create pos --encrypted --subnet 10.80.0.0/16 --allow-label fleet=pos
        agent node update ${cloud.name} --label fleet=pos
        agent netns add api pos
        agent token create --spoke --label fleet=pos --label ring=first`),
    );
    await box.sh(`./agent join ${cloud.address} --token ${token} --release-key key`);
    const [ip] = /(?<=inet )10\.80\.[\d.]+/.exec(
      await box.sh("agent host attach pos && ip -4 address"),
    );
    await box.sh(
      `sync; fallocate -l $(($(stat -f -c '%a * %S' /) - ${manualBytes()})) /filler && sync`,
    );
    const answers = () =>
      until("an answer of the box", () => cloud.sh(`ip netns exec api ping -c 1 -W 2 ${ip}`));
    await answers();

    await test({
      cloud,
      box,
      until,
      answers,
      async upgrade(version, program) {
        await cloud.sh("rm -rf packages; mkdir packages");
        for (const name of writeRelease(`${directory}/packages`, signer, version, program)) {
          await cloud.copy(`${directory}/packages/${name}`, "packages");
        }
        await cloud.sh("agent upgrade start packages --label ring=first --trial 10s");
        const isOver = async () => ["upgraded", "failed"].includes((await seen()).state);
        await until(`the rollout of ${version}`, isOver);
        const { state, agentVersion, detail } = await seen();
        assert.deepEqual([state, agentVersion], ["upgraded", version], detail);
        await answers();
      },
      async withdraw(version) {
        const { text, signature } = signer.sign(`agent-release-withdrawal 1\n${version}\n`);
        await cloud.write("/root/withdrawal", text);
        await cloud.write("/root/withdrawal.sig", `${signature.trim()}\n`);
        await cloud.sh("agent upgrade withdraw withdrawal");
      },
      async powerCycle() {
        await box.cutPower();
        await box.start();
      },
      async returnsTo(version) {
        await until(
          `the return to ${version}`,
          async () => (await get(`/v1/nodes/${box.name}`)).agentVersion === version,
        );
        await answers();
      },
      async failure() {
        await until("the report of the failure", async () => (await seen()).state === "failed");
        return cloud.sh("agent upgrade status; true");
      },
    });
  } catch (error) {
    console.error((await cloud.output("agent upgrade status")).stdout);
    for (const server of [cloud, box]) console.error(await server.log());
    throw error;
  }
}
