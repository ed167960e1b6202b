/** Finds, for each workload of this host, the rules that judge it at the border. Pure. */
import { type Id, IpAddress, itemOf } from "../../base/mod.ts";
import type {
  BorderDirection,
  KnownFault,
  ProjectedNetwork,
  ProjectedRule,
  Projection,
  WorkloadTarget,
} from "../../model/mod.ts";
import {
  BORDER_DIRECTIONS,
  BY_RULE_NAME,
  directionOf,
  egressOf,
  endMatcherOf,
  formatRuleEnd,
  hasBorder,
  ingressOf,
  ipv6AddressOf,
  lastingNameOf,
  ruleNamesOf,
  type RuleParty,
} from "../../protocol/mod.ts";
import type { DesiredGateway, GatewayWorkload } from "../gateway/mod.ts";
import type {
  BorderPolicy,
  DesiredBorder,
  DesiredEndpoint,
  GuardedEndpoint,
  GuardedWorkload,
  Permit,
} from "../round/mod.ts";
import { permitsOfBoth } from "./permits.ts";

/** That of a host whose networks have none. */
export const NO_BORDER: DesiredBorder = { workloads: [], groups: {}, names: {}, faults: [] };

interface Member {
  readonly endpoint: DesiredEndpoint;
  readonly network: ProjectedNetwork;
}

/** Undefined: no network of this host has a border. */
export function buildBorder(
  { networks, node }: Pick<Projection, "networks" | "node">,
  endpoints: readonly DesiredEndpoint[],
  gateway: DesiredGateway,
): DesiredBorder | undefined {
  if (!networks.some(hasBorder)) return undefined;
  const byId = new Map(networks.map((network) => [network.id, network]));
  const members = endpoints.flatMap((endpoint): Member[] => {
    const network = byId.get(endpoint.networkId);
    return network === undefined || endpoint.target.kind === "host" ? [] : [{ endpoint, network }];
  });
  const all = [...Map.groupBy(members, ({ endpoint }) => workloadKey(endpoint)).values()];
  const bans = networks.flatMap(({ id, banned }) => banned ? [[id, banned] as const] : []);
  const groups = new Groups(networks, node.id);
  const namesOf = ({ border }: ProjectedNetwork) =>
    border?.rules.flatMap(({ to }) => to.kind === "outside" && !to.prefix ? to.name ?? "*" : []) ??
      [];
  return {
    workloads: [
      ...all.flatMap((one) => buildWorkload(one, groups) ?? []),
      ...gateway.workloads.flatMap((one) => buildServices(one, byId.get(one.id), groups)),
    ],
    groups: groups.used,
    names: Object.fromEntries(networks.filter(hasBorder).map((one) => [one.id, namesOf(one)])),
    directions: Object.fromEntries(
      networks.filter(hasBorder).map((one) => [
        one.id,
        BORDER_DIRECTIONS.filter((way) => (one[way] ?? "allow") !== "allow"),
      ]),
    ),
    ...(bans.length > 0 && { bans: Object.fromEntries(bans) }),
    faults: all.flatMap(findUndoing),
  };
}

/** Whether anything of a workload is dropped. */
export function isDenying({ egress, endpoints }: GuardedWorkload): boolean {
  return egress?.action === "deny" || endpoints.some(({ ingress }) => ingress?.action === "deny");
}

/** Docker's containers leave by Docker's bridge, and all others by the gateway. */
export function isOfDocker({ target }: { readonly target: WorkloadTarget }): boolean {
  return target.kind === "handover";
}

/** The addresses with which an endpoint reaches the gateway. */
export function routedAddressesOf({ ip, ip6 }: DesiredEndpoint): readonly string[] {
  return ip6 === undefined ? [ip] : [ip, ip6];
}

function workloadKey({ id, target }: DesiredEndpoint): string {
  return target.kind === "handover" && target.path === null ? id : JSON.stringify(target);
}

function buildWorkload(members: readonly Member[], groups: Groups): GuardedWorkload | null {
  const first = members[0]?.endpoint;
  const open = members.filter(({ network }) => !network.internal);
  if (first === undefined || (isOfDocker(first) && open.length === 0)) return null;
  const action = egressOf(open.map(({ network }) => network));
  const egress = action === "allow" ? null : {
    action,
    networkIds: open.map(({ network }) => network.id),
    groups: open.flatMap((member) => groups.of(member, "egress")),
  };
  const endpoints = members.map((member): GuardedEndpoint => {
    const { id, networkId, ip } = member.endpoint;
    // A port of Docker belongs to no endpoint.
    const judges = isOfDocker(first) ? members : [member];
    const ingress = buildIngress(judges, groups);
    const bannedBy = judges.flatMap(({ network }) => network.banned ? network.id : []);
    const ruleName = ruleNameOf(member);
    return {
      id,
      networkId,
      ip,
      ...(ruleName && { ruleName }),
      addresses: routedAddressesOf(member.endpoint),
      ingress,
      ...(bannedBy.length > 0 && { bannedBy }),
    };
  });
  if (
    egress === null && endpoints.every(({ ingress, bannedBy }) => ingress === null && !bannedBy)
  ) return null;
  const guardsBridges = isOfDocker(first) &&
    members.some(({ network }) => hasBorder(network) && network.guardsBridges);
  return {
    id: first.id,
    title: first.name ?? first.ip,
    target: first.target,
    endpoints,
    egress,
    ...(guardsBridges && { guardsBridges }),
  };
}

function ruleNameOf({ endpoint, network: { endpoints } }: Member): string | undefined {
  const projected = itemOf(endpoints, endpoint.id);
  const countOf = (name: string): number => BY_RULE_NAME.of(endpoints, name).length;
  return projected ? lastingNameOf({ ...projected, ...projected.givenNames }, countOf) : undefined;
}

function buildIngress(members: readonly Member[], groups: Groups): BorderPolicy | null {
  const action = ingressOf(members.map(({ network }) => network));
  if (action === "allow") return null;
  const strictest = members.filter(({ network }) => network.ingress === action);
  return {
    action,
    networkIds: strictest.map(({ network }) => network.id),
    groups: strictest.map((member) => groups.of(member, "ingress"))
      .reduce((some, others) => [groups.ofBoth(some, others)]),
  };
}

/** The gateway leads a published service to its virtual IP. It knows the balancer by the id of its network. */
function buildServices(
  { id, target, addresses }: GatewayWorkload,
  network: ProjectedNetwork | undefined,
  groups: Groups,
): readonly GuardedWorkload[] {
  const { ingress: action = "allow", services = [], banned } = network ?? {};
  if (action === "allow" && !banned) return [];
  return services.filter(({ ip }) => addresses.includes(ip)).map(({ name, ip }) => {
    const both = [ip, (network && ipv6AddressOf(network, ip)) ?? []].flat();
    const parties = both.map((one) => ({ address: IpAddress.parse(one), names: [name] }));
    const ingress = action === "allow"
      ? null
      : { action, networkIds: [id], groups: groups.ofParties(id, parties, "ingress") };
    const endpoints = [{
      id,
      networkId: id,
      ip,
      ruleName: name,
      addresses: both,
      ingress,
      ...(banned && { bannedBy: [id] }),
    }];
    return { id, title: name, target, endpoints, egress: null, isService: true };
  });
}

function findUndoing(members: readonly Member[]): readonly KnownFault[] {
  const denying = members.find(({ network }) => egressOf([network]) === "deny");
  const open = members.find(({ network }) => !network.internal && network.egress !== "deny");
  if (denying === undefined || open === undefined) return [];
  return [{
    code: "egress-undone",
    subject: denying.endpoint.name ?? denying.endpoint.ip,
    arguments: { network: denying.network.name, other: open.network.name },
  }];
}

/** Only the groups that a workload of this host is in reach the kernel. */
class Groups {
  readonly used: Record<string, readonly Permit[]> = {};
  /** By network, and by the key of the group. */
  readonly #rules = new Map<Id, ReadonlyMap<string, readonly ProjectedRule[]>>();

  constructor(networks: readonly ProjectedNetwork[], here: Id) {
    for (const { id, border } of networks) {
      const trusting = border?.rules.filter(({ nodeIds }) => nodeIds?.includes(here) ?? true);
      const keyOf = (rule: ProjectedRule) =>
        `${id} ${directionOf(rule)} ${formatRuleEnd(innerEndOf(rule), String)}`;
      this.#rules.set(id, Map.groupBy(trusting ?? [], keyOf));
    }
  }

  of({ endpoint, network }: Member, direction: BorderDirection): readonly string[] {
    const projected = itemOf(network.endpoints, endpoint.id);
    const names = projected ? ruleNamesOf(projected) : [];
    const parties = routedAddressesOf(endpoint)
      .map((one) => ({ address: IpAddress.parse(one), names }));
    return this.ofParties(network.id, parties, direction);
  }

  ofParties(
    networkId: Id,
    parties: readonly RuleParty[],
    direction: BorderDirection,
  ): readonly string[] {
    return [...this.#rules.get(networkId) ?? []].flatMap(([key, rules]) => {
      const [first] = rules;
      if (first === undefined || directionOf(first) !== direction) return [];
      if (!parties.some(endMatcherOf(innerEndOf(first)))) return [];
      this.used[key] ??= rules.flatMap(({ id: ruleId, from, to, protocol, ports }) =>
        [from, to].filter((end) => end.kind === "outside")
          .map((end) => ({ networkId, ruleId, end, protocol, ports }))
      );
      return [key];
    });
  }

  /** A group with what both lists of groups allow. */
  ofBoth(some: readonly string[], others: readonly string[]): string {
    const key = `(${some}) and (${others})`;
    const permitsOf = (keys: readonly string[]) => keys.flatMap((one) => this.used[one] ?? []);
    this.used[key] ??= permitsOfBoth(permitsOf(some), permitsOf(others));
    return key;
  }
}

function innerEndOf({ from, to }: ProjectedRule): ProjectedRule["from"] {
  return from.kind === "outside" ? to : from;
}
