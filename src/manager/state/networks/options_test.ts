import assert from "node:assert/strict";
import { idOf, StateConversation } from "../testing/conversation.ts";
import { NOTHING_INSTALLED } from "../mod.ts";
import { projectWhole } from "../testing/projection.ts";
import { assertDone, assertRefused } from "../testing/routes.ts";

function cluster(...lines: readonly string[]): StateConversation {
  const talk = new StateConversation();
  for (const line of ["init host1 level=8", "token token uses=100", "join host2 level=8"]) {
    talk.say(line);
  }
  assertDone(talk, ...lines);
  return talk;
}

function projected(talk: StateConversation, host: string) {
  const projection = projectWhole(talk.state, idOf(host), NOTHING_INSTALLED);
  assert.ok(projection !== null);
  return projection;
}

Deno.test("networks get the lowest free /64 of the cluster's /48, which every host closes", () => {
  const talk = cluster("network plain");
  assert.equal(projected(talk, "host2").subnets6, undefined);
  assertDone(talk, "network a ipv6=yes", "network b ipv6=yes", "delete a", "change plain ipv6=yes");
  assertDone(talk, "network c subnet6=2001:DB8:0:7:0::/64", "change plain ipv6=yes");
  const prefixOf = (name: string) => talk.state.networks.get(idOf(name))?.subnet6 ?? "";
  assert.match(prefixOf("plain"), /^fd[0-9a-f]{2}:[0-9a-f]+:[0-9a-f]+:1::\/64$/);
  assert.equal(prefixOf("b"), prefixOf("plain").replace(":1::", ":2::"));
  assert.deepEqual(projected(talk, "host2").subnets6, [
    "2001:db8:0:7::/64",
    prefixOf("plain").replace(":1::/64", "::/48"),
  ]);
  assertDone(talk, "delete plain", "delete b", "delete c");
  assert.equal(projected(talk, "host2").subnets6, undefined);
});

Deno.test("an IPv6 prefix is a /64 for workloads that nothing else has, and it stays", () => {
  const talk = cluster(
    "network a subnet6=fd00:1::/64",
    "place host2 public=[2001:db8:5::1]:7443",
  );
  for (
    const [prefix, why] of [
      ["fd00:1::/64", /subnet-taken.*network a/],
      ["fd00:2::/48", /not a \/64/],
      ["fd00:2::", /as fd12:3456:789a:1::\/64/],
      ["fd00:2::/80", /not a \/64/],
      ["fd00:2::1/64", /host bits/],
      ["10.0.0.0/24", /must be an IPv6 prefix/],
      ...["fe80::", "ff02::", "::", "64:ff9b::", "fc00::"].map((one) =>
        [`${one}/64`, /neither unique local/] as const
      ),
      ["2002:1::/64", /6to4/],
      ["2001::/64", /Teredo/],
      ["2001:db8:5::/64", /subnet-in-use-on-host.*host2/],
    ] as const
  ) assertRefused(talk, `network b subnet6=${prefix}`, why);
  assertRefused(talk, "place host2 public=[fd00:1::9]:7443", /address-taken.*fd00:1::\/64/);
  assertRefused(talk, "change a subnet6=fd00:2::/64", /cannot be changed/);
  assertRefused(talk, "change a ipv6=no", /cannot be disabled on a/);
});

Deno.test("a network with IPv6 never has an MTU below 1280, whatever comes second", () => {
  const talk = cluster(
    "join narrow level=8 mtu=1300",
    "network a ipv6=yes",
    "network b mtu=1279",
    "network c",
    "endpoint a/a1@host1 a/a2@host2 c/c1@narrow",
  );
  assertRefused(talk, "network d ipv6=yes mtu=1279", /at least 1280.* would be 1279/);
  assertRefused(talk, "change a mtu=1279", /would be 1279/);
  assertRefused(talk, "change b ipv6=yes", /would be 1279/);
  assertRefused(talk, "change c ipv6=yes", /narrow must then have an MTU of 1330, and it has 1300/);
  assertRefused(
    talk,
    "endpoint a/a3@narrow",
    /narrow must then have an MTU of 1330, and it has 1300/,
  );
  for (const line of ["place host2 site=home", "place host2 site=default"]) {
    assertDone(talk, line, "describe host2 level=8 mtu=1300");
    assert.equal(projected(talk, "host1").networks[0]?.mtuBytes, 1280);
  }
});

Deno.test("IPv6, multicast and a default action reach only hosts that know them, and no pod network", () => {
  for (const option of ["ipv6=yes", "multicast=50", "default=deny"]) {
    const talk = cluster(
      "join old level=7",
      "network a",
      "network b",
      "endpoint a/a1@old b/b1@host2",
      `change b ${option}`,
    );
    assertRefused(talk, `change a ${option}`, /upgrade-needed.*Upgrade old/);
    assertRefused(talk, "endpoint b/b2@old", /upgrade-needed.*Upgrade old/);
    assertRefused(
      talk,
      `network p pods=10.244.0.0/16 ${option}`,
      /not supported on the pod network/,
    );
    assertDone(talk, "describe host2 level=7");
    assert.deepEqual(projected(talk, "host2").networks, []);
  }
});

Deno.test("multicast and a default action are projected, and can be taken back", () => {
  const talk = cluster("network a multicast=50 default=count", "endpoint a/a1@host2");
  const seen = () => {
    const { multicast, rules } = projected(talk, "host2").networks[0] ?? {};
    return [multicast?.packetsPerSecond, rules?.defaultAction];
  };
  assert.deepEqual(seen(), [50, "count"]);
  assertDone(talk, "change a multicast=60");
  assert.deepEqual(seen(), [60, "count"]);
  assertDone(talk, "change a multicast=none default=allow", "describe host2 level=7");
  assert.deepEqual(seen(), [undefined, undefined]);
  assert.equal(projected(talk, "host2").networks.length, 1);
});

Deno.test("automatic addresses come from the range, and from below it once that is gone", () => {
  const talk = new StateConversation();
  assertDone(
    talk,
    "init host1 level=11",
    "network mail_back subnet=10.1.0.0/24 range=10.1.0.254/31",
  );
  assert.match(talk.say("endpoint mail_back/a@host1"), /10\.1\.0\.254/);
  assertRefused(talk, "endpoint mail_back/b@host1", /10.1.0.254\/31 are taken.*widen/);
  assertDone(talk, "endpoint mail_back/c@host1 ip=10.1.0.3", "change mail_back range=none");
  assert.match(talk.say("endpoint mail_back/d@host1"), /10\.1\.0\.2\b/);
  for (const range of ["10.2.0.0/25", "10.1.0.0/16"]) {
    assertRefused(talk, `change mail_back range=${range}`, /not within the subnet/);
  }
  assertRefused(talk, "change mail_back range=10.1.0.0/31", /only reserved/);
  assertRefused(cluster(), "network mail_back", /underscore/);
});

Deno.test("a new border holds on Docker's bridges, and one from before the upgrade does not", () => {
  const talk = new StateConversation();
  assertDone(
    talk,
    "init host1 level=10",
    "network old egress=count",
    "network open",
    "describe host1 level=11",
    "raise 11",
  );
  assertDone(talk, "change old egress=deny", "change open egress=count", "network new egress=deny");
  const guards = (name) => talk.state.networks.get(idOf(name)).guardsBridges;
  assert.deepEqual(["old", "open", "new"].map(guards), [undefined, true, true]);
});
