import assert from "node:assert/strict";
import { projected } from "../testing/projection.ts";
import { assertDone, assertRefused, routable } from "../testing/routes.ts";

const LAN = "192.168.7.0/24";

/** Each way to claim a prefix. `name` is for a network that it may make, and `n` tells two claims apart. */
const CLAIMS: Readonly<Record<string, (prefix: string, n: number) => string>> = {
  subnet: (prefix, n) => `network n${n} subnet=${prefix}`,
  route: (prefix) => `route shop ${prefix} vpn@host2`,
  lan: (prefix) => `route blog ${prefix} @host3`,
  pods: (prefix, n) => `network n${n} pods=${prefix} services=10.${100 + n}.0.0/16`,
  services: (prefix, n) => `network n${n} pods=10.${200 + n}.0.0/16 services=${prefix}`,
  pool: (prefix) => `set addressPool=${prefix}`,
};

Deno.test("no two claims overlap, whichever comes first and whichever is wider", () => {
  const pair = ["172.20.0.0/16", "172.20.8.0/22"] as const;
  for (const [first, claimFirst] of Object.entries(CLAIMS)) {
    for (const [second, claimSecond] of Object.entries(CLAIMS)) {
      // Subnets come from the pool.
      if (
        [first, second].includes("pool") && [first, second].every((one) => /pool|subnet/.test(one))
      ) continue;
      for (const [one, other] of [pair, [pair[1], pair[0]]]) {
        const talk = routable("network shop", "network blog", claimFirst(one, 1));
        assertRefused(
          talk,
          claimSecond(other, 2),
          new RegExp(`^subnet-taken .*: ${other} overlaps .*${one}`),
        );
      }
    }
  }
});

Deno.test("pod networks may have the same service range, which is free when the last has gone", () => {
  const talk = routable(
    "network shop",
    "network a pods=10.244.0.0/16",
    "network b pods=10.245.0.0/16",
    "delete a",
  );
  assert.deepEqual(projected(talk, "host2").serviceRanges, ["10.96.0.0/12"]);
  assertRefused(
    talk,
    "route shop 10.96.0.1/32 @host2",
    /the service range 10\.96\.0\.0\/12 of the network b/,
  );
  assertDone(talk, "delete b", "route shop 10.96.0.1/32 @host2", "route shop 10.245.0.0/16 @host2");
  assertRefused(talk, "network c pods=10.8.0.0/16 services=10.8.1.0/24", /overlaps the pod range/);
  assertRefused(
    talk,
    "network c pods=10.8.0.0/16 services=10.9.0.0/24 subnet=10.8.1.0/24",
    /own subnet/,
  );
});

Deno.test("a prefix that no route can have is refused with the reason", () => {
  const talk = routable("network shop");
  for (
    const [prefix, why] of [
      ["0.0.0.0/0", /A default route/],
      ["128.0.0.0/1", /too large/],
      ["192.168.7.1/24", /the network is 192\.168\.7\.0\/24/],
      ["192.168.7.1", /is not address\/length/],
      ["fd00::/64", /only IPv4/],
      ["127.0.0.1/32", /loopback/],
      ["169.254.169.0/24", /link-local/],
      ["224.0.0.0/24", /multicast/],
      ["240.65.0.0/16", /reserved/],
    ] as const
  ) assertRefused(talk, `route shop ${prefix} @host2`, why);
});

Deno.test("no route or range has a host's address, whether the host was there, joins or moves", () => {
  for (const kind of ["route", "lan", "pods", "services"]) {
    const claim = CLAIMS[kind]?.(LAN, 1) ?? "";
    for (
      const address of ["vtep=192.168.7.4", "control=192.168.7.4:7443", "public=192.168.7.4:7443"]
    ) {
      const before = routable("network shop", "network blog", `join host4 level=6 ${address}`);
      assertRefused(
        before,
        claim,
        /^subnet-in-use-on-host .*address 192\.168\.7\.4 of the host host4/,
      );
      const talk = routable("network shop", "network blog", claim);
      assertRefused(
        talk,
        `join host4 level=6 ${address}`,
        /^address-taken .* of host4 is in the .*192\.168\.7\.0/,
      );
      const verb = address.startsWith("public") ? "place" : "describe";
      assertRefused(talk, `${verb} host2 level=6 ${address}`, /^address-taken .* of host2 is in/);
    }
  }
});

Deno.test("a host routes the LAN on which it stands, unless its address there is public", () => {
  const talk = routable("network shop", "describe host2 level=6 vtep=192.168.7.2");
  assertRefused(talk, `route shop ${LAN} vpn@host2`, /address 192\.168\.7\.2/);
  assertDone(talk, `route shop ${LAN} @host2`, "describe host2 level=6 vtep=192.168.7.22");
  assert.deepEqual(projected(talk, "host3").membersInSubnets, ["192.168.7.22"]);
  assertRefused(talk, "place host2 public=192.168.7.22:7443", /^address-taken/);
  assertRefused(
    talk,
    "route shop 192.0.2.0/24 @host1",
    /of the host host.: in a single-site cluster/,
  );
  assertDone(talk, "describe host3 level=6 vtep=100.1.1.3");
  assertRefused(talk, "route shop 100.1.1.0/24 @host3", /the public address 100\.1\.1\.3/);
});

Deno.test("with several sites, the hosts of the router's site may stand in its LAN, and none leaves that site", () => {
  const talk = routable(
    "network shop",
    "join host4 level=6 site=store vtep=192.168.7.4",
    "join host5 level=6 site=store vtep=192.168.7.5",
    `route shop ${LAN} @host4`,
    "join host6 level=6 site=store vtep=192.168.7.6",
  );
  assertRefused(talk, "join host7 level=6 site=home vtep=192.168.7.7", /^address-taken.*route rm/);
  assertRefused(
    talk,
    "describe host2 level=6 vtep=192.168.7.2",
    /^address-taken.*is there temporarily/,
  );
  assertRefused(talk, "place host5 site=home", /^address-taken \/site/);
  assertRefused(talk, "place host4 site=home", /^subnet-in-use-on-host \/site.* host5/);
  // One site is left. Its hosts still report.
  assertDone(talk, "role host4 to=manager", "remove host1", "remove host2", "remove host3");
  assertDone(talk, "describe host5 level=6 vtep=192.168.7.5 mtu=1400");
});
