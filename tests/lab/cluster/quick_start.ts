/** Types the commands of docs/start/quick-start.md, and compares what they print with the page. */
import assert from "node:assert/strict";
import { present } from "../../../src/base/mod.ts";
import { AGENT, type ClusterHost } from "./cluster.ts";
import { waitFor } from "./wait.ts";

const PAGE = Deno.readTextFileSync(new URL("../../../docs/start/quick-start.md", import.meta.url));

/** The page as a reader with Docker follows it. */
export const WITH_DOCKER: string = PAGE.replace(/^### Without Docker$[^]*?(?=^## )/m, "");

/** The page as a reader without Docker follows it. The host's ping words its summary differently from BusyBox's. */
export const WITHOUT_DOCKER: string = PAGE
  .replace(/^## Connect two containers$[^]*?(?=^### Without Docker$)/m, "")
  .replaceAll("# docker exec", "# ip netns exec")
  .replaceAll("# docker rm -f", "# agent netns rm")
  .replaceAll("name server 127.0.0.11", "name server 10.64.0.1")
  .replaceAll(/packets (received, \d+% packet loss)/g, "$1, …");

const TOKEN = "AGTKN-1-…";
/** A person types more slowly than a change reaches the hosts. So commands that only look are repeated. */
const ONLY_LOOKS = / (ping|ls)\b/;

export interface Step {
  /** The name of a host, or `both`. */
  readonly where: string;
  readonly command: string;
  readonly output: string;
}

export function stepsOf(page: string): readonly Step[] {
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
export async function prepare(host: ClusterHost): Promise<void> {
  await host.sh(`set -e
    [ "$AGENT_LAB" != guest ] || modprobe overlay
    for name in usr etc; do
      mkdir -p /run/disk/$name /run/work/$name
      mount -t overlay -o lowerdir=/$name,upperdir=/run/disk/$name,workdir=/run/work/$name overlay /$name
    done`);
  await prepareHome(host);
}

/** Like {@linkcode prepare}, for a host that already has its own /usr and /etc. */
export async function prepareHome(host: ClusterHost): Promise<void> {
  await host.sh(`set -e
    rm -rf /etc/resolv.conf /etc/netns /usr/local/bin/agent
    echo nameserver ${host.lab.options.nameServer ?? host.address} >/etc/resolv.conf
    mkdir /run/home
    cp ${AGENT} /run/home/agent`);
}

/** Runs the steps on prepared hosts, and returns the transcript. */
export async function typeSteps(
  hosts: readonly ClusterHost[],
  steps: readonly Step[],
): Promise<string> {
  let transcript = "";
  const type = async (host: ClusterHost, { command, output }: Step) => {
    const env = { HOME: "/run/home", PATH: "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin" };
    const line = `${command.replace(TOKEN, /AGTKN-1-[\w-]+/.exec(transcript)?.[0] ?? "")} 2>&1`;
    const { status, stdout } = await host.lab.output(["sh", "-c", line], { env, cwd: "/run/home" });
    const seen = `${host.name}# ${command}\n${stdout}`;
    assert.match(stdout.trim(), patternOf(output), transcript + seen);
    const failure = output.includes("✗") ? 5 : 0;
    assert.equal(status, output.includes("100% packet loss") ? 1 : failure, seen);
    transcript += seen;
  };
  for (const step of steps) {
    const named = step.where === "both"
      ? hosts
      : [present(hosts.find(({ name }) => name === step.where), step.where)];
    for (const host of named) {
      if (!ONLY_LOOKS.test(step.command)) await type(host, step);
      else await waitFor(step.command, () => type(host, step).then(() => true), 20_000);
    }
  }
  return transcript;
}
