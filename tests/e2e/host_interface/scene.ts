/**
 * What the tests of hosts' own interfaces share: two members with a workload each, and a machine outside.
 *
 * @module
 */
import assert from "node:assert/strict";
import type { HostInterface } from "../../../src/model/mod.ts";
import { Cluster, type ClusterHost, withHosts, type Workload } from "../../lab/cluster/cluster.ts";
import { serve } from "../../lab/cluster/greetings.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { greeter } from "../../lab/greeter.ts";
import { nameServerScript, type TestLab } from "../../lab/hosts.ts";
import { MARKER } from "../../lab/traffic/frames.ts";

/** Where a program runs. */
export type Place = ClusterHost | Workload;

/** The network `shop`. No host has an interface on it yet. */
export interface Scene {
  readonly lab: TestLab;
  /** The manager. */
  readonly one: ClusterHost;
  /** A worker. */
  readonly two: ClusterHost;
  /** No member. It is the router and the name server of the others, so what they send astray is on the wire. */
  readonly outside: ClusterHost;
  /** On `one`. It tells each client of its port 80 whom it sees. */
  readonly near: Workload;
  /** The same on `two`. */
  readonly far: Workload;
}

/** How to set the scene. */
export interface SceneOptions {
  readonly encrypted?: boolean;
  /** Called before the hosts are members. */
  readonly prepare?: (one: ClusterHost, two: ClusterHost) => Promise<unknown>;
}

/** Runs a test in the scene. */
export function withScene(
  { encrypted = false, prepare }: SceneOptions,
  test: (scene: Scene) => Promise<void>,
): Promise<void> {
  return withHosts(3, async (lab, [one, two, outside]) => {
    assert(one !== undefined && two !== undefined && outside !== undefined);
    await prepare?.(one, two);
    for (const host of [one, two]) await useRouter(host, outside);
    await Cluster.form([one, two]);
    await one.createNetwork("shop", { encrypted });
    const near = await one.addWorkload("near", ["shop"], { name: "near" });
    const far = await two.addWorkload("far", ["shop"], { name: "far" });
    await Promise.all([serve(near), serve(far)]);
    await waitFor("the workloads to reach each other", () => near.reaches(far.ip));
    await test({ lab, one, two, outside, near, far });
  });
}

/** With a router, a host needs no answer to ARP before it sends. Repeat it after a reboot. */
export async function useRouter(host: ClusterHost, router: ClusterHost): Promise<void> {
  await host.sh(`ip route replace default via ${router.address}
    ${nameServerScript(router.address)}`);
}

/** `agent host attach` with these further words. */
export async function attachHost(
  host: ClusterHost,
  network: string,
  ...more: readonly string[]
): Promise<HostInterface> {
  return JSON.parse(await host.must("host", "attach", network, "--json", ...more));
}

/** Starts a server on a port of a host, for TCP and UDP on all addresses. It says `NAME sees ADDRESS`. */
export async function serveAt(host: ClusterHost, name: string, port: number): Promise<void> {
  const { stdout, stderr } = host.start(greeter("serve", name, port));
  const reader = stdout.getReader();
  await reader.read();
  await Promise.all([reader.cancel(), stderr.cancel()]);
}

/** What a server says over TCP; null: the connection was refused, or got no answer in time. */
export async function greeting(from: Place, address: string, port = 80): Promise<string | null> {
  // It starts many times faster than the greeter's own client.
  const script = `curl -sS -m 2 telnet://${address}:${port} </dev/null`;
  const { status, stdout, stderr } = await tries(from, script);
  assert([0, 7, 28].includes(status), stderr);
  return status === 0 ? stdout : null;
}

/** Waits until the server says this. */
export async function answers(from: Place, address: string, port: number, text: string) {
  await waitFor(
    `${address}:${port} to tell ${from.name} "${text}"`,
    async () => await greeting(from, address, port) === text,
    20_000,
  );
}

/** Asserts that no connection is made. */
export async function closed(from: Place, address: string, port = 80): Promise<void> {
  assert.equal(await greeting(from, address, port), null, `${from.name} to ${address}:${port}`);
}

/** Tries to send each address a datagram that a capture recognizes. */
export async function sendMarker(from: Place, ...addresses: readonly string[]): Promise<void> {
  const sends = addresses.map((address) => `echo ${MARKER} >/dev/udp/${address}/9`);
  await from.sh(`bash -c '${sends.join("; ")}; true'`);
}

function tries(place: Place, script: string) {
  return "tries" in place ? place.tries(script) : place.lab.output(["sh", "-c", script]);
}
