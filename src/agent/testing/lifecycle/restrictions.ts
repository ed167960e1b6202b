/** The rows of the lifecycle test: the restrictions that the cluster stores, and the command kinds that store none. */
import { type Id, isSameJson, walk } from "../../../base/mod.ts";
import { principalOf } from "../../../manager/access/standing.ts";
import { refusalOfToken } from "../../../manager/state/mod.ts";
import type { CommandKind } from "../../../model/mod.ts";
import { isBefore, SWITCHOVER_STEPS } from "../../../protocol/mod.ts";
import { SIGNER } from "./host.ts";
import { OFFICE, someHash, someKey, someKeys, type World } from "./world.ts";

export interface LifecycleRow {
  /** The commands that impose it. The test checks that `impose` has written each of them. */
  readonly kinds: readonly CommandKind[];
  /** The words with which a restore or a recovery warns that it may be undone. Absent: it must survive lost writes, too. */
  readonly warning?: RegExp;
  /** Creates what will be restricted. All rows share a cluster, so use names of your own. */
  prepare(world: World): Promise<{
    impose(): Promise<unknown>;
    /** False before `impose`. Ask `world.host` for whatever a host enforces, and `world.state` for the rest. */
    holds(): boolean;
  }>;
}

/** The lifetime of whatever is to expire. */
const SHORT_MS = 9_000;

/** A restriction of a new network, which the host's view of that network shows. */
function ofNetwork(
  name: string,
  change: object,
  holds: (network) => boolean,
): LifecycleRow["prepare"] {
  return async (world) => {
    const { id } = await world.addNetwork(name);
    return {
      impose: () => world.write("network.update", { id, ...change }),
      holds: () => holds(world.host.network(name)),
    };
  };
}

/** A node with a workload beside the host's. It is gone if the leader refuses its key, and the host its packets. */
async function addPeer(world: World, name: string, token: object = {}) {
  const id = await world.join(name, token);
  await world.addEndpoint(await world.addNetwork(name), id, "peer");
  const [{ spkiHash }] = world.state.nodes.get(id).certificates;
  const isGone = () =>
    !isKnown(world, { id, role: "worker", spkiHash }) &&
    !walk(world.host.network(name).endpoints).some(({ nodeId }) => nodeId === id);
  return { id, isGone };
}

function isKnown({ state }: World, identity: { id: Id; role: string; spkiHash: string }): boolean {
  return principalOf(state, { identity }).kind !== "anonymous";
}

function isRefused({ state, cluster }: World, { secretHash }): boolean {
  const token = state.tokenBySecret(secretHash);
  const now = cluster.plane.leader().now();
  return token === undefined || refusalOfToken(token, now, state.rootHistory) !== null;
}

function newOperator(world: World) {
  return { id: world.newId(), role: "operator", spkiHash: someHash() };
}

async function addOperator(world: World, name: string, lifetimeMs: number) {
  const identity = newOperator(world);
  const { id, role, spkiHash } = identity;
  await world.write("operator.create", { id, name, role, secretHash: someHash(), lifetimeMs });
  await world.write("operator.login", { id, spkiHash });
  return identity;
}

export const RESTRICTIONS: Readonly<Record<string, LifecycleRow>> = {
  "encryption of a running network": {
    kinds: ["network.update", "network.step"],
    async prepare(world) {
      const { id } = await world.addNetwork("bank");
      return {
        async impose() {
          await world.write("network.update", { id, secret: someHash() });
          for (const confirmed of SWITCHOVER_STEPS.slice(0, -1)) {
            await world.write("network.step", { id, confirmed, back: [] });
          }
        },
        holds() {
          const { encryption, switchover, isReverted } = world.host.network("bank");
          return isReverted === true ||
            (encryption !== null && !isBefore(switchover?.step, "send"));
        },
      };
    },
  },
  "default deny": {
    kinds: ["network.update"],
    warning: /rule changes/,
    prepare: ofNetwork(
      "denied",
      { defaultAction: "deny" },
      ({ rules }) => rules?.defaultAction === "deny",
    ),
  },
  "denied egress": {
    kinds: ["network.update"],
    warning: /rule changes/,
    prepare: ofNetwork("inland", { egress: "deny" }, ({ egress }) => egress === "deny"),
  },
  "connection limits": {
    kinds: ["network.update"],
    warning: /connection limits/,
    prepare: ofNetwork(
      "leaky",
      { maxConnections: 5000, maxConnectionRate: 200 },
      (network) => network.maxConnections === 5000 && network.maxConnectionRate === 200,
    ),
  },
  "a connection log": {
    kinds: ["network.update"],
    warning: /connection logs/,
    prepare: ofNetwork("audited", { logConnections: true }, (one) => one.logConnections === true),
  },
  "the readers of shared labels": {
    kinds: ["network.update"],
    warning: /label readers/,
    async prepare(world) {
      const { id } = await world.addNetwork("proxied", { shareLabels: ["traefik"] });
      return {
        impose: () => world.write("network.update", { id, labelReaders: ["role=edge"] }),
        holds: () => !world.host.projection.listings?.some(({ networkId }) => networkId === id),
      };
    },
  },
  "a label prefix that is no longer shared": {
    kinds: ["network.update"],
    warning: /shared labels/,
    async prepare(world) {
      const { id } = await world.addNetwork("narrowed", { shareLabels: ["traefik", "vault"] });
      return {
        impose: () => world.write("network.update", { id, shareLabels: ["traefik"] }),
        holds: () => !world.host.network("narrowed").shareLabels.includes("vault"),
      };
    },
  },
  "a removed rule": {
    kinds: ["rules.change"],
    warning: /rule changes/,
    async prepare(world) {
      const { id: networkId } = await world.addNetwork("ruled", { defaultAction: "deny" });
      const add = [{ from: { kind: "any" }, to: { kind: "any" }, protocol: "any", ports: [] }];
      await world.write("rules.change", { networkId, add, remove: [] });
      const remove = world.state.rules(networkId).map(({ id }) => id);
      return {
        impose: () => world.write("rules.change", { networkId, add: [], remove }),
        holds: () => world.host.network("ruled").rules.rules.length === 0,
      };
    },
  },
  "a ban": {
    kinds: ["network.update"],
    warning: /bans/,
    async prepare(world) {
      // The first ban also creates the border, which would hide a fault in storing the list.
      const { id } = await world.addNetwork("shop");
      await world.write("network.update", { id, banned: ["198.51.100.0/24"] });
      const banned = ["198.51.100.0/24", "203.0.113.0/24"];
      return {
        impose: () => world.write("network.update", { id, banned }),
        holds: () => world.host.network("shop").banned.includes(banned[1]),
      };
    },
  },
  "a network's allowed hosts": {
    kinds: ["network.update"],
    warning: /allowed hosts/,
    async prepare(world) {
      const { id } = await world.addNetwork("private");
      const allowedNodes = { ids: [world.host.id], labels: {} };
      return {
        impose: () => world.write("network.update", { id, allowedNodes }),
        holds: () => world.state.networks.get(id).allowedNodes !== "any",
      };
    },
  },
  "an exclusive set": {
    kinds: ["network.put"],
    warning: /exclusive sets/,
    async prepare(world) {
      const put = { name: "owned", newId: world.newId(), set: "owner" };
      await world.write("network.put", put);
      return {
        impose: () => world.write("network.put", { ...put, exclusive: true }),
        holds: () => world.state.networkByName("owned").exclusive === true,
      };
    },
  },
  "a removed network": {
    kinds: ["network.delete"],
    warning: /removed networks/,
    async prepare(world) {
      const { id } = await world.cluster.network("former");
      return {
        impose: () => world.write("network.delete", { id }),
        holds: () => !world.state.networks.has(id),
      };
    },
  },
  "a removed route": {
    kinds: ["route.delete"],
    warning: /removed .*routes/,
    async prepare(world) {
      const network = await world.addNetwork("routed");
      const nodeId = await world.join("router");
      const route = { networkId: network.id, prefix: "192.168.7.0/24" };
      await world.addEndpoint(network, nodeId, "vpn");
      await world.write("route.add", { ...route, nodeId, via: "vpn" });
      return {
        impose: () => world.write("route.delete", route),
        holds: () => !world.host.network("routed").routes?.length,
      };
    },
  },
  "a route's fixed source": {
    kinds: ["route.add"],
    warning: /fixed sources/,
    async prepare(world) {
      const { id: networkId } = await world.addNetwork("partnered");
      const [nodeId, source] = [await world.join("exit"), "198.51.100.7"];
      const route = { networkId, prefix: "192.168.8.0/24", nodeId, via: null };
      await world.write("route.add", route);
      return {
        impose: () => world.write("route.add", { ...route, source }),
        holds: () => world.host.network("partnered").routes[0].source === source,
      };
    },
  },
  "a removed service": {
    kinds: ["service.delete"],
    warning: /removed .*services/,
    async prepare(world) {
      const service = { networkId: (await world.addNetwork("served")).id, name: "own" };
      await world.write("service.set", { ...service, ports: [{ protocol: "tcp", port: 80 }] });
      return {
        impose: () => world.write("service.delete", service),
        holds: () => !world.host.network("served").services?.length,
      };
    },
  },
  "a removed DNS record": {
    kinds: ["record.delete"],
    warning: /removed .*DNS records/,
    async prepare(world) {
      const record = { networkId: (await world.addNetwork("named")).id, name: "pay.example" };
      await world.write("record.set", { ...record, to: ["192.0.2.80"] });
      return {
        impose: () => world.write("record.delete", record),
        holds: () => !world.host.network("named").records?.length,
      };
    },
  },
  "a setting that hides the traffic class": {
    kinds: ["cluster.update"],
    warning: /settings/,
    prepare: (world) => ({
      impose: () => world.write("cluster.update", { settings: { copyDscp: "off" } }),
      holds: () => !world.host.projection.copiesDscp,
    }),
  },
  "a metadata address that was closed again": {
    kinds: ["cluster.update"],
    warning: /settings/,
    async prepare(world) {
      const open = (openMetadata) => world.write("cluster.update", { settings: { openMetadata } });
      await open(["100.100.100.200"]);
      return { impose: () => open([]), holds: () => !world.host.projection.openMetadata?.length };
    },
  },
  "a hub that became a spoke": {
    kinds: ["site.update"],
    warning: /spokes/,
    async prepare(world) {
      await world.write("site.create", { site: "branch", isSpoke: false });
      return {
        impose: () => world.write("site.update", { site: "branch", isSpoke: true }),
        holds: () => world.state.sites.get("branch").isSpoke === true,
      };
    },
  },
  "autolock": {
    kinds: ["autolock.set"],
    warning: /autolock/,
    prepare: (world) => ({
      impose: () => world.write("autolock.set", { lockKey: someHash() }),
      holds: () => world.state.autolock.lockKey !== null,
    }),
  },

  "a removed node": {
    kinds: ["node.remove"],
    warning: /host removals/,
    async prepare(world) {
      const { id, isGone } = await addPeer(world, "stolen");
      return { impose: () => world.write("node.remove", { id }), holds: isGone };
    },
  },
  "an evicted ephemeral node": {
    kinds: ["node.remove"],
    warning: /host removals/,
    async prepare(world) {
      const { id, isGone } = await addPeer(world, "scaled", { removeAfterMs: 3_600_000 });
      return { impose: () => world.write("node.remove", { id, isEviction: true }), holds: isGone };
    },
  },
  "an excluded host": {
    kinds: ["node.exclude"],
    warning: /host removals/,
    async prepare(world) {
      const { id } = await addPeer(world, "retired", { removeAfterMs: 3_600_000 });
      await world.write("node.remove", { id, isEviction: true });
      return {
        impose: () => world.write("node.exclude", { ids: [id], name: "retired" }),
        holds: () => world.state.membershipOf(id, null) === "removed",
      };
    },
  },
  "a replaced node": {
    kinds: ["node.join"],
    warning: /host removals/,
    async prepare(world) {
      const { id, isGone } = await addPeer(world, "broken");
      return { impose: () => world.join("successor", { replacesNode: id }), holds: isGone };
    },
  },
  "a node's retired key": {
    kinds: ["node.certify", "node.retire-key"],
    warning: /replaced keys of hosts/,
    async prepare(world) {
      const id = await world.join("rekeyed");
      const [{ spkiHash }] = world.state.nodes.get(id).certificates;
      const certificate = world.certificate();
      return {
        async impose() {
          await world.write("node.certify", { id, certificate });
          await world.write("node.retire-key", { id, serial: certificate.serial });
        },
        holds: () => !isKnown(world, { id, role: "worker", spkiHash }),
      };
    },
  },
  "a label that was taken from a node": {
    kinds: ["node.update"],
    warning: /labels/,
    async prepare(world) {
      const id = await world.join("labelled");
      await world.write("node.update", { id, labels: { zone: "pci" } });
      return {
        impose: () => world.write("node.update", { id, labels: {} }),
        holds: () => world.state.nodes.get(id).labels.zone === undefined,
      };
    },
  },

  "a revoked token": {
    kinds: ["token.delete"],
    async prepare(world) {
      const token = await world.addToken();
      return {
        impose: () => world.write("token.delete", { id: token.id }),
        holds: () => isRefused(world, token),
      };
    },
  },
  "a revoked token that requires approval": {
    kinds: ["token.delete"],
    warning: /revoked tokens that require approval/,
    async prepare(world) {
      const token = await world.addToken({ isSpoke: true, needsApproval: true });
      return {
        impose: () => world.write("token.delete", { id: token.id }),
        holds: () => isRefused(world, token),
      };
    },
  },
  "an expired token": {
    kinds: [],
    async prepare(world) {
      const token = await world.addToken({ lifetimeMs: SHORT_MS });
      return { impose: () => world.pass(SHORT_MS), holds: () => isRefused(world, token) };
    },
  },
  "a removed operator": {
    kinds: ["operator.delete"],
    async prepare(world) {
      const ann = await addOperator(world, "ann", 3_600_000);
      return {
        impose: () => world.write("operator.delete", { id: ann.id }),
        holds: () => !isKnown(world, ann),
      };
    },
  },
  "an operator's limits": {
    kinds: ["operator.create", "operator.login", "operator.extend", "operator.update"],
    prepare(world) {
      const identity = newOperator(world);
      const { id, role, spkiHash } = identity;
      const quotas = { maxNetworks: 1, maxRules: 2, maxEndpoints: 3 };
      const limits = { networks: ["pr-*"], nodeLabels: { pool: "ci" }, ...quotas };
      const body = { id, name: "ci", role, secretHash: someHash(), lifetimeMs: 3_600_000 };
      let isAdded = false;
      return {
        async impose() {
          await world.write("operator.create", {
            ...body,
            limits: { ...limits, networks: ["p*"] },
          });
          await world.write("operator.update", { id, limits: { networks: limits.networks } });
          await world.write("operator.login", { id, spkiHash });
          await world.write("operator.extend", { id, lifetimeMs: 7_200_000 });
          isAdded = true;
        },
        // A restore removes the operator, which gives it no access either.
        holds: () =>
          isAdded && (!isKnown(world, identity) ||
            (principalOf(world.state, { identity }).isLimited === true &&
              isSameJson(world.state.operators.get(id).limits, limits))),
      };
    },
  },
  "an expired operator": {
    kinds: [],
    async prepare(world) {
      const bob = await addOperator(world, "bob", SHORT_MS);
      return { impose: () => world.pass(SHORT_MS), holds: () => !isKnown(world, bob) };
    },
  },

  "an expired device": {
    kinds: [],
    async prepare(world) {
      const device = await world.addDevice("contractor", { lifetimeMs: SHORT_MS });
      return { impose: () => world.pass(SHORT_MS), holds: () => !world.admits(device) };
    },
  },
  "a blocked device": {
    kinds: ["device.end"],
    async prepare(world) {
      const device = await world.addDevice("phone");
      return {
        impose: () => world.host.block(OFFICE, "phone"),
        holds: () => !world.admits(device),
      };
    },
  },
  "a removed device": {
    kinds: ["device.remove"],
    async prepare(world) {
      const { networkId, name, ...device } = await world.addDevice("laptop");
      return {
        impose: () => world.write("device.remove", { networkId, name }),
        holds: () => !world.admits(device),
      };
    },
  },
  "a device's replaced key": {
    kinds: ["device.renew"],
    async prepare(world) {
      const { networkId, name, ...device } = await world.addDevice("tablet");
      const renewal = { networkId, name, operatorId: null, publicKey: someKey() };
      return {
        impose: () => world.write("device.renew", renewal),
        holds: () => !world.admits(device),
      };
    },
  },
  "a device host's replaced key": {
    kinds: ["devices.enable"],
    warning: /replaced keys of hosts and device tunnels/,
    async prepare(world) {
      const [network, old] = [await world.addNetwork("depot"), someKeys()];
      await world.enableDevices(network, old);
      const body = { networkId: network.id, keys: someKeys(), newKey: true };
      return {
        impose: () => world.write("devices.enable", body),
        holds: () =>
          world.host.projection.tunnels.every(({ privateKey }) => privateKey !== old.privateKey),
      };
    },
  },
  "disabled devices": {
    kinds: ["devices.disable"],
    async prepare(world) {
      const network = await world.addNetwork("closed");
      await world.enableDevices(network);
      const device = await world.addDevice("guest", { network: "closed" });
      return {
        impose: () => world.write("devices.disable", { networkId: network.id, force: true }),
        holds: () => !world.admits(device),
      };
    },
  },

  "a withdrawn release": {
    kinds: ["release.withdraw"],
    warning: /withdrawals/,
    prepare(world) {
      const [number, version] = [1, "9.0.1"];
      const signed = {
        text: `agent-release-withdrawal ${number}\n${version}\n`,
        signature: "signature",
      };
      return {
        impose: () =>
          world.write("release.withdraw", { ...signed, signer: SIGNER, number, version }),
        // Hosts that join later, or were away, learn it only from the cluster.
        holds: () =>
          world.host.withdrawn.includes(version) && world.state.rollouts.withdrawals.length > 0,
      };
    },
  },
  "a replaced release key": {
    kinds: ["release-keys.add"],
    warning: /release keys/,
    prepare(world) {
      const statement = { text: "text", signature: "signature", signer: SIGNER, number: 1 };
      return {
        impose: () => world.write("release-keys.add", statement),
        holds: () => world.state.rollouts.statements.length > 0,
      };
    },
  },
};

/** The command kinds without a row, by the reason why they need none. */
export const EXEMPTIONS: Readonly<Record<string, readonly CommandKind[]>> = {
  "It only creates or grants something, so its loss gives nobody access": [
    "cluster.create",
    "token.create",
    "token.extend",
    "network.create",
    "site.create",
    "service.set",
    "record.set",
    "device.add",
    "endpoints.create",
  ],
  "It records what hosts report, and they report it again": [
    "node.describe",
    "node.publish-key",
    "contacts.set",
    "verdicts.set",
    "places.report",
    "containers.publish",
  ],
  "It is bookkeeping, and decides nobody's access": [
    "cluster.raise",
    "time.tick",
    "numbers.free",
    "network.confirm-mtu",
    "site.rename",
    "site.delete",
  ],
  "It names, drains or detaches a workload, whose access the rules decide": [
    "endpoint.rename",
    "endpoint.drain",
    "endpoints.delete",
  ],
  "It is a column of this test": ["cluster.recover"],
  "A restore or a recovery replaces all network and transit keys, and tests/sim/esp covers rotations":
    [
      "network.rotate",
      "network.retire",
      "transit.open",
      "transit.close",
      "transit.rotate",
      "transit.retire",
      "loans.seed",
      "loans.chain",
      "loans.retire",
    ],
  "A restore or a recovery cancels all rollouts": [
    "rollout.start",
    "rollout.update",
    "rollout.admit",
    "rollout.settle",
  ],
  "Hosts enforce a new root CA in TLS, which tests/pki covers. A rotation would also revoke the tokens of other rows":
    [
      "ca.rotate",
      "ca.finish",
      "ca.give-up",
      "ca.renew",
    ],
};
