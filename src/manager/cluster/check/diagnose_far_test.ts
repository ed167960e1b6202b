import assert from "node:assert/strict";
import type { CheckedEsp, CheckedPath, CheckedPeer, ProbeVerdict } from "../../../model/mod.ts";
import { diagnoseFar, type FarSurroundings } from "./diagnose_far.ts";
import type { CheckedEnd } from "./diagnose_pair.ts";

const ALL = { small: "all", full: "all" } as const;
const SMALL = { small: "all", full: "none" } as const;
const NONE = { small: "none", full: "none" } as const;
const DIRECT: CheckedPath = { way: "direct", relayId: null, roundTripMs: 12 };
const RELAYED: CheckedPath = { way: "relayed", relayId: "cloud", roundTripMs: 30 };
const NO_PATH: CheckedPath = { way: "none", relayId: null, roundTripMs: null };

interface Seen {
  readonly frames?: CheckedPeer["heard"];
  readonly path?: CheckedPath;
  readonly fittingMtuBytes?: number;
  readonly esp?: Partial<CheckedEsp>;
  readonly atMs?: number;
}

function end(nodeId: string, other: string, seen: Seen): CheckedEnd {
  const { frames = ALL, path = DIRECT, fittingMtuBytes = null, atMs = 0 } = seen;
  const counts = { outPackets: 4, inPackets: 0, integrityFailures: 0, replays: 0 };
  const peer: CheckedPeer = {
    nodeId: other,
    heard: frames,
    answered: frames,
    hasSent: true,
    refusesSource: false,
    routeMtuBytes: null,
    mtuLearned: false,
    esp: { ...counts, outEpochs: [3], inEpochs: [3], ...seen.esp },
    far: { path, fittingMtuBytes },
  };
  const ids = { networkId: "shop", checkId: "check" };
  const report = { v: 1, ...ids, problem: null, neededMtuBytes: 1500, refused: [] } as const;
  const peers = new Map([[other, peer]]);
  return { nodeId, hostname: nodeId, isConnected: true, report, reportedAtMs: atMs, peers };
}

function judge(from: Seen, to: Seen = from, around: Partial<FarSurroundings> = {}) {
  return diagnoseFar(end("home", "office", from), end("office", "home", to), {
    siteMtuBytes: 1400,
    encrypted: false,
    hostnameOf: (id) => id,
    isUdpBlocked: () => false,
    unheardRelayOf: () => null,
    hasIpv6Underlay: () => false,
    lackOf: () => null,
    ...around,
  });
}

const words = ({ outcome, reason }: ProbeVerdict): string => `${outcome}: ${reason}`;

Deno.test("hosts of two address families without a path are told to make a relay with both", () => {
  const hasIpv6Underlay = (id: string) => id === "office";
  const lost = { frames: NONE, path: NO_PATH };
  assert.match(words(judge(lost, lost, { hasIpv6Underlay }).small), /a dual-stack host a relay/);
});

Deno.test("a far pair that works has its path, and needs no route", () => {
  const ok = { outcome: "ok", reason: null };
  assert.deepEqual(judge({ path: RELAYED }, {}), {
    from: "home",
    to: "office",
    small: ok,
    full: ok,
    path: RELAYED,
  });
});

Deno.test("lost frames of full size name the path, the setting, and the value that has passed", () => {
  const { small, full } = judge({ frames: SMALL, path: RELAYED, fittingMtuBytes: 1300 });
  assert.equal(small.outcome, "ok");
  assert.match(
    words(full),
    /^mtu: .* through the relay cloud .* site-mtu setting of 1400 bytes/,
  );
  assert.equal(full.command, "agent settings set site-mtu=1300");
  const hopeless = judge({ frames: SMALL }).full;
  assert.match(words(hopeless), /^route: .* the direct path probably dropped out/);
  assert.equal(hopeless.command, undefined);
});

Deno.test("without a path, a network that blocks UDP is named, and otherwise the missing relay", () => {
  const lost = { frames: NONE, path: NO_PATH };
  assert.match(
    words(judge(lost).small),
    /^route: home and office have no direct path and no common relay/,
  );
  const isUdpBlocked = (id: string) => id === "office";
  // The sender may still believe in its relay.
  for (const from of [lost, { frames: NONE, path: RELAYED }]) {
    const { small } = judge(from, lost, { isUdpBlocked });
    assert.match(words(small), /^firewall: UDP is blocked between office and.* 19998/);
  }
  const unheardRelayOf = (id: string) => id === "office" ? "cloud" : null;
  assert.match(
    words(judge(lost, lost, { isUdpBlocked, unheardRelayOf }).small),
    /^firewall: pings from office reach the relay cloud, but the replies are lost/,
  );
});

Deno.test("on a path that answers, the counters tell a missing key from a loss", () => {
  const lost = (esp: Partial<CheckedEsp> = {}): Seen => ({ frames: NONE, path: RELAYED, esp });
  const cases: readonly (readonly [Seen, Seen, RegExp])[] = [
    [lost({ outPackets: 0 }), lost(), /^key: home has no key for sending to office/],
    [lost(), lost({ inEpochs: [2] }), /^key: office has no key for traffic from home \(epoch 3\)/],
    [lost(), lost({ integrityFailures: 2 }), /^key: office rejects ESP from home/],
    [lost(), lost({ inPackets: 2 }), /^route: ESP from home reaches office, but/],
    [lost(), lost(), /^firewall: .* UDP port 19998, and run agent doctor on cloud$/],
    [lost(), { ...lost(), atMs: 5_000 }, /^not-checked: office is busy/],
  ];
  for (const [from, to, expected] of cases) assert.match(words(judge(from, to).small), expected);
});

Deno.test("a host that can have no far peers is a fault, with its reason", () => {
  const lackOf = (id: string) => id === "office" ? "cannot encrypt: no ESP" : null;
  const { small, path } = judge({ frames: NONE }, { frames: NONE }, { lackOf });
  assert.equal(
    words(small),
    "esp: office cannot reach other sites because it cannot encrypt: no ESP",
  );
  assert.deepEqual(path, NO_PATH);
});
