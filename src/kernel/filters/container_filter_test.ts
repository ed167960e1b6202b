import assert from "node:assert/strict";
import { Cidr, IpAddress } from "../../base/mod.ts";
import { containerShare } from "./container_filter.ts";

const PARTNERS = { acme: "203.0.113.0/28", zeta: "203.0.113.16/28" };
/** Both networks map a LAN with these addresses. */
const REAL = "192.168.1.0/24";

const networks = ["acme", "zeta", "blog"].map((id, at) => ({
  id,
  vni: 4096 + at,
  nameServer: { ip: `10.64.${at}.1`, prefixLength: 24 },
  ...(id in PARTNERS && { routed: [PARTNERS[id]], realPrefixes: [REAL] }),
}));
const desired = {
  networks,
  endpoints: networks.map(({ id }) => (
    { networkId: id, isContainer: true, target: { kind: "handover", path: null } }
  )),
  gateway: { overlayPrefixes: ["10.64.0.0/16"], vxlanPorts: [] },
};
const forwarded = [...Object.values(PARTNERS), REAL].map((one) => Cidr.parse(one));

const container = (ip: string, ...networkIds: string[]) => (
  { addresses: [IpAddress.parse(ip)], networkIds }
);
const VERIFIED = [
  container("172.18.0.2", "acme"),
  container("172.18.0.3", "zeta"),
  container("172.18.0.4", "blog"),
  container("172.18.0.5", "acme", "zeta"),
];

/** The prefixes to which the chain `forward` lets a container open a connection to the outside. */
function reached(
  source: string,
  { bridge = "docker_gwbridge", verified = VERIFIED } = {},
): string[] {
  const { sets, chains, rules } = containerShare(desired, forwarded, verified);
  const has = (name: string, address: IpAddress): boolean => {
    const { elements, isInterval } = sets.find((set) => set.name === name);
    const upTo = elements.filter(([one]) => one.compare(address) <= 0);
    return isInterval ? upTo.length % 2 === 1 : upTo.some(([one]) => one.compare(address) === 0);
  };
  const isRefused = (chain, destination: IpAddress): boolean => {
    const valueOf = ({ key, offset }) =>
      ({ IIFNAME: bridge, IIFKIND: "bridge", 12: IpAddress.parse(source), 16: destination })[
        key ?? offset
      ];
    const matches = ({ field, fields, is, isNot, in: set }): boolean => {
      if (fields) return has(set, valueOf(fields[0]));
      if (field.from === "ct") return true;
      if (is instanceof Cidr) return is.contains(valueOf(field));
      return isNot === undefined ? valueOf(field) === is : valueOf(field) !== isNot;
    };
    for (const rule of chain.filter((one) => one.slice(0, -1).every(matches))) {
      const verdict = rule.at(-1);
      if (verdict === "return") return false;
      const next = chains.find(({ name }) => name === verdict.jump);
      if (next === undefined || isRefused(next.rules, destination)) return true;
    }
    return false;
  };
  return forwarded.filter(({ address }) => !isRefused(rules.forward, address)).map(String);
}

Deno.test("a route blocks the containers of its network, and no verified container outside it", () => {
  assert.deepEqual(reached("172.18.0.2"), [PARTNERS.zeta]);
  assert.deepEqual(reached("172.18.0.3"), [PARTNERS.acme]);
  assert.deepEqual(reached("172.18.0.4"), [PARTNERS.acme, PARTNERS.zeta, REAL]);
  assert.deepEqual(reached("172.18.0.5"), []);
});

Deno.test("a route blocks every container that is not verified", () => {
  assert.deepEqual(reached("172.18.0.6"), []);
  assert.deepEqual(reached("172.18.0.4", { verified: [] }), []);
  assert.deepEqual(reached("172.18.0.4", { bridge: "docker0" }), []);
});

Deno.test("where nobody is exempt, a container's start does not change the rules", () => {
  assert.deepEqual(
    containerShare(desired, forwarded, [container("172.18.0.5", "acme", "zeta")]),
    containerShare(desired, forwarded, []),
  );
});
