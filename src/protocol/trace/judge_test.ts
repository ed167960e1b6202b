import assert from "node:assert/strict";
import type { DroppingRule, Trace, TraceRequest, TraceSight } from "../../model/mod.ts";
import { judgeTrace } from "./judge.ts";
import { noSight } from "./limits.ts";
import { planTrace } from "./plan.ts";
import { ANSWERED, seen, sent, sightOf, worldOf, WRAPPED } from "./testing/scene.ts";

function judged(
  sender: TraceSight,
  receiver: TraceSight,
  request: Partial<TraceRequest> = {},
  world = worldOf(),
): Trace {
  const plan = planTrace({ from: "web", to: "db", port: 5432, ...request }, world);
  assert(!("outcome" in plan));
  return judgeTrace(plan, { sender, receiver, hasTriedSizes: true });
}

function dropped(rule: Partial<DroppingRule> = {}) {
  const droppedBy = {
    family: "ip",
    table: "filter",
    chain: "INPUT",
    position: 2,
    program: null,
    ...rule,
  };
  return { hasPassed: false, droppedBy };
}

const NOTHING = sightOf({ host: [], network: [], target: [] });
const ARRIVED = { target: [seen("input")] };
const count = (name: string) => ({ name, packets: 3, meaning: "why" });
const relayed = { way: "relayed", relayId: "cloud1", roundTripMs: 20 } as const;

Deno.test("the lines go up to where the probe was dropped", () => {
  const receiver = sightOf({
    host: [seen("prerouting", WRAPPED), seen("input", { ...WRAPPED, ...dropped() })],
  });
  const { outcome, steps, cause, remedy } = judged(sent({}, { path: relayed }), receiver);
  assert.deepEqual(steps.map(({ state, subject, text }) => `${state} ${subject}: ${text}`), [
    "ok name: web is 10.64.0.2 on shop, on host1",
    "ok name: db is 10.64.0.3 on shop, on host2",
    "ok rules: shop is open",
    "ok route: web sends from 10.64.0.2 via eth0",
    "ok host1: sent to host2 in ESP, via the relay cloud1",
    "bad host2: dropped by the host's firewall: table ip filter, chain INPUT, rule 2",
  ]);
  assert.deepEqual([outcome, cause, remedy?.where], ["failed", "host-firewall", "on host2"]);
});

Deno.test("an answer that has come counts more than an earlier drop", () => {
  const receiver = sightOf({ host: [seen("input", { ...WRAPPED, ...dropped() })] });
  assert.equal(judged(sent(ANSWERED, { passedBytes: 1450 }), receiver).outcome, "reached");
});

Deno.test("a host's words cannot add to the command that is offered", () => {
  const rule = dropped({ family: "inet", table: "t; reboot", chain: "$(id)" });
  const { remedy } = judged(sent(), sightOf({ target: [seen("input", rule)] }));
  assert.equal(remedy?.command, "nft list chain inet 't; reboot' '$(id)'");
});

Deno.test("a packet that is lost between the hosts gets the cause that their kernels show", () => {
  const sealed = seen("input", {
    ...WRAPPED,
    packet: "sealed",
    protocol: 50,
    ...dropped({ program: "ufw" }),
  });
  const deadRelay = worldOf({ isSilent: (id) => id === "cloud1" });
  const cases: readonly [Trace, string, RegExp][] = [
    [judged(sent(), NOTHING), "underlay", /drops UDP port 19999/],
    [
      judged(sent({ host: [seen("postrouting", { ...WRAPPED, protocol: 50 })] }), NOTHING),
      "underlay",
      /drops ESP/,
    ],
    [
      judged(sent(), sightOf({ host: [sealed] })),
      "host-firewall",
      /Replace SOURCE [^]*ufw allow from SOURCE to any proto esp/,
    ],
    [
      judged(sent(), sightOf({ host: { counted: [count("XfrmInNoStates")] } })),
      "key",
      /^host2 .* 3 × XfrmInNoStates/,
    ],
    [
      judged(sent({ host: { counted: [count("XfrmOutNoStates")] } }), NOTHING),
      "key",
      /^host1 has no key/,
    ],
    [
      judged(sent({}, { path: { ...relayed, way: "none", relayId: null } }), NOTHING),
      "path",
      /no relay/,
    ],
    [judged(sent({}, { path: relayed }), NOTHING, {}, deadRelay), "path", /cloud1 does not answer/],
    [
      judged(
        sent({ host: [seen("postrouting", { ...WRAPPED, silentNeighbour: "192.0.2.2" })] }),
        NOTHING,
      ),
      "neighbour",
      /192\.0\.2\.2/,
    ],
    [judged(sent(), noSight("is off")), "unseen", /host2 is off/],
    [judged(sent(), sightOf({ host: { blindness: "no nf_tables" } })), "unseen", /no nf_tables/],
  ];
  for (const [{ cause, summary, remedy }, wanted, said] of cases) {
    assert.equal(cause, wanted, summary);
    assert.match(`${summary} ${remedy?.command}`, said);
  }
});

Deno.test("a probe that arrives is judged by the listeners and by its answer", () => {
  const closed = { target: [seen("input"), seen("postrouting", { packet: "closed" })] };
  const udp = { protocol: "udp" } as const;
  const said = (places: typeof ARRIVED, listeners: string[], request = {}) => {
    const { cause, steps } = judged(
      sent(),
      sightOf(places, { listeners, passedBytes: 1450 }),
      request,
    );
    return `${cause}: ${steps.at(-1)?.text}`;
  };
  assert.match(said(closed, []), /^listener: nothing is listening/);
  assert.match(said(closed, ["127.0.0.1", "::1"]), /^listener: .*loopback/);
  assert.match(said(closed, ["::"]), /^listener: .*the other address family/);
  assert.match(said(closed, ["10.64.9.9"]), /^listener: .*other addresses/);
  assert.match(said(ARRIVED, ["0.0.0.0"]), /^lost: db sends none/);
  assert.match(said(ARRIVED, ["0.0.0.0"], udp), /^null: /);
  assert.match(said(ARRIVED, [], udp), /^listener: /);
});

Deno.test("silence is a failure for TCP, and unknown for UDP", () => {
  const off = noSight("is off");
  assert.equal(judged(sent(), off).outcome, "failed");
  assert.equal(judged(sent(), off, { protocol: "udp" }).outcome, "unknown");
});

Deno.test("the agent's own drop is a missing rule or --open only if one is missing", () => {
  const atHost = sightOf({ host: [seen("input", dropped({ table: "agent_gateway" }))] });
  const open = (
    first: number,
  ) => ({ ...atHost, openPorts: [{ protocol: "tcp", first, last: first }] } as const);
  assert.equal(
    judged(sent(), open(22), { to: "host2" }).remedy?.command,
    "agent host attach shop --open 22 --open 5432",
  );
  assert.equal(judged(sent(), open(5432), { to: "host2" }).cause, "guard");
  const refused = sent({ host: [], network: [seen("forward", dropped({ table: "agent_rules" }))] });
  assert.equal(
    judged(refused, NOTHING, {}, worldOf({ rules: { defaultAction: "deny", rules: [] } })).cause,
    "rule",
  );
  assert.match(judged(refused, NOTHING).summary, /rules may be out of date/);
});

Deno.test("a narrow path is one on which the source's own MTU does not pass", () => {
  const sized = (passedBytes: number, receiver = sightOf(ARRIVED), more = {}) =>
    judged(sent(ANSWERED, { passedBytes, ...more }), receiver);
  assert.equal(sized(1450).cause, null);
  assert.equal(sized(1350).remedy?.command, "agent network update shop --mtu 1350");
  assert.equal(
    sized(1200, undefined, { path: relayed }).remedy?.command,
    "agent network check shop",
  );
  assert.equal(sized(0, noSight("is off")).steps.at(-1)?.state, "unknown");
});

Deno.test("on a congested path, a missing packet or report blames the line, and a seen drop does not", () => {
  const path = { ...relayed, roundTripMs: 3000 };
  for (
    const [sender, receiver] of [[sent({}, { path }), NOTHING], [noSight("no answer"), {
      ...NOTHING,
      path,
    }]]
  ) {
    const { outcome, summary } = judged(sender, receiver);
    assert.equal(outcome, "unknown");
    assert.match(summary, /is congested.* 3\.0 s/);
  }
  const dropping = sightOf({ host: [seen("input", { ...WRAPPED, ...dropped() })] });
  assert.equal(judged(sent({}, { path }), dropping).cause, "host-firewall");
});

Deno.test("the command that opens VXLAN or ESP admits only the sending host", () => {
  const commandFor = (program, packet, address, path = null) => {
    const underlay = address && { interfaceName: "eth0", address, mac: null };
    const detail = { lookup: null, connection: null, passed: [], queued: null, underlay };
    const input = seen("input", { ...WRAPPED, ...packet, ...dropped({ program }) });
    return judged(sent({}, { detail, path }), sightOf({ host: [input] })).remedy.command;
  };
  const esp = { packet: "sealed", protocol: 50 };
  const rich = (rule) =>
    `firewall-cmd --add-rich-rule='${rule}' && firewall-cmd --permanent --add-rich-rule='${rule}'`;
  const cases = [
    [["ufw", {}, "192.0.2.1"], "ufw allow from 192.0.2.1 to any port 19999 proto udp"],
    [["ufw", esp, "2001:db8::1"], "ufw allow from 2001:db8::1 to any proto esp"],
    [["ufw", {}, null], "ufw allow from SOURCE to any port 19999 proto udp"],
    [["ufw", esp, "10.0.0.1", relayed], "ufw allow from SOURCE to any proto esp"],
    [
      ["firewalld", {}, "192.0.2.1"],
      rich("rule family=ipv4 source address=192.0.2.1 port port=19999 protocol=udp accept"),
    ],
    [
      ["firewalld", esp, "2001:db8::1"],
      rich("rule family=ipv6 source address=2001:db8::1 protocol value=esp accept"),
    ],
  ];
  for (const [input, command] of cases) assert.equal(commandFor(...input), command);
});
