// needs: root esp nft rules by-name
/** Types the commands of docs/start/quick-start.md, and compares what they print with the page. */
import assert from "node:assert/strict";
import { present } from "../../src/base/mod.ts";
import { AGENT, type ClusterHost, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";

const PAGE = Deno.readTextFileSync(new URL("../../docs/start/quick-start.md", import.meta.url));
const TOKEN = "AGTKN-1-…";
/** A person types more slowly than a change reaches the hosts. So commands that only look are repeated. */
const ONLY_LOOKS = / (ping|ls)\b/;

interface Step {
  /** The name of a host, or `both`. */
  readonly where: string;
  readonly command: string;
  readonly output: string;
}

function stepsOf(page: string): readonly Step[] {
  const typed = [...page.matchAll(/^```\n([^]*?)^```$/gm)].map(([, block]) => block).join("");
  return typed.split(/^(?=\w+# )/m).map((text) => {
    const [, where = "", command = "", output = ""] = /^(\w+)# +(.*)\n([^]*)$/.exec(text) ?? [];
    return { where, command, output };
  });
}

/** In the page, an id stands for any id, and `…` for any text. */
function patternOf(output: string): RegExp {
  const parts = output.trim().split(/\s*…\s*/).map((part) =>
    part.split(/\b[a-z2-7]{26}\b/).map(RegExp.escape).join("[a-z2-7]{26}")
  );
  return new RegExp(`^${parts.join("[^]*")}$`);
}

/** Gives a host its own /usr and /etc, a name server in the lab, and a home with the program. */
async function prepare(host: ClusterHost): Promise<void> {
  await host.sh(`set -e
    [ "$AGENT_LAB" != guest ] || modprobe overlay
    for name in usr etc; do
      mkdir -p /run/disk/$name /run/work/$name
      mount -t overlay -o lowerdir=/$name,upperdir=/run/disk/$name,workdir=/run/work/$name overlay /$name
    done
    rm -rf /etc/resolv.conf /etc/netns /usr/local/bin/agent
    echo nameserver ${host.address} >/etc/resolv.conf
    mkdir /run/home
    cp ${AGENT} /run/home/agent`);
}

Deno.test("the quick start works as it is written", () =>
  withHosts(2, async (_lab, hosts) => {
    for (const host of hosts) await prepare(host);
    let token = "";
    const type = async (host: ClusterHost, { command, output }: Step) => {
      const env = { HOME: "/run/home", PATH: "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin" };
      const line = `${command.replace(TOKEN, token)} 2>&1`;
      const { status, stdout } = await host.lab.output(["sh", "-c", line], {
        env,
        cwd: "/run/home",
      });
      token = /AGTKN-1-\S+/.exec(stdout)?.[0] ?? token;
      const seen = `${host.name}# ${command}\n${stdout}`;
      assert.match(stdout.trim(), patternOf(output), seen);
      const failure = output.includes("✗") ? 5 : 0;
      assert.equal(status, output.includes("100% packet loss") ? 1 : failure, seen);
    };
    const steps = stepsOf(PAGE);
    assert.equal(steps.at(-1)?.command, "agent uninstall");
    for (const step of steps) {
      const named = step.where === "both"
        ? hosts
        : [present(hosts.find(({ name }) => name === step.where), step.where)];
      for (const host of named) {
        if (!ONLY_LOOKS.test(step.command)) await type(host, step);
        else await waitFor(step.command, () => type(host, step).then(() => true), 20_000);
      }
    }
    for (const host of hosts) {
      const left =
        "ip netns; nft list tables; ip xfrm state; find /usr/local/bin /etc/netns -name agent -o -name web -o -name db";
      assert.equal((await host.lab.output(["sh", "-c", left])).stdout, "", `left on ${host.name}`);
    }
  }));
