/** Between a specification as people write it, with hostnames, and the state. */
import { Cidr, type Id } from "../../../base/mod.ts";
import type {
  Network,
  NetworkOptions,
  NetworkPut,
  SpecLists,
  SpelledRule,
  StandbyRouter,
} from "../../../model/mod.ts";
import {
  formatRule,
  hasBorder,
  isManagedRoute,
  Level,
  NETWORK_OPTIONS,
  OPTION_NAMES,
  settingsOf,
  spellRule,
} from "../../../protocol/mod.ts";
import type { NetworkSpec, RuleSpec } from "../../../protocol/schema/mod.ts";
import { clusterPrefixOf } from "../../state/mod.ts";
import type { Found } from "../cluster_context.ts";
import type { View } from "../control.ts";
import { withSpokesInFull } from "../records/record_targets.ts";
import { GivenNames } from "../routes/given_names.ts";
import { termsOf as ruleTermsOf } from "../routes/rule_routes.ts";
import { termsOf as serviceTermsOf } from "../routes/service_routes.ts";
import { allowedNodesOf, kubernetesOf, multicastOf, withNodeIds } from "./network_request.ts";

/** How much a specification spells out. */
interface SpecForm {
  /** Whether it has every option that `PUT` can reset. An omitted field keeps a later value. */
  readonly isFull: boolean;
  /** The highest format level that the reader understands. */
  readonly readerLevel: number;
}

/** The whole specification, in a stable order. It has no id, and nothing else that belongs to this cluster. */
export function specOf(
  state: View["state"],
  network: Network,
  form: SpecForm,
): NetworkSpec & Record<keyof SpecLists, unknown> {
  const hostnameOf = (id: Id) => state.nodes.get(id)?.facts.hostname ?? id;
  const routerOf = ({ nodeId, via, source }: StandbyRouter) => ({
    node: hostnameOf(nodeId),
    ...(via !== null && { via }),
    ...(source !== undefined && { source }),
  });
  const settings = settingsOf(network, network.keys);
  const { allowedNodes: allowed, unguardedNodes, subnet6 } = settings;
  const isChosen = subnet6 !== undefined &&
    !clusterPrefixOf(state.clusterId).overlaps(Cidr.parse(subnet6));
  return {
    name: network.name,
    ...settings,
    subnet6: isChosen ? subnet6 : undefined,
    ...Object.fromEntries(omittedOptions(state, network, form).map((name) => [name, undefined])),
    allowedNodes: allowed === "any"
      ? allowed
      : { ids: allowed.ids.map(hostnameOf).sort(), labels: allowed.labels },
    unguardedNodes: unguardedNodes.map(hostnameOf).sort(),
    rules: state.rules(network.id).map((rule) => spellRule(rule, hostnameOf))
      .map((rule) => ({ rule, text: formatRule(rule) })).sort((one, other) =>
        one.text < other.text ? -1 : 1
      )
      .map(({ rule }) => ruleSpecOf(rule)),
    routes: state.routes(network.id).filter((route) => !isManagedRoute(route)).map((route) => ({
      prefix: route.prefix,
      ...routerOf(route),
      ...(route.standbys && { standbys: route.standbys.map(routerOf) }),
      ...(route.keepsSource && { keepsSource: true }),
      ...(route.to !== undefined && { to: route.to }),
    })),
    services: state.services(network.id).map(({ networkId: _, name, ip, ...terms }) => ({
      name,
      ip,
      ...terms,
    }))
      .sort((one, other) => one.name < other.name ? -1 : 1),
  };
}

/** The options that a specification leaves out. Each of them has its default value. */
function omittedOptions(
  state: View["state"],
  network: Network,
  { isFull, readerLevel }: SpecForm,
): readonly (keyof NetworkOptions)[] {
  return OPTION_NAMES.filter((name) => {
    const { level } = NETWORK_OPTIONS[name];
    if (network[name] !== undefined || level < Level.spokes) return false;
    // A client refuses the options of later releases, and the oldest with `agent apply` is 0.4.0.
    if (!isFull || level > Math.min(state.level, readerLevel)) return true;
    // A subnet cannot be taken away, so an empty list would make the file unusable once the network has grown.
    // And `false` would weaken a border that somebody adds to the file.
    return name === "addedSubnets" || (name === "guardsBridges" && !hasBorder(network));
  });
}

/** The fields of the command. @throws {ApiProblem} for a host that is no member, and for a rule's end that is none */
export function putOf(spec: NetworkSpec, found: Found): Omit<NetworkPut, "newId"> {
  const { name, kubernetes, multicast, allowedNodes, rules, routes, services, ...same } =
    withNodeIds(spec, found);
  const { state } = found.view;
  const names = new GivenNames(state, state.networkByName(name));
  const routerOf = (
    { node, via = null, source }: Pick<
      NonNullable<NetworkSpec["routes"]>[number],
      "node" | "via" | "source"
    >,
    at: string,
  ) => ({
    nodeId: found.node(node, { field: `${at}/node` }).id,
    via,
    ...(source !== undefined && { source }),
  });
  return {
    name,
    ...given({
      ...same,
      records: same.records &&
        withSpokesInFull(state, state.networkByName(name) ?? { name }, same.records),
      kubernetes: kubernetes && kubernetesOf({ name, kubernetes }).kubernetes,
      multicast: multicast && multicastOf(multicast),
      allowedNodes: allowedNodes && allowedNodesOf(allowedNodes),
      rules: rules?.map((rule, at) => names.inRule(ruleTermsOf(rule, found, `/rules/${at}`))),
      routes: routes?.map((route, at) => ({
        prefix: route.prefix,
        ...routerOf(route, `/routes/${at}`),
        ...(route.standbys?.length &&
          {
            standbys: route.standbys.map((one, place) =>
              routerOf(one, `/routes/${at}/standbys/${place}`)
            ),
          }),
        ...(route.keepsSource && { keepsSource: true }),
        ...(route.to !== undefined && { to: route.to }),
      })),
      services: services?.map((service, at) =>
        names.inService(serviceTermsOf(service, `/services/${at}`), `/services/${at}`)
      ),
    }),
  };
}

function ruleSpecOf({ ports, nodes, nodeLabels, ...rest }: SpelledRule): RuleSpec {
  return {
    ...rest,
    ...(ports.length > 0 &&
      { ports: ports.map(({ first, last }) => first === last ? first : `${first}-${last}`) }),
    ...(nodes.length > 0 && { nodes: [...nodes] }),
    ...(Object.keys(nodeLabels).length > 0 && { nodeLabels }),
  };
}

type Given<Fields> = { readonly [Name in keyof Fields]?: Exclude<Fields[Name], undefined> };

function given<Fields extends object>(fields: Fields): Given<Fields> {
  return Object.fromEntries(
    Object.entries(fields).filter(([, value]) => value !== undefined),
  ) as Given<Fields>;
}
