import assert from "node:assert/strict";
import { encodeNews, PieceReader } from "../../../base/mod.ts";
import { idOf, StateConversation } from "../testing/conversation.ts";
import { NOTHING_INSTALLED, project, propose } from "../mod.ts";
import { projected } from "../testing/projection.ts";
import { assertDone, assertRefused } from "../testing/routes.ts";

const REAL = "192.168.1.0/24";
const [SEVEN, EIGHT] = ["10.200.7.0/24", "10.200.8.0/24"];

/** Both boxes have the same address, each in a site of its own. */
function shops(...lines: readonly string[]): StateConversation {
  const talk = new StateConversation();
  for (const line of ["init cloud level=11", "token token uses=9"]) talk.say(line);
  assertDone(
    talk,
    "join box7 level=11 site=seven vtep=192.168.1.2",
    "join box8 level=11 site=eight vtep=192.168.1.2",
    "join spare level=11 site=seven vtep=192.168.1.3",
    "join old level=10 vtep=192.0.2.99",
    "network shop",
    "endpoint shop/web@cloud",
    ...lines,
  );
  return talk;
}

const realOn = (talk: StateConversation, host: string) =>
  projected(talk, host).realPrefixes?.map(({ prefix }) => prefix);

Deno.test("equal LANs get a route each, and only their sites close the real prefix", () => {
  const talk = shops(`route shop ${SEVEN} @box7 to=${REAL}`);
  assert.deepEqual(["cloud", "box7", "spare", "box8"].map((one) => realOn(talk, one)), [
    undefined,
    [REAL],
    [REAL],
    undefined,
  ]);
  assertDone(
    talk,
    `route shop ${EIGHT} @box8 to=${REAL}`,
    `route shop ${EIGHT} @box8 to=${REAL} keep=yes`,
  );
  const { networks: [{ routes }], subnets, lans } = projected(talk, "cloud");
  assert.deepEqual(routes, [
    { prefix: SEVEN, endpointId: null, to: REAL },
    { prefix: EIGHT, endpointId: null, keepsSource: true, to: REAL },
  ]);
  assert.deepEqual([subnets, lans], [["10.64.0.0/24", SEVEN, EIGHT], undefined]);
  assertDone(talk, "join box9 level=11 site=nine vtep=192.168.1.2", `unroute shop ${SEVEN}`);
  assert.equal(realOn(talk, "spare"), undefined);
});

Deno.test("the real prefix follows its routers from site to site", () => {
  const talk = shops(`route shop ${SEVEN} @spare to=${REAL}`, "place spare site=eight");
  assert.deepEqual([realOn(talk, "box7"), realOn(talk, "box8")], [undefined, [REAL]]);
  assertDone(talk, `route shop ${SEVEN} @box7 standby=yes`, "remove spare");
  assert.deepEqual([realOn(talk, "box7"), realOn(talk, "box8")], [[REAL], undefined]);
});

Deno.test("a bad or clashing real prefix is refused with the cause", () => {
  const talk = shops(`route shop ${SEVEN} @box7 to=${REAL}`, "route shop 172.20.0.0/16 vpn@cloud");
  for (
    const [words, why] of [
      [`${EIGHT} vpn@box8 to=${REAL}`, /^invalid-value \/to: Only a host's interface can map/],
      [`${EIGHT} @box8 to=192.168.0.0/23`, /^invalid-value \/to: .* must be a \/24/],
      [`${EIGHT} @box8 to=${EIGHT}`, /^invalid-value \/to: .* mapped to itself/],
      [`${EIGHT} @box8 to=127.0.0.0/24`, /loopback/],
      [`${EIGHT} @box8 to=169.254.169.0/24`, /link-local/],
      [`${EIGHT} @box8 to=fd00::/120`, /only IPv4/],
      [`${EIGHT} @box8 to=10.64.0.0/24`, /^subnet-taken \/to: .* of the network shop/],
      [`${EIGHT} @box8 to=10.65.0.0/24`, /^subnet-taken \/to: .* the pool/],
      [`${EIGHT} @box8 to=172.20.1.0/24`, /^subnet-taken \/to: .* the route 172\.20\.0\.0\/16/],
      [`${EIGHT} @box8 to=${SEVEN}`, /^subnet-taken \/to: .* the route 10\.200\.7\.0\/24/],
      [
        "10.200.8.20/32 @box7 to=192.168.1.20/32",
        /^subnet-taken \/to: box7 already maps 10\.200\.7\.0\/24/,
      ],
      [`${SEVEN} @box7`, /already routed with --to 192\.168\.1\.0\/24/],
      [`${SEVEN} @box7 to=192.168.2.0/24`, /already routed with --to 192\.168\.1\.0\/24/],
      [
        `${SEVEN} @spare standby=yes to=192.168.2.0/24`,
        /already routed with --to 192\.168\.1\.0\/24/,
      ],
    ] as const
  ) assertRefused(talk, `route shop ${words}`, why);
  assertDone(talk, `route shop ${EIGHT} @spare to=${REAL}`);
  assertRefused(
    talk,
    `route shop ${SEVEN} @spare standby=yes`,
    /spare already maps 10\.200\.8\.0\/24/,
  );
});

Deno.test("no host has an address in a mapped prefix, not even its router", () => {
  const talk = shops();
  assertRefused(
    talk,
    `route shop ${REAL} @box7 to=192.168.2.0/24`,
    /contains the address 192\.168\.1\.2 of the host box7/,
  );
  assertDone(talk, `route shop ${SEVEN} @box7 to=${REAL}`);
  assertRefused(talk, "join late level=11 site=seven vtep=10.200.7.9", /^address-taken/);
});

Deno.test("nothing takes a real prefix later, until its last route is gone", () => {
  const lan = "192.168.5.0/24";
  const talk = shops(
    `route shop ${SEVEN} @box7 to=${lan}`,
    `route shop ${EIGHT} @box8 to=${lan}`,
    `unroute shop ${SEVEN}`,
  );
  for (
    const line of [
      "route shop 192.168.5.30/32 @box7",
      `network bank subnet=${lan}`,
      "network pods pods=192.168.4.0/22",
      "set addressPool=192.168.4.0/22",
    ]
  ) {
    assertRefused(
      talk,
      line,
      /^subnet-taken.* to which the route 10\.200\.8\.0\/24 of the network shop is mapped/,
    );
  }
  assertDone(talk, `unroute shop ${EIGHT}`, `network bank subnet=${lan}`);
});

Deno.test("an older host gets no network with a mapped route, and the refusal names it", () => {
  const upgrade = /^upgrade-needed.*A mapped route of shop needs format level 11 .*Upgrade old/;
  const talk = shops("endpoint shop/db@old");
  assertRefused(talk, `route shop ${SEVEN} @box7 to=${REAL}`, upgrade);
  assertDone(talk, "drop db");
  assertRefused(talk, `route shop ${SEVEN} @old to=${REAL}`, upgrade);
  assertDone(talk, "endpoint shop/gate@box7 isHost=yes", `route shop ${SEVEN} @box7 to=${REAL}`);
  assertRefused(talk, `route shop ${SEVEN} @old standby=yes`, upgrade);
  assertRefused(talk, "endpoint shop/db@old", upgrade);

  const sent = project(talk.state, idOf("box7"), NOTHING_INSTALLED);
  assert.ok(sent !== null);
  const [content] = new PieceReader().read(encodeNews(sent, null), sent.digest) ?? [];
  const { routedNetworks, levelledNetworks } = Object(content);
  assert.deepEqual(
    [routedNetworks, levelledNetworks[0].level],
    [undefined, 11],
    "for a router that has just gone back",
  );
  assertDone(talk, "describe box7 level=10 vtep=192.168.1.2");
  assert.deepEqual(projected(talk, "box7").networks, []);
});

Deno.test("a mapped route is not written while a manager is older", () => {
  const talk = new StateConversation();
  for (const line of ["init cloud level=10", "network shop"]) talk.say(line);
  const command = talk.command("route", ["shop", SEVEN, "@cloud", `to=${REAL}`]);
  const proposal = propose(talk.state, command, {
    requestId: "r",
    principal: "p",
    bodyHash: "h",
    from: null,
    at: 1,
  });
  assert.ok("rejection" in proposal);
  assert.match(proposal.rejection.message, /A mapped route needs format level 11.* Upgrade cloud$/);
});
