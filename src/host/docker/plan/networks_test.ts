import assert from "node:assert/strict";
import type { DockerNetwork } from "../engine/engine.ts";
import { planNetworks } from "./networks.ts";

const SHOP = { id: "new", name: "shop", subnet: "10.64.0.0/24", internal: false, encrypted: true };

function byHand(network: string, Driver = "agent"): DockerNetwork {
  return { Id: network, Name: "shop", Driver, IPAM: { Options: { network } } };
}

const mirrorOf = (id: string) => ({ ...byHand(id), Labels: { "agent.network": id } });

const CASES: readonly (readonly [string, string[], DockerNetwork[], RegExp])[] = [
  ["a missing network is made", [], [], /^create new$/],
  ["a network that is right stays", [], [mirrorOf("new")], /^keep shop$/],
  [
    "an earlier network of the same name is replaced",
    [],
    [mirrorOf("old")],
    /^delete old; create new$/,
  ],
  ["a right network that a person has made is used", [], [byHand("shop")], /^keep shop$/],
  [
    "a bridge of the same name is reported, and stays",
    [],
    [byHand("shop", "bridge")],
    /^Docker's network shop conflicts with the cluster network of the same name/,
  ],
  [
    "a network that leads elsewhere is reported, and stays",
    [],
    [byHand("mail")],
    /^Docker's network shop conflicts with the cluster network of the same name/,
  ],
  [
    "only chosen networks stay",
    ["mail"],
    [mirrorOf("new")],
    /^delete new; There is no network mail/,
  ],
];

for (const [name, chosen, found, expected] of CASES) {
  Deno.test(`Docker's networks: ${name}`, () => {
    const { deletions, creations, networks, problems } = planNetworks(
      chosen,
      [SHOP],
      found,
      () => false,
    );
    const lines = [
      ...deletions.map(({ Id }) => `delete ${Id}`),
      ...creations.map(({ id }) => `create ${id}`),
      ...networks.map((name) => `keep ${name}`),
      ...problems,
    ];
    assert.match(lines.join("; "), expected);
  });
}

Deno.test("Docker's networks: each Compose network with another network's subnet is reported", () => {
  const found = ["shop", "old", "new"].map((Name) => ({
    Id: Name,
    Name,
    Driver: "agent",
    Labels: { "com.docker.compose.network": "default" },
    IPAM: { Config: [{ Subnet: SHOP.subnet }] },
  }));
  const { problems } = planNetworks([], [{ ...SHOP, compose: true }], found, (id) => id === "new");
  assert.equal(problems.length, 2);
  assert.match(problems[0], /network old has .* its containers join shop\./);
  assert.match(problems[1], /network new has .* its containers cannot start\./);
});
