import assert from "node:assert/strict";
import { host, managers, network, node, NOW_MS } from "../../health/testing/observation.ts";
import type { NetworkRate } from "../../model/mod.ts";
import { summarize } from "./summarize.ts";
import type { Excerpt } from "./summary.ts";
import { crowd, refusing } from "./testing/sight.ts";

const namesOf = (list?: Excerpt<{ name: string }>) => list?.items.map(({ name }) => name).join(" ");

Deno.test("summary: 1,000 hosts and 4,000 networks take less than 16 KB, and faults come first", () => {
  const summary = summarize(crowd(1000, 4000), "");
  const { headline, hosts, networks, map } = summary;
  assert(JSON.stringify(summary).length < 16_000);
  assert.deepEqual(headline, { tone: "bad", text: "One problem needs attention." });
  assert.deepEqual([hosts?.total, networks?.total], [1000, 4000]);
  assert.match(`${namesOf(hosts)}`, /^host777 host1 host2 .* host9 host10 host11$/);
  assert.deepEqual(hosts?.items[0]?.state, { tone: "bad", text: "Unreachable" });
  assert.deepEqual(networks?.items[0]?.remarks, [
    { tone: "bad", text: "host222 to host223: large packets lost (mtu)" },
  ]);
  assert.deepEqual([map?.talks.items[0]?.who, map?.hosts.length], ["host222 to host223", 12]);
});

Deno.test("summary: it stays small when every host has a long error and all share one network", () => {
  const sight = crowd(1000, 1000);
  const nodes = sight.nodes?.map((node) => ({ ...node, lastError: "x".repeat(4096) }));
  const endpoints = sight.details.endpoints.map((one) => ({ ...one, networkId: "net2" }));
  for (const search of ["", '"net2"']) {
    const summary = summarize(
      { ...sight, host: undefined, nodes, details: { ...sight.details, endpoints } },
      search,
    );
    assert.equal(summary.notices.total, 1000);
    assert(JSON.stringify(summary).length < 32_000);
  }
});

Deno.test("summary: a search finds what is left out, and hides no notice", () => {
  const sight = crowd(1000, 1000);
  const cases = [
    [" HOST901 ", "host901", "net899 net901 net900"],
    ['"host9"', "host9", "net7 net9 net8"],
    ["net640", "host640 host641 host642", "net640"],
    ["api640", "host641", "net640"],
    ["postgres640", "host642", "net640"],
    ["30640", "host640", "net640"],
    ["10.2.128.3", "host641", "net640"],
    [".*", "", ""],
  ] as const;
  for (const [search, ...wanted] of cases) {
    const { hosts, networks, notices } = summarize(sight, search);
    assert.deepEqual([namesOf(hosts), namesOf(networks), notices.total], [...wanted, 1]);
  }
});

Deno.test("summary: an encrypted network has rates and keys, a plain one its total and checks", () => {
  const { map, networks } = summarize(crowd(4, 2), "");
  assert.deepEqual(map?.talks.items.map(({ network, who, what }) => [network, who, what]), [
    ["net1", "host1 and host2", "9.0 MB/s"],
    ["net2", "host2, host3 and host4", "4.0 kB/s"],
  ]);
  const checked = "Checked just now: 6 of 6 directions passed";
  assert.deepEqual(networks?.items.map(({ remarks }) => remarks.map(({ text }) => text)), [
    ["Key 2, created just now, has not been confirmed by host1, host2 and host3", checked],
    [checked],
  ]);
});

Deno.test("summary: a worker, a manager without a leader and an operator each see what they can", () => {
  const cases = [
    [{ host: host() }, "ok", "host1", /only the local state of host1.* on a manager/],
    [
      { host: host({ role: "manager", connected: false }) },
      "bad",
      "host1",
      /when the leader responds/,
    ],
    [{ ...crowd(3, 1), host: undefined }, "ok", "host1 host2 host3", /^3 of 3 hosts are reachable/],
    [{ failure: "No agent runs here" }, "bad", undefined, /will keep retrying/],
  ] as const;
  for (const [sight, tone, names, words] of cases) {
    const { headline, hosts, lead } = summarize({ nowMs: NOW_MS, ...sight }, "");
    assert.deepEqual([headline.tone, namesOf(hosts)], [tone, names]);
    assert.match(lead, words);
  }
});

Deno.test("summary: a wrong clock of the own host does not end the certificates of others", () => {
  const clockAheadMs = 100 * 86_400_000;
  const sight = { ...crowd(3, 1), nowMs: NOW_MS + clockAheadMs, host: host({ clockAheadMs }) };
  const { state, certificate } = summarize(sight, "host2").hosts?.items[0] ?? {};
  assert.deepEqual([state?.tone, certificate?.text], ["ok", "89 days left"]);
});

Deno.test("summary: idle networks take no room on the map, and a plain one has a pair only if it has two hosts", () => {
  let sight = crowd(4, 2);
  const talksOf = (...plainNetworks: NetworkRate[]) =>
    summarize(
      { ...sight, details: { ...sight.details, traffic: { items: [], plainNetworks } } },
      "",
    )
      .map?.talks.items.map(({ kind, who, what }) => [kind, who, what]);
  assert.deepEqual(talksOf(), []);
  const rate = { networkId: "net2", nodeIds: ["id2", "id3"], bytesPerSecond: 72_000 };
  assert.deepEqual(talksOf(rate), [["shared", "host2 and host3", "72 kB/s"]]);
  sight = crowd(2, 2);
  assert.deepEqual(talksOf({ ...rate, nodeIds: ["id1", "id2"] }), [[
    "rate",
    "host1 and host2",
    "72 kB/s",
  ]]);
});

Deno.test("summary: it says that a single manager has no spare", () => {
  const { headline, lead } = summarize({ ...crowd(3, 1), managers: managers(true) }, "");
  assert.equal(headline.text, "All is well.");
  assert.match(lead, /only one manager/);
  assert.doesNotMatch(summarize(crowd(3, 1), "").lead, /only one/);
});

Deno.test("summary: hosts and networks show their labels, within a limit", () => {
  const labels = Object.fromEntries(
    [..."fedcba"].map((key) => [key, key === "a" ? "x".repeat(256) : "1"]),
  );
  const { hosts, networks } = summarize({
    ...crowd(1, 1),
    nodes: [node(1, { labels })],
    networks: [network({ labels: { team: "web" } })],
  }, "");
  assert.deepEqual(hosts?.items[0]?.labels, [
    `a=${"x".repeat(38)}…`,
    "b=1",
    "c=1",
    "d=1",
    "2 more labels",
  ]);
  assert.deepEqual(networks?.items[0]?.traits, ["10.64.0.0/24", "not encrypted", "team=web"]);
});

Deno.test("summary: each published port says where it is", () => {
  const sight = crowd(3, 1);
  const port = { protocol: "tcp", hostAddress: null, port: 80 } as const;
  const ports = [{ ...port, mode: "host", hostPort: 8080 }, {
    ...port,
    mode: "ingress",
    hostPort: 8090,
  }] as const;
  const endpoints = sight.details.endpoints.slice(0, 1).map((one) => ({ ...one, ports }));
  const { networks } = summarize({ ...sight, details: { ...sight.details, endpoints } }, "");
  assert.deepEqual(networks?.items[0]?.endpoints.items[0]?.notes, [
    "publishes 80/tcp as 8080 on its host and 80/tcp as 8090 on every host",
  ]);
});

Deno.test("summary: a host's row has its worst fault, without its name", () => {
  const hostFaults = [{
    code: "network-incomplete",
    subject: "shop",
    arguments: { reason: "EPERM" },
  }];
  const { hosts } = summarize({ ...crowd(2, 1), nodes: [node(2, { hostFaults })] }, "");
  assert.deepEqual(hosts?.items[0]?.state, { tone: "bad", text: "The network shop is incomplete" });
});

Deno.test("summary: a route is shown at its endpoint, and a search for its prefix finds that", () => {
  const route = {
    networkId: "net2",
    nodeId: "id3",
    kind: "workload",
    via: "api2",
    keepsSource: false,
  } as const;
  const routes = [
    { ...route, prefix: "172.20.0.0/16", endpointId: "api2", state: "open" },
    { ...route, prefix: "172.21.0.0/16", via: "gone", endpointId: null, state: "closed" },
  ] as const;
  const [card, ...others] = summarize({ ...crowd(5, 5), routes }, "172.20.").networks?.items ?? [];
  assert.deepEqual(others, []);
  assert.deepEqual(card?.endpoints.items.map(({ name, notes }) => [name, notes]), [["api2", [
    "routes 172.20.0.0/16",
  ]]]);
  assert.deepEqual(card?.remarks[0], { tone: "bad", text: "No endpoint routes 172.21.0.0/16" });
});

Deno.test("summary: a standby router is shown, and keeps a route up", () => {
  const shown = (tookOver: boolean) => {
    const standbys = [{ nodeId: "id3", via: "api2", endpointId: "api2", state: "open", tookOver }];
    const routes = [{
      prefix: "172.20.0.0/16",
      networkId: "net2",
      kind: "workload",
      endpointId: null,
      standbys,
    }];
    const [card] = summarize({ ...crowd(5, 5), routes }, "172.20.").networks.items;
    return [...card.endpoints.items[0].notes, ...card.remarks.map(({ text }) => text)].filter((
      text,
    ) => text.includes("172.20.")).join("; ");
  };
  assert.equal(shown(false), "routes 172.20.0.0/16 as a standby");
  assert.match(shown(true), /^routes \S+; A standby router has taken over \S+ on \S+3$/);
});

Deno.test("summary: a label that a worker gave itself is marked, however long it is", () => {
  const labels = { rack: "b", tier: "x".repeat(256) };
  const nodes = [node(1, { labels, claimedLabels: ["tier"] })];
  assert.deepEqual(summarize({ ...crowd(1, 1), nodes }, "").hosts?.items[0]?.labels, [
    "rack=b",
    `tier=${"x".repeat(35)}… (only claimed)`,
  ]);
});

Deno.test("summary: a port finds the rules that allow it and the refusals of it", () => {
  const sight = refusing(crowd(3, 2));
  const found = (search: string) =>
    summarize(sight, search).networks?.items.map((
      { name, rules },
    ) => [
      name,
      ...[rules?.allowed, rules?.refused].flatMap((list) =>
        list?.items.map(({ text }) => text) ?? []
      ),
    ]);
  assert.deepEqual(found("5432"), [["net1", "from web1 to db1 port 5432/tcp"]]);
  assert.deepEqual(found(" 8050 "), [["net1", "from web1 to api1 port 8000-8100/tcp"]]);
  assert.deepEqual(found("8101"), []);
  assert.equal(found("net1")?.[0]?.length, 3);
});

Deno.test("summary: a plain network's line has the weight of its rate", () => {
  const sight = crowd(4, 2);
  const plainNetworks = [{ networkId: "net2", nodeIds: ["id2", "id3"], bytesPerSecond: 18e6 }];
  const details = { ...sight.details, traffic: { ...sight.details.traffic, plainNetworks } };
  const talks = summarize({ ...sight, details }, "").map?.talks.items;
  assert.deepEqual(talks?.map(({ kind, weight }) => [kind, weight]), [["shared", 1], [
    "rate",
    0.5,
  ]]);
});

Deno.test("summary: of 2,000 sites, the one that is down comes first, with its last contact", () => {
  const sites = Array.from({ length: 2000 }, (_, at) => (
    {
      name: `shop${at}`,
      isSpoke: true,
      nodeCount: 1,
      aliveCount: Number(at !== 77),
      lastSeenAt: new Date(NOW_MS - 7_200_000).toISOString(),
    }
  ));
  const summary = summarize({ ...crowd(3, 1), sites, waitingHosts: 2 }, "");
  const [first, second] = summary.sites.items;
  assert.deepEqual([first.name, first.state.tone, first.lastContact.text, second.lastContact], [
    "shop77",
    "bad",
    "2 hours ago",
    null,
  ]);
  assert.deepEqual([summary.sites.items.length, summary.sites.total], [12, 2000]);
  assert.match(summary.lead, /Awaiting approval: 2 hosts/);
});

Deno.test("summary: a site with a lossy line comes before healthy ones, with its figures", () => {
  const site = { name: "a", isSpoke: true, nodeCount: 1, aliveCount: 1, lastSeenAt: null };
  const line = {
    condition: "lossy",
    lossRatio: 0.08,
    roundTripMs: 612.3,
    publicAddress: "192.0.2.7",
    path: "direct",
  };
  const [first] =
    summarize({ ...crowd(3, 1), sites: [site, { ...site, name: "b", line }] }, "").sites.items;
  assert.deepEqual([first.name, first.state.tone, first.line], [
    "b",
    "warn",
    "lossy, 8% loss, 612 ms, direct, from 192.0.2.7",
  ]);
});
