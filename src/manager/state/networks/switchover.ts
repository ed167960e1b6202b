/** A plain network becomes encrypted. The leader says when its hosts have confirmed a step. */
import type { Id } from "../../../base/mod.ts";
import type { CommandBodies, Network, Node } from "../../../model/mod.ts";
import { isBefore, Level, siteOf, SWITCHOVER_STEPS } from "../../../protocol/mod.ts";
import type { Decide } from "../decision.ts";
import { attach, firstKeys, newestEpoch } from "../keys/holders.ts";
import { freeSlot } from "../keys/keys.ts";
import { withFirstStances } from "../keys/stances.ts";
import { hostnamesOf, levelOf, SWITCHOVER } from "../levels.ts";
import { reject, rejectValue } from "../rejected.ts";
import { ingressPortsOf } from "../services/ingress.ts";
import type { Tables } from "../tables.ts";
import { hasTunnel } from "./published_ports.ts";
import {
  asPlain,
  releaseKeys,
  requireNotCancelled,
  withCancellation,
} from "./switchover_cancel.ts";

/** Maximum number of switchovers at a time. Each has a VNI below that of the gateways' tunnel. */
const MAX_SWITCHOVERS = 4000;

/** The hosts that take the steps of a network. */
export interface SwitchoverHosts {
  /** The network's own hosts, and those by which its ingress ports can be entered. */
  readonly all: ReadonlySet<Id>;
  /** The hosts with a peer in their own site. Only they send cleartext. */
  readonly near: ReadonlySet<Id>;
  /** Whether the network has an ingress port. */
  readonly hasIngress: boolean;
}

export function switchoverHostsOf(tables: Tables, networkId: Id): SwitchoverHosts {
  const nodesOf = (ids: Iterable<Id>): Node[] =>
    [...ids].flatMap((id) => tables.nodes.get(id) ?? []);
  const own = nodesOf(tables.networkIndex(networkId).nodes.keys());
  const hasIngress = ingressPortsOf(tables).some(([, [first]]) => first?.networkId === networkId);
  const sites = new Set(own.map(siteOf));
  const entries = nodesOf(hasIngress ? tables.sites.hubHosts : []).filter((node) =>
    sites.has(siteOf(node)) && hasTunnel(node)
  );
  const all = [...new Set([...own, ...entries])];
  const near = [...Map.groupBy(all, siteOf).values()].filter(({ length }) => length > 1).flat();
  // A silent host has not heard that its port or its peer has gone, and may still send to it.
  const former = nodesOf(tables.networks.get(networkId)?.switchover?.near ?? []);
  return {
    all: new Set([...all, ...former].map(({ id }) => id)),
    near: new Set([...near, ...former].map(({ id }) => id)),
    hasIngress,
  };
}

/** The network with the switchover that a command begins, changes or cancels. New keys have no holders yet. @throws {Rejected} */
export function withSwitchover(
  tables: Tables,
  network: Network,
  { secret, giveUp = [], cancelEncryption }: CommandBodies["network.update"],
): Network {
  if (cancelEncryption) return withCancellation(tables, network);
  if (secret !== undefined) requireNotCancelled(network);
  const begins = secret !== undefined && network.keys === null;
  if (!begins && giveUp.length === 0) return network;
  const { name, switchover } = network;
  if (!begins && switchover === undefined) {
    rejectValue("/giveUp", `${name} is not being encrypted, so it is not waiting for any host`);
  }
  if (switchover?.step === "done") return network;
  const hosts = [...switchoverHostsOf(tables, network.id).all].flatMap((id) =>
    tables.nodes.get(id) ?? []
  );
  const stranger = giveUp.find((id) => !hosts.some((host) => host.id === id));
  if (stranger !== undefined) {
    rejectValue(
      "/giveUp",
      `${name} is not waiting for ${tables.nodes.get(stranger)?.facts.hostname ?? "this host"}`,
    );
  }
  const givenUp = [...new Set([...switchover?.givenUp ?? [], ...giveUp])].sort();
  if (switchover !== undefined) return { ...network, switchover: { ...switchover, givenUp } };
  requireAble(tables, network, hosts, givenUp);
  return {
    ...network,
    keys: firstKeys(freeSlot(tables), tables.now, (network.cancelledEpoch ?? 0) + 1),
    switchover: {
      step: "receive",
      revision: tables.revision + 1,
      vni: freeVni(tables),
      givenUp,
      near: nearHostsOf(tables, network.id),
      ...(tables.level >= Level.unattended && { formerMtuBytes: network.mtuBytes }),
    },
  };
}

/** Gives the keys of a network that has just begun its switchover to its hosts. */
export function handOutKeys(
  tables: Tables,
  { id, keys }: Network,
  secret: string,
  revision: number,
): void {
  if (keys === null) return;
  const ids = new Set(tables.networkIndex(id).nodes.keys());
  tables.keys.slots.take(keys.slot);
  tables.keys.setSecrets(id, new Map([[newestEpoch(keys), secret]]));
  tables.putKeys(id, withFirstStances(tables, attach(keys, ids, revision), ids));
}

/** The nodes whose projections show the step of a network. */
export function nodesOfStep(tables: Tables, networkId: Id): ReadonlySet<Id> {
  const { all, hasIngress } = switchoverHostsOf(tables, networkId);
  return hasIngress ? all.union(tables.sites.hubHosts) : all;
}

export const takeStep: Decide<"network.step"> = (tables, { id, confirmed, back }) => {
  const network = tables.networks.get(id);
  const before = network?.switchover;
  if (network === undefined || before?.step !== confirmed) return { value: {} };
  if (before.isCancelled) {
    return {
      commit: (revision) => {
        const nodes = [...nodesOfStep(tables, id), ...releaseKeys(tables, network, revision)];
        tables.putNetwork({ ...asPlain(network), revision });
        return { value: {}, touched: { nodes } };
      },
    };
  }
  const step = SWITCHOVER_STEPS.find((one) => isBefore(confirmed, one));
  const givenUp = before.givenUp.filter((nodeId) =>
    tables.nodes.has(nodeId) && !back.includes(nodeId)
  );
  return {
    commit: (revision) => {
      const touched = step ? { nodes: nodesOfStep(tables, id) } : {};
      const near = isBefore(step, "done") ? nearHostsOf(tables, id) : [];
      tables.putNetwork({
        ...network,
        revision,
        switchover: { ...before, givenUp, near, ...(step && { step, revision }) },
      });
      return { value: {}, touched };
    },
  };
};

function nearHostsOf(tables: Tables, networkId: Id): readonly Id[] {
  return [...switchoverHostsOf(tables, networkId).near].sort();
}

function requireAble(
  tables: Tables,
  { id, name }: Network,
  hosts: readonly Node[],
  givenUp: readonly Id[],
): void {
  const isOwn = (host: Node): boolean => tables.networkIndex(id).nodes.has(host.id);
  const needed = hosts.filter((host) => isOwn(host) || !givenUp.includes(host.id));
  const older = needed.filter(({ facts }) => levelOf(facts) < SWITCHOVER.level);
  const unable = needed.filter(({ facts }) => facts.encryption !== "ok");
  const all = [...new Set([...older, ...unable])];
  if (all.length === 0) return;
  const entries = all.filter((host) => !isOwn(host));
  const sentences = [
    `${name} cannot be encrypted yet`,
    older.length > 0 && `Upgrade ${hostnamesOf(older)} to 0.6.0`,
    unable.length > 0 && `${hostnamesOf(unable)} cannot encrypt. See agent node inspect`,
    entries.length > 0 &&
    `Only its ingress ports need ${hostnamesOf(entries)}. Use --give-up to continue without them`,
  ];
  reject(
    older.length > 0 ? "upgrade-needed" : "encryption-unavailable",
    sentences.filter(Boolean).join(". "),
    {
      field: "/encrypted",
      details: { nodes: all.map((host) => host.id).sort() },
    },
  );
}

function freeVni({ networks, switchovers }: Tables): number {
  const taken = new Set(switchovers.values().map((id) => networks.get(id)?.switchover?.vni));
  for (let vni = MAX_SWITCHOVERS; vni > 0; vni--) if (!taken.has(vni)) return vni;
  reject(
    "vnis-exhausted",
    `${MAX_SWITCHOVERS} networks are already being encrypted. Wait for one to finish`,
  );
}
