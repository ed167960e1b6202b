import assert from "node:assert/strict";
import type { CheckedEsp, CheckedPeer, CheckReport, ProbeOutcome } from "../../../model/mod.ts";
import { type CheckedEnd, type CheckedNetwork, diagnose } from "./diagnose_pair.ts";

const [A, B] = ["aaaaaaaaaaaaaaaaaaaaaaaaaa", "bbbbbbbbbbbbbbbbbbbbbbbbbb"];
const ENCRYPTED = { port: 20_005, encrypted: true };
const PLAIN = { port: 19_999, encrypted: false };
const ALL = { small: "all", full: "all" } as const;
const NONE = { small: "none", full: "none" } as const;

/** All is well, except for what these fields say. */
interface Seen {
  readonly peer?: Partial<CheckedPeer>;
  readonly esp?: Partial<CheckedEsp>;
  readonly refused?: readonly string[];
  readonly problem?: string;
  readonly reportedAtMs?: number;
}

type Silence = "off" | "busy";

function end(
  [nodeId, other]: readonly [string, string],
  seen: Seen | Silence,
  isEncrypted: boolean,
): CheckedEnd {
  const hostname = nodeId === A ? "host1" : "host2";
  if (typeof seen === "string") {
    const nothing = { report: null, reportedAtMs: 0, peers: new Map() };
    return { nodeId, hostname, isConnected: seen === "busy", ...nothing };
  }
  const esp: CheckedEsp = {
    outPackets: 4,
    inPackets: 4,
    integrityFailures: 0,
    replays: 0,
    outEpochs: [3],
    inEpochs: [2, 3],
    ...seen.esp,
  };
  const peer: CheckedPeer = {
    nodeId: other,
    heard: ALL,
    answered: ALL,
    hasSent: true,
    refusesSource: false,
    routeMtuBytes: 1500,
    mtuLearned: false,
    esp: isEncrypted ? esp : null,
    ...seen.peer,
  };
  const report: CheckReport = {
    v: 1,
    networkId: A,
    checkId: A,
    problem: seen.problem ?? null,
    neededMtuBytes: 1500,
    refused: (seen.refused ?? []).map((name) => ({
      name,
      networkName: null,
      packets: 4,
      meaning: `what ${name} means`,
    })),
    peers: seen.problem === undefined ? [peer] : [],
  };
  const peers = new Map(report.peers.map((one) => [other, one]));
  const reportedAtMs = seen.reportedAtMs ?? 0;
  return { nodeId, hostname, isConnected: true, report, reportedAtMs, peers };
}

const LOST: Partial<CheckedPeer> = { answered: NONE };
const DEAF: Seen = { peer: { heard: NONE }, esp: { inPackets: 0 } };
const NOT_SENT: Seen = { peer: LOST, esp: { outPackets: 0, outEpochs: [] } };

/** What each end has seen, and the verdict for packets from host1 to host2. */
interface Case {
  readonly what: string;
  readonly from?: Seen | Silence;
  readonly to?: Seen | Silence;
  /** For small frames, and for full ones. */
  readonly outcomes: readonly [ProbeOutcome, ProbeOutcome];
  readonly says?: RegExp;
}

const ON_BOTH_KINDS: readonly Case[] = [
  { what: "all comes through", outcomes: ["ok", "ok"] },
  {
    what: "all comes through, and no answer comes back",
    from: { peer: LOST },
    outcomes: ["ok", "ok"],
  },
  { what: "the answers came, and the other end is silent", to: "off", outcomes: ["ok", "ok"] },
  { what: "the other end heard, and this one is silent", from: "off", outcomes: ["ok", "ok"] },
  {
    what: "nothing came, and the other end is off",
    from: { peer: LOST },
    to: "off",
    outcomes: ["not-checked", "not-checked"],
    says: /^host2 did not take part: it is off, its agent is not running/,
  },
  {
    what: "nothing came, and the other end is busy",
    from: { peer: LOST },
    to: "busy",
    outcomes: ["not-checked", "not-checked"],
    says: /^host2 did not answer in time, though its agent is connected/,
  },
  {
    what: "nothing came, and the other end was late",
    from: { peer: LOST, reportedAtMs: 3_100 },
    to: { ...DEAF, reportedAtMs: 5_200 },
    outcomes: ["not-checked", "not-checked"],
    says: /^host2 is busy, and started its check only after host1 had timed out/,
  },
  {
    what: "nothing came, and this end has a problem",
    from: { problem: "shop is not up on this host" },
    to: DEAF,
    outcomes: ["not-checked", "not-checked"],
    says: /^host1 could not check: shop is not up on this host$/,
  },
  {
    what: "no route",
    from: { ...NOT_SENT, peer: { ...LOST, hasSent: false, routeMtuBytes: null } },
    to: DEAF,
    outcomes: ["route", "route"],
    says: /^host1 has no route to host2/,
  },
  {
    what: "the other end would answer by a different interface",
    from: { peer: LOST },
    to: { peer: { heard: NONE, refusesSource: true }, esp: { inPackets: 0 } },
    outcomes: ["route", "route"],
    says: /^host2 drops packets from host1.*rp_filter/,
  },
  {
    what: "some ways are silent",
    from: { peer: { answered: { small: "some", full: "all" } } },
    to: { peer: { heard: { small: "some", full: "all" } } },
    outcomes: ["route", "ok"],
  },
  {
    what: "large ones get lost",
    from: { peer: { answered: { small: "all", full: "none" } } },
    to: { peer: { heard: { small: "all", full: "none" } } },
    outcomes: ["ok", "mtu"],
    says: /large ones do not/,
  },
  {
    what: "the route carries less, though fragments pass",
    from: { peer: { routeMtuBytes: 1400 } },
    outcomes: ["ok", "mtu"],
    says:
      /^host1's route to host2 has an MTU of 1400 bytes, but .* need 1500\. Check `ip route get` on host1/,
  },
  {
    what: "an ICMP message says that the way carries less",
    from: { peer: { routeMtuBytes: 600, mtuLearned: true } },
    outcomes: ["ok", "mtu"],
    says: /learned from an ICMP message, which any host on the path can forge/,
  },
  {
    what: "the other end's route is no concern of this direction",
    to: { peer: { routeMtuBytes: 1400 } },
    outcomes: ["ok", "ok"],
  },
];

const ON_PLAIN_ONES: readonly Case[] = [
  {
    what: "they leave and do not arrive",
    from: { peer: LOST },
    to: DEAF,
    outcomes: ["firewall", "firewall"],
    says: /^packets leave host1 but do not reach host2: the firewall of host2.* UDP port 19999/,
  },
  {
    what: "they do not leave",
    from: { peer: { ...LOST, hasSent: false } },
    to: DEAF,
    outcomes: ["firewall", "firewall"],
    says: /^packets from host1 to host2 do not leave host1: its own firewall drops UDP port 19999/,
  },
];

const ON_ENCRYPTED_ONES: readonly Case[] = [
  {
    what: "ESP leaves and does not arrive",
    from: { peer: LOST },
    to: DEAF,
    outcomes: ["esp", "esp"],
    says: /^ESP leaves host1 \(4 packets\) but does not reach IPsec on host2.*firewall of host2/,
  },
  {
    what: "the guard drops what would be cleartext",
    from: { peer: LOST, refused: ["guard-egress"] },
    to: DEAF,
    outcomes: ["route", "route"],
    says: /^host1 would send to host2 in the clear.*`ip route flush cache`/,
  },
  {
    what: "what was decrypted does not reach VXLAN",
    from: { peer: LOST },
    to: { ...DEAF, esp: {} },
    outcomes: ["firewall", "firewall"],
    says: /firewall of host2 drops UDP port 20005/,
  },
  {
    what: "what was decrypted is refused by a policy",
    from: { peer: LOST },
    to: { ...DEAF, esp: {}, refused: ["XfrmInPolBlock", "XfrmOutNoStates"] },
    outcomes: ["esp", "esp"],
    says: /^host2 rejects incoming packets: what XfrmInPolBlock means \(XfrmInPolBlock\)$/,
  },
  {
    what: "nothing comes to be encrypted",
    from: NOT_SENT,
    to: DEAF,
    outcomes: ["firewall", "firewall"],
    says: /firewall of host1 drops UDP port 20005 outbound/,
  },
  {
    what: "no SA to send with",
    from: { ...NOT_SENT, refused: ["XfrmOutNoStates"] },
    to: DEAF,
    outcomes: ["key", "key"],
    says: /^host1 has no key for sending to host2/,
  },
  {
    what: "the pair is closed",
    from: { ...NOT_SENT, refused: ["XfrmOutPolBlock"] },
    to: DEAF,
    outcomes: ["key", "key"],
  },
  {
    what: "sending fails otherwise",
    from: { ...NOT_SENT, refused: ["XfrmOutError"] },
    to: DEAF,
    outcomes: ["esp", "esp"],
    says: /^host1 sends nothing: what XfrmOutError means/,
  },
  {
    what: "another key",
    from: { peer: LOST },
    to: { ...DEAF, esp: { integrityFailures: 4 }, refused: ["XfrmInStateProtoError"] },
    outcomes: ["key", "key"],
    says: /but fails the integrity check \(4 packets\): the hosts have different keys/,
  },
  {
    what: "no key of that epoch",
    from: { peer: LOST },
    to: { ...DEAF, esp: { inEpochs: [2] }, refused: ["XfrmInNoStates"] },
    outcomes: ["key", "key"],
    says: /^host2 has no key for traffic from host1 \(epoch 3\)/,
  },
  {
    what: "sequence numbers went back",
    from: { peer: LOST },
    to: { ...DEAF, esp: { replays: 4 } },
    outcomes: ["esp", "esp"],
    says: /as a replay/,
  },
];

function hold({ what, from = {}, to = {}, outcomes, says }: Case, network: CheckedNetwork): void {
  const kind = network.encrypted ? "an encrypted" : "a plain";
  Deno.test(`a pair's probes on ${kind} network: ${what}`, () => {
    const near = end([A, B], from, network.encrypted);
    const far = end([B, A], to, network.encrypted);
    const verdict = diagnose(near, far, network);
    assert.deepEqual([verdict.from, verdict.to], [A, B]);
    assert.deepEqual([verdict.small.outcome, verdict.full.outcome], outcomes);
    for (const { outcome, reason } of [verdict.small, verdict.full]) {
      assert.equal(reason === null, outcome === "ok");
    }
    if (says !== undefined) assert.match(String(verdict.full.reason), says);
  });
}

for (const one of [...ON_BOTH_KINDS, ...ON_PLAIN_ONES]) hold(one, PLAIN);
for (const one of [...ON_BOTH_KINDS, ...ON_ENCRYPTED_ONES]) hold(one, ENCRYPTED);

Deno.test("a reason is short, whatever a host reports", () => {
  const long = (start: string) => Array<string>(128).fill(start.padEnd(256, "x"));
  const lies: readonly (readonly [Seen, Seen])[] = [
    [{ ...NOT_SENT, refused: long("XfrmOut") }, DEAF],
    [{ ...NOT_SENT, refused: Array(128).fill("XfrmOutNoStates") }, DEAF],
    [{ peer: LOST }, { ...DEAF, esp: {}, refused: long("XfrmIn") }],
    [{ problem: "x".repeat(4096) }, DEAF],
  ];
  for (const [from, to] of lies) {
    const { reason } = diagnose(end([A, B], from, true), end([B, A], to, true), ENCRYPTED).small;
    assert(reason !== null && reason.length < 1000, `it has ${reason?.length} characters`);
  }
});
