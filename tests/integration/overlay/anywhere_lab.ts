/** The overlay lab with several sites. Paths are set by hand: the hosts reach each other on the lab's underlay. */
import assert from "node:assert/strict";
import { encodeBase64url } from "../../../src/base/mod.ts";
import { carrierMacOf } from "../../../src/kernel/far/mod.ts";
import type { EncryptionStatus, Projection } from "../../../src/model/mod.ts";
import { farAddressOf } from "../../../src/protocol/mod.ts";
import { FIRST_PORT, id, type Lab, type LabNetwork, nodeOf, run } from "./overlay_lab.ts";
import { Wire } from "./overlay_wire.ts";

/** What the managers say. */
export interface Scene {
  /** The site of each host, from host 1 on. */
  readonly sites: readonly string[];
  readonly relay?: number;
  /** Of the encrypted network and of the transit keys, newest first. */
  readonly epochs: readonly number[];
  /** What all hosts have reported; by default `epochs`. */
  readonly received?: readonly number[];
}

export const BANK_ID = id("network bank");
export const TRANSIT_ID = id("transit");

/** Workload `bankN` has 10.64.0.(N+1) on the encrypted network, and `shopN` has 10.64.1.(N+1) on the plain one. */
export function networksOf(
  { hosts }: Lab,
  { epochs, received = epochs }: Scene,
): readonly LabNetwork[] {
  const endpoints = (name: string) =>
    hosts.map((host) => ({ host, number: host + 1, workload: `${name}${host}` }));
  const receives = new Map(hosts.map((host) => [host, received]));
  const encryption = { slot: 1, epochs, receives };
  return [
    { name: "bank", mtuBytes: 1264, encryption, endpoints: endpoints("bank") },
    { name: "shop", mtuBytes: 1264, endpoints: endpoints("shop") },
  ];
}

/** What the projection of a host says about sites. */
export function projected(lab: Lab, host: number, scene: Scene): Partial<Projection> {
  const { sites, relay, epochs, received = epochs } = scene;
  const members = lab.hosts.map((index) => ({
    nodeId: nodeOf(index),
    index,
    vtepAddress: `192.0.2.${index}`,
    bootKey: encodeBase64url(lab.ring(index).committed),
  })).sort((a, b) => a.nodeId < b.nodeId ? -1 : 1);
  const reports = members.map(({ nodeId }) => ({ nodeId, epochs: received, upTo: 1_000 }));
  const hosts = members.map((one) => ({
    ...one,
    site: sites[one.index - 1] ?? "",
    publicHosts: [],
    isRelay: one.index === relay,
  }));
  if (new Set(sites).size === 1) return {};
  return {
    sites: { own: sites[host - 1] ?? "", mtuBytes: 1400, hosts, nearOnly: [] },
    transit: {
      id: TRANSIT_ID,
      port: FIRST_PORT + 7,
      encryption: {
        slot: 7,
        epochs: epochs.map((epoch) => ({
          epoch,
          secret: encodeBase64url(new Uint8Array(32).fill(epoch)),
        })),
        holders: members.map((one) => ({ ...one, revision: 1, state: "attached" })),
        upTo: 1,
      },
    },
    installed: [BANK_ID, TRANSIT_ID].map((networkId) => ({ networkId, members: reports })),
  };
}

/** The whole of what the counters need to know. */
export function projectionOf(lab: Lab, host: number, scene: Scene): Projection {
  const node = { id: nodeOf(host), index: host };
  return { node, networks: [], ...projected(lab, host, scene) } as unknown as Projection;
}

/** Hands the scene to one host. @returns the messages of its problems */
export async function show(lab: Lab, host: number, scene: Scene): Promise<readonly string[]> {
  const reconciler = lab.reconciler(host);
  reconciler.setDesired(lab.desired(host, networksOf(lab, scene), projected(lab, host, scene)));
  return (await reconciler.settled()).problems.map(({ message }) => message);
}

/** Hands the scene to all hosts, which must have no problem with it. */
export async function showAll(lab: Lab, scene: Scene): Promise<void> {
  for (const host of lab.hosts) assert.deepEqual(await show(lab, host, scene), []);
}

/** Makes the workloads, shows the scene, and gives all far pairs a direct path. */
export async function start(lab: Lab, scene: Scene): Promise<void> {
  for (const host of lab.hosts) {
    for (const name of ["bank", "shop"]) await lab.addWorkload(`${name}${host}`);
  }
  await showAll(lab, scene);
  for (const host of lab.hosts) await setPaths(lab, host);
}

/** Name of a host's `agent_far`. */
export function farOf(lab: Lab, host: number): string {
  return `${lab.prefix}-${host}-agent_far`;
}

/** Sets a host's paths to all others: direct, or all by one relay. */
export async function setPaths(lab: Lab, host: number, relay?: number): Promise<void> {
  const far = farOf(lab, host);
  await run(
    lab.hosts.filter((peer) => peer !== host).flatMap((peer) => [
      `bridge -n ${far} fdb replace ${carrierMacOf(peer)} dev carrier0 dst 192.0.2.${peer}`,
      `ip -n ${far} neigh replace ${farAddressOf(peer)} dev carrier0 nud permanent ` +
      `lladdr ${carrierMacOf(relay ?? peer)}`,
    ]).join("\n"),
  );
}

/** Whether the workloads of one host reach those of another: on the encrypted network, and on the plain one. */
export function talks(lab: Lab, from: number, to: number): Promise<readonly boolean[]> {
  return Promise.all(
    ["bank", "shop"].map((name, at) => lab.reaches(`${name}${from}`, `10.64.${at}.${to + 1}`)),
  );
}

/** Captures all but ESP in the carrier. The inner protocol is behind the headers of UDP, VXLAN and Ethernet. */
export function tapCleartext(lab: Lab): Promise<Wire> {
  return Wire.tap(lab, "udp port 19998 and udp[28:2] = 0x0800 and udp[39] = 50");
}

/** A host's report. */
export function statusOf(lab: Lab, host: number, network: string): EncryptionStatus | undefined {
  return lab.reconciler(host).result.encryption.get(network);
}
