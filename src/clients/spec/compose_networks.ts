/** The networks of a Compose or stack file, and what the file lacks to use them. Pure. */
import { type ProtectiveOption, quote } from "../../base/mod.ts";
import {
  clusterNameOf,
  DOCKER_DRIVER,
  DRIVER_OPTIONS,
  OVERLAY_DRIVERS,
} from "../../protocol/mod.ts";
import type { NetworkSpec } from "../../protocol/schema/mod.ts";
import {
  type ComposeEdit,
  type ComposeSubnets,
  ipamOptionEdits,
  networkEdits,
  serviceEdits,
} from "./compose_edits.ts";
import { notesOnNetwork, notesOnServices } from "./compose_fields.ts";
import { checkedMembersOf } from "./compose_members.ts";
import { protectionsOf } from "./compose_protection.ts";
import { type ComposeService, composeServices, notesOnDeploy } from "./compose_services.ts";
import { type ComposeFile, type FileNetwork, placesOf, poolOf } from "./compose_shapes.ts";
import { type WildcardAliases, wildcardAliases } from "./compose_wildcards.ts";

/** A network of the file that becomes one of the cluster. */
export interface ComposeNetwork {
  /** Its key in the file. */
  readonly key: string;
  readonly spec: NetworkSpec;
  /** What has to change in the file, given the subnets that the network has. */
  editsFor(subnets: ComposeSubnets): readonly ComposeEdit[];
}

/** What a file means to the cluster. */
export interface ComposeProject {
  readonly name: string;
  readonly services: readonly ComposeService[];
  /** The services that form a cluster, and may never become healthy behind virtual IPs. */
  readonly checkedMembers: readonly string[];
  /** What has to change, and what has no effect, of the services on an external network that the cluster has. */
  adviceOnExternal(
    key: string,
    subnets: ComposeSubnets,
  ): { readonly edits: readonly ComposeEdit[]; readonly notes: readonly string[] };
  readonly networks: readonly ComposeNetwork[];
  /** The names of the networks that it expects to exist, by their keys. */
  readonly external: ReadonlyMap<string, string>;
  /** The protections that the file asks of a network. */
  protectionsOf(key: string): readonly ProtectiveOption[];
  /** The wildcard aliases of the services on a network. */
  wildcardsOn(key: string): WildcardAliases;
  /** What has no effect, each as a sentence. */
  readonly ignored: readonly string[];
}

/** @param project its name, as Compose has normalized it */
export function composeProject(file: ComposeFile, project: string): ComposeProject {
  const services = Object.entries(file.services ?? {});
  const used = new Set(services.flatMap(([, one]) => Object.keys(placesOf(one))));
  const all: Record<string, FileNetwork | null> = {
    ...(used.has("default") && { default: null }),
    ...file.networks,
  };
  const [networks, external, ignored]: [ComposeNetwork[], Map<string, string>, string[]] = [
    [],
    new Map(),
    [],
  ];
  for (const [key, given] of Object.entries(all)) {
    const one = given ?? {};
    const driver = one.driver ?? DOCKER_DRIVER;
    if (one.external) {
      external.set(key, (typeof one.external === "object" && one.external.name) || one.name || key);
      const dropped = ["internal", "driver_opts", "enable_ipv6"].filter((field) => one[field]);
      if (dropped.length > 0) {
        ignored.push(
          `networks.${key} is external, so Compose ignores its ${dropped.join(" and ")}.`,
        );
      }
    } else if (!OVERLAY_DRIVERS.includes(driver)) {
      ignored.push(
        `networks.${key} uses the driver ${quote(driver)}, so it is local to each host. ` +
          `To span hosts, set "driver: ${DOCKER_DRIVER}" and apply again.`,
      );
    } else {
      const spec = specOf(one, clusterNameOf(one.name || `${project}_${key}`));
      networks.push({
        key,
        spec,
        editsFor: (
          subnets,
        ) => [
          ...networkEdits(key, one, subnets),
          ...ipamOptionEdits(key, one, spec.name),
          ...serviceEdits(file, key, subnets),
        ],
      });
      ignored.push(...notesOnNetwork(key, one), ...notesOnServices(file, key));
    }
  }
  return {
    name: project,
    networks,
    external,
    protectionsOf: (key) => protectionsOf(all[key]),
    wildcardsOn: (key) => wildcardAliases(file, project, key),
    services: composeServices(file),
    checkedMembers: checkedMembersOf(file),
    adviceOnExternal: (key, subnets) => ({
      edits: serviceEdits(file, key, subnets),
      notes: notesOnServices(file, key),
    }),
    ignored: [...ignored, ...notesOnDeploy(file)],
  };
}

/** A field that the file leaves out stays as it is, so a network never loses its encryption by a lost line. */
function specOf(one: FileNetwork, name: string): NetworkSpec {
  const { [DRIVER_OPTIONS.encrypted]: encrypted, [DRIVER_OPTIONS.mtu]: mtu } = one.driver_opts ??
    {};
  const [{ subnet, ip_range: ipRange } = {}, { subnet: subnet6 } = {}] = [
    poolOf(one, 4),
    poolOf(one, 6),
  ];
  const labels = Array.isArray(one.labels)
    ? Object.fromEntries(
      one.labels.map((text) => [text.replace(/=.*/s, ""), text.replace(/^[^=]*=?/, "")]),
    )
    : one.labels;
  return {
    name,
    compose: true,
    ...(encrypted !== undefined && { encrypted: true }),
    ...(one.internal && { internal: true }),
    ...(subnet && { subnet }),
    ...(ipRange && { ipRange }),
    ...(one.enable_ipv6 && { ipv6: true, ...(subnet6 && { subnet6 }) }),
    ...(mtu !== undefined && { mtuBytes: Number(mtu) }),
    ...(labels && { labels }),
  };
}
