import assert from "node:assert/strict";
import type { ProjectedEncryption, Projection } from "../../model/mod.ts";
import { reachIn } from "../../protocol/mod.ts";
import { buildIpsec, type BuiltIpsec } from "./build_ipsec.ts";
import type { DesiredEncryption } from "../ipsec/mod.ts";

/** `twin` has the underlay address of `near`, in a different site. `old` is in no list of the sites. */
const HOSTS = [
  { nodeId: "here", index: 1, site: "home", vtepAddress: "192.168.1.2" },
  { nodeId: "idle", index: 2, site: "shop", vtepAddress: "192.168.1.9" },
  { nodeId: "near", index: 3, site: "home", vtepAddress: "192.168.1.3" },
  { nodeId: "old", index: 4, site: "shop", vtepAddress: "192.168.1.4" },
  { nodeId: "twin", index: 258, site: "shop", vtepAddress: "192.168.1.3" },
];
const ABLE = HOSTS.filter(({ nodeId }) => nodeId !== "old");

function keys(hosts: typeof HOSTS, ownRevision = 1): ProjectedEncryption {
  const holders = hosts.map((host) => ({
    ...host,
    bootKey: null,
    revision: host.nodeId === "here" ? ownRevision : 1,
    state: "attached" as const,
  }));
  return { slot: 0, epochs: [{ epoch: 1, secret: "AA" }], holders, upTo: ownRevision };
}

function build(changes: object = {}, ownRevision = 1): BuiltIpsec {
  const endpoints = [{ nodeId: "here" }, { nodeId: "twin" }];
  const members = HOSTS.map(({ nodeId }) => ({ nodeId, epochs: [1], upTo: 1 }));
  const projection = {
    node: { id: "here", index: 1, vtepAddress: "192.168.1.2", bootKey: null },
    networks: [
      { id: "bank", name: "bank", encryption: keys(HOSTS, ownRevision), endpoints: [] },
      { id: "local", name: "local", encryption: keys([HOSTS[0], HOSTS[2]]), endpoints: [] },
      { id: "plain", name: "plain", encryption: null, endpoints },
    ],
    ingress: [],
    sites: { own: "home", mtuBytes: 1400, hosts: ABLE, nearOnly: [] },
    transit: { id: "transit", port: 20_000, encryption: keys(ABLE) },
    retained: [{ id: "past", epochs: [1], peers: HOSTS.slice(2) }],
    installed: [{ networkId: "bank", members }],
    ...changes,
  } as unknown as Projection;
  return buildIpsec(projection, reachIn(projection));
}

function peersOf(encryption: DesiredEncryption | null | undefined): string | undefined {
  return encryption?.peers.map((one) => `${one.nodeId} ${one.vtepAddress} ${one.state}`).join(", ");
}

Deno.test("each holder is a near peer, a far peer by its far address, or none", () => {
  const { encryptions, retained, far } = build();
  assert.equal(peersOf(encryptions.get("bank")), "near 192.168.1.3 attached");
  assert.deepEqual(far?.networks.map(({ name, encryption }) => [name, peersOf(encryption)]), [
    ["bank", "idle 240.65.0.2 attached, twin 240.65.1.2 attached"],
    // Only a peer with a plain network in common gets SAs.
    ["transit keys", "idle 240.65.0.2 left, twin 240.65.1.2 attached"],
  ]);
  assert.deepEqual(retained[0].peers.map(({ nodeId }) => nodeId), ["near"]);
  assert.deepEqual(far?.retained[0].peers.map((one) => one.vtepAddress), ["240.65.1.2"]);
  assert.deepEqual([far?.host.vtepAddress, far?.host.side], ["240.65.0.1", "far"]);
  assert.equal(far?.mtuBytes, 1350);
});

Deno.test("a host of a single site, or one that cannot encrypt, has no far side", () => {
  const one = build({ sites: undefined, transit: undefined });
  assert.deepEqual(Object.keys(one), ["host", "encryptions", "retained"]);
  const sites = { own: "home", mtuBytes: 1400, hosts: ABLE.slice(1), nearOnly: [] };
  assert.equal(build({ sites }).far, undefined);
});

Deno.test("the transit keys are used in the own site only for an encrypted port of every host", () => {
  const port = { nodeIds: { serving: ["near"], standby: [] } };
  assert.equal(build({ ingress: [port] }).transit, undefined);
  const { transit } = build({ ingress: [{ ...port, isEncrypted: true }] });
  assert.equal(peersOf(transit?.encryption), "near 192.168.1.3 attached");
});

Deno.test("after a change of this host, near peers wait for a report, and far ones keep their SA", () => {
  const { encryptions, far } = build({}, 2);
  assert.deepEqual(encryptions.get("bank")?.peers[0].receives, []);
  assert.equal(far?.networks[0].encryption?.peers[0].receives, null);
  assert.deepEqual(build().far?.networks[0].encryption?.peers[0].receives, [1]);
});
