import assert from "node:assert/strict";
import { IpAddress } from "../../base/mod.ts";
import type { Link, VxlanInfo } from "../../lib/netlink/mod.ts";
import { LINK } from "../../lib/netlink/testing/link.ts";
import { formatStep, NOTHING, type Step } from "../access/mod.ts";
import type { DesiredTunnel, TunnelWay } from "./desired.ts";
import { NO_TUNNELS } from "./observed.ts";
import { TUNNELS } from "./names.ts";
import { planTunnels, planUnprotected } from "./tunnel.ts";

/** Ids of namespaces, as the gateway's has them. */
const IDS = { plain: 1, sealed: 1, far: 2 } as const;

function tunnel(way: TunnelWay, local: string, peer: string): DesiredTunnel {
  const end = (text: string) => {
    const [identity = "", vtepAddress = identity] = text.split("@");
    return { identity, vtepAddress };
  };
  const port = way === "plain" ? 19_999 : 20_007;
  return { way, port, mtuBytes: 1264, local: end(local), peers: [end(peer)] };
}

const PLAIN = tunnel("plain", "192.0.2.1", "192.0.2.2");
const SEALED = tunnel("sealed", "240.65.0.1@192.0.2.1", "240.65.0.2@192.0.2.2");
const FAR = tunnel("far", "240.65.0.1", "240.65.0.3");

/** The device of an encrypted tunnel, as the kernel describes it. */
function linkOf(
  { way, local, port, mtuBytes }: DesiredTunnel,
  changes: Partial<VxlanInfo> = {},
): Link {
  const info = {
    kind: "vxlan",
    port,
    local: IpAddress.parse(local.vtepAddress),
    learning: false,
    copiesDscp: false,
    sourcePorts: { low: port, high: port + 1 },
    ...changes,
  } as VxlanInfo;
  return {
    ...LINK,
    ...TUNNELS[way],
    address: "02:00:f0:41:00:01",
    mtuBytes,
    info,
    linkNamespaceId: IDS[way],
  };
}

function plan(
  desired: readonly DesiredTunnel[],
  ready: readonly TunnelWay[],
  ...links: readonly Link[]
): readonly Step[] {
  const found = {
    gateway: { ...NOTHING, links: new Map(links.map((link) => [link.index, link])) },
    tunnels: NO_TUNNELS,
    underlays: new Map(ready.map((way) => [way, { namespaceId: IDS[way] }])),
  };
  return [...planUnprotected(found), ...planTunnels(desired, found).flat()];
}

function devicesIn(steps: readonly Step[]): readonly string[] {
  return steps.flatMap((step) => {
    const [line = ""] = formatStep(step);
    const made = line.match(/create vxlan link (.* from .*)/);
    if (made !== null) return made[1];
    const gone = Object.values(TUNNELS).find(({ index }) =>
      line.endsWith(`delete link with ifindex ${index}`)
    );
    return gone === undefined ? [] : `no ${gone.name}`;
  });
}

Deno.test("each tunnel is made from the namespace that is to have its socket", () => {
  assert.deepEqual(devicesIn(plan([PLAIN, SEALED, FAR], ["plain", "sealed", "far"])), [
    "agent_tunnel from host",
    "agent_sealed from host",
    "agent_sites from far",
  ]);
});

Deno.test("an encrypted tunnel exists only while it is protected, and its peers get no other route", () => {
  const steps = plan([PLAIN, SEALED, FAR], ["plain"], linkOf(SEALED), linkOf(FAR));
  assert.deepEqual(devicesIn(steps), [
    "no agent_sealed",
    "no agent_sites",
    "agent_tunnel from host",
  ]);
  const lines = steps.flatMap(formatStep).join("\n");
  assert.match(lines, /192\.0\.2\.2/);
  assert.doesNotMatch(lines, /240\.65\./);
});

Deno.test("an encrypted tunnel is made again if its source port or the namespace of its socket is wrong", () => {
  assert.deepEqual(
    devicesIn(plan([SEALED, FAR], ["sealed", "far"], linkOf(SEALED), linkOf(FAR))),
    [],
  );
  const anyPort = linkOf(SEALED, { sourcePorts: { low: 0, high: 0 } });
  const inHost = { ...linkOf(FAR), linkNamespaceId: IDS.plain };
  assert.deepEqual(devicesIn(plan([SEALED, FAR], ["sealed", "far"], anyPort, inHost)), [
    "no agent_sealed",
    "agent_sealed from host",
    "no agent_sites",
    "agent_sites from far",
  ]);
});

Deno.test("a tunnel starts to copy the DSCP without being made again", () => {
  const steps = plan([{ ...FAR, copiesDscp: true }], ["far"], linkOf(FAR));
  assert.deepEqual(devicesIn(steps), []);
  assert.match(steps.flatMap(formatStep).join(), /link set agent_sites type vxlan tos inherit/);
});
