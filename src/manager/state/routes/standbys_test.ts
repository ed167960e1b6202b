import assert from "node:assert/strict";
import { idOf, StateConversation } from "../testing/conversation.ts";
import { projected } from "../testing/projection.ts";
import { assertDone, assertRefused, routable } from "../testing/routes.ts";

const LAN = "192.168.7.0/24";
const standby = (router: string) => `route shop ${LAN} ${router} standby=yes`;

function shop(): StateConversation {
  const talk = new StateConversation();
  for (const line of ["init host1 level=10", "token token uses=9"]) talk.say(line);
  for (const name of ["host2 level=10", "host3 level=10", "old level=9"]) talk.say(`join ${name}`);
  assertDone(talk, "network shop", "endpoint shop/web@host1", `route shop ${LAN} @host2`);
  return talk;
}

Deno.test("hosts get all routers, and older ones the first that has an endpoint", () => {
  const talk = shop();
  assertDone(
    talk,
    standby("@host3"),
    standby("@host3"),
    "endpoint shop/gate@host3 isHost=yes",
    `route shop ${LAN} @host2 keep=yes`,
  );
  assert.deepEqual(projected(talk, "host1").networks[0].routes, [{
    prefix: LAN,
    endpointId: idOf("gate"),
    keepsSource: true,
    routers: [{ nodeId: idOf("host2"), endpointId: null }, {
      nodeId: idOf("host3"),
      endpointId: idOf("gate"),
    }],
  }]);
});

Deno.test("when a router or its node is removed, the next moves up", () => {
  for (const lines of [[`unroute shop ${LAN} node=host2`, "remove host2"], ["remove host2"]]) {
    const talk = shop();
    assertDone(talk, standby("@host3"), ...lines);
    assert.deepEqual(talk.state.routes(), [{
      networkId: idOf("shop"),
      prefix: LAN,
      nodeId: idOf("host3"),
      via: null,
    }]);
  }
});

Deno.test("a standby that cannot work is refused with the cause", () => {
  const talk = shop();
  assertRefused(talk, "route shop 172.20.0.0/16 @host3 standby=yes", /without --standby/);
  assertRefused(talk, standby("vpn@host3"), /is routed to a host/);
  assertRefused(talk, standby("@host3 keep=yes"), /must handle source addresses/);
  assertRefused(talk, standby("@old"), /Upgrade old/);
  assertRefused(talk, `unroute shop ${LAN} node=host2`, /only router/);
  assertRefused(talk, `unroute shop ${LAN} node=host3`, /no router on host3/);
  assertRefused(
    routable("network shop", `route shop ${LAN} @host2`),
    standby("@host3"),
    /A standby router is not valid at the level/,
  );
});
