/** Two hosts and their outside, and what must hold for every guest with its own network stack. No packet leaves the lab. */
import assert from "node:assert/strict";
import { AGENT, Cluster } from "../../lab/cluster/cluster.ts";
import { ROOT } from "../../lab/cluster/examples.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { nameServerScript } from "../../lab/hosts.ts";
import { Capture } from "../../lab/traffic/capture.ts";

export const PAGE = "docs/attach/machines.md";
/** The lab's name server takes the address from the name. */
export const [OUTSIDE, OUTSIDE_NAME] = ["203.0.113.10", "203-0-113-10.example.org"];

/** Makes the outside a host's router and name server, and puts `agent` on its path. It lasts until a power cut. */
export function wire(host, outside) {
  return host.sh(`set -e; ip route replace default via ${outside.address}
    ${nameServerScript(outside.address)}
    mkdir -p /run/bin; ln -sf ${AGENT} /run/bin/agent`);
}

/** A script that serves this text by HTTP at these ports. */
function serving(text, ports) {
  return `mkdir -p /run/www-${text}; cd /run/www-${text}; echo ${text} >index.html
    for port in ${ports}; do python3 -S -m http.server $port & done; wait`;
}

/** Forms a cluster of these hosts. The outside serves the page "outside". */
export async function formScene(hosts, outside) {
  await outside.sh(`ip address add ${OUTSIDE}/32 dev lo`);
  for (
    const script of [
      `exec python3 -S ${ROOT}tests/e2e/borders/name_server.py ${outside.address}`,
      serving("outside", "80"),
    ]
  ) outside.start(["sh", "-c", script], { output: "null" });
  await waitFor("the outside", () => outside.sh(`curl -fsS -m 5 ${OUTSIDE}`));
  for (const host of hosts) await wire(host, outside);
  return await Cluster.form(hosts);
}

/** Starts a workload that serves its name at the ports 80 and 81. */
export async function startServer(host, name = "web", network = "shop") {
  await host.must("netns", "add", name, network, "--name", name);
  host.start(["ip", "netns", "exec", name, "sh", "-c", serving(name, "80 81")], { output: "null" });
  const sh = (script) => host.lab.exec("ip", "netns", "exec", name, "sh", "-c", script);
  await waitFor(name, () => sh("curl -fsS -m 5 localhost:80 && curl -fsS -m 5 localhost:81"));
  return { host, name, sh, ip: (await sh(`getent hosts ${name}`)).split(" ")[0] };
}

/** A command of busybox that prints a page. */
export const get = (url) => `timeout 10 wget -qO- http://${url}`;

/** Waits until a script prints this text. */
export function prints(sh, script, text) {
  return waitFor(`${script} to print ${text}`, async () => {
    assert.equal((await sh(script)).trim(), text);
    return true;
  });
}

/**
 * Checks that nothing reaches `web` when a guest tries port 81, or sends from a foreign address. The rules must allow only port 80.
 *
 * @param forge a script that sends packets to port 80 of web, or pings it, from this address
 */
export async function assertConfined({ sh, host, name }, web, forge) {
  const forged = web.ip.replace(/\d+$/, "200");
  const seen = await Capture.start({ host: web.host.lab, netns: web.name, device: "eth0" });
  assert.equal(
    (await sh(`timeout 3 wget -qO- http://${web.ip}:81 2>/dev/null || echo closed`)).trim(),
    "closed",
  );
  const said = await sh(`{ ${forge(forged)}; } 2>&1; true`);
  await waitFor(
    `doctor to report the forged source, after: ${said}`,
    async () => RegExp(`${name} on \\S+ is sending from an address`).test(await doctorOf(host)),
  );
  await prints(sh, get(web.ip), "web");
  await seen.sees(/\.80: Flags \[S\]/);
  await seen.end();
  assert.deepEqual(await seen.packets(`tcp port 81 or host ${forged}`), []);
}

/** What `agent doctor` says, in one line. */
export async function doctorOf(host) {
  return (await host.agent("doctor")).stdout.replace(/\s+/g, " ");
}

/** The outcome of a trace and its summary. */
export async function traceOf(host, ...words) {
  const { outcome, summary } = JSON.parse((await host.agent("trace", ...words, "--json")).stdout);
  return `${outcome}: ${summary}`;
}
