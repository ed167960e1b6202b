/** Runs the quick start on two servers, and checks with a capture that their workloads' traffic is encrypted. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import type { NodeView } from "../../src/protocol/schema/mod.ts";
import type { ClusterHost } from "../lab/cluster/cluster.ts";
import { prepare, stepsOf, typeSteps, WITHOUT_DOCKER } from "../lab/cluster/quick_start.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { Capture } from "../lab/traffic/capture.ts";

const SECRET = "workload-secret";
const CONTROL = "underlay-marker";

export interface QuickStartOptions {
  /** The address that `agent init` must print, with its port. By default, that of host1's eth0. */
  readonly manager?: string;
  readonly initFlags?: string;
  /** The interface of host2 that carries the overlay. By default, eth0. */
  readonly device?: string;
  /** A tcpdump filter that the encrypted packets must match. By default, `esp`. */
  readonly carriedBy?: string;
  /** Skips the commands after the first ping, and leaves the cluster running. */
  readonly untilFirstPing?: boolean;
  /** Runs after the first ping, with the transcript so far. */
  readonly whileRunning?: (transcript: string) => Promise<void> | void;
}

/** The servers must be named host1 and host2. */
export async function runQuickStart(
  hosts: readonly [ClusterHost, ClusterHost],
  options: QuickStartOptions = {},
): Promise<void> {
  const [{ address }, second] = hosts;
  const {
    manager = address.includes(":") ? `[${address}]:7443` : `${address}:7443`,
    initFlags = "",
    device = "eth0",
    carriedBy = "esp",
  } = options;
  // Subnets, MTUs and paths depend on the provider.
  const page = WITHOUT_DOCKER.replaceAll("192.0.2.1:7443", manager)
    .replace("# agent init", `$& ${initFlags}`)
    .replaceAll(
      /10\.64\.0\.\S+|\b1416\b|.*host1 sends via.*|(?<=host2 in ESP)/g,
      "…",
    );
  const steps = stepsOf(page);
  const afterPing = steps.findIndex(({ command }) => command.includes(" ping ")) + 1;
  for (const host of hosts) await prepare(host);
  const capture = await Capture.start({ host: second.lab, device });
  const afterJoin = steps.findIndex(({ command }) => command.includes(" join ")) + 1;
  let transcript = await typeSteps(hosts, steps.slice(0, afterJoin));
  // A creation waits only 3 s for this before it decides about moves, and a guest can be slower.
  await waitFor(
    "both hosts to have tested their IPsec",
    async () =>
      (await hosts[0].list<NodeView>("nodes")).every(({ encryption }) => encryption === "ok"),
  );
  transcript += await typeSteps(hosts, steps.slice(afterJoin, afterPing));

  const ping = (text: string) => `ping -c 1 -W 2 -s 1000 -p ${Buffer.from(text).toString("hex")}`;
  await waitFor("db to reach web", () => second.sh(`ip netns exec db ${ping(SECRET)} web`));
  await options.whileRunning?.(transcript);
  if (!options.untilFirstPing) await typeSteps(hosts, steps.slice(afterPing));

  // The capture must show a payload that is not encrypted. A firewall may drop it later.
  await second.sh(`${ping(CONTROL)} ${manager.replaceAll(/^\[|\]?:\d+$/g, "")} || true`);
  await waitFor("the underlay's ping in the capture", () => capture.contains(CONTROL));
  const encrypted = await capture.stop(`(${carriedBy}) and greater 1000`);
  assert(encrypted.length >= 2, `the ping and its reply match ${carriedBy}`);
  assert(!await capture.contains(SECRET), "a workload's payload is on the wire");
  assert.deepEqual(await capture.packets("udp dst portrange 20000-28191"), []);
}
