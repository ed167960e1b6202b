/**
 * Each field of the Compose specification that concerns networks, and what becomes of it. `tests/containers/compose_fields_test.ts` holds
 * these lists against the schema of a real Compose. Pure.
 */
import { isObject, protectiveOptions } from "../../base/mod.ts";
import { DRIVER_OPTIONS } from "../../protocol/mod.ts";
import { type ComposeFile, type FileNetwork, ipamOptionsOf, placesOf } from "./compose_shapes.ts";

/** The field works as on a bridge, or `compose_edits.ts` and `compose_services.ts` say what to do about its value. */
const HANDLED = null;

/** For each field, the sentence that follows its place. */
type Fields = Readonly<Record<string, string | typeof HANDLED>>;

const handled = (names: string): Fields =>
  Object.fromEntries(names.split(" ").map((name) => [name, HANDLED]));

/** By the object that has them. A service and its `deploy` have further fields, which do not concern networks. */
export const COMPOSE_FIELDS: Readonly<
  Record<"network" | "ipam" | "pool" | "service" | "place" | "port" | "deploy", Fields>
> = {
  network: handled(
    "name driver driver_opts external internal enable_ipv4 enable_ipv6 labels ipam attachable",
  ),
  ipam: handled("driver config options"),
  pool: handled("subnet ip_range gateway aux_addresses"),
  service: {
    ...handled(
      "networks network_mode mac_address ports expose links scale deploy healthcheck sysctls",
    ),
    ...handled("container_name hostname domainname extra_hosts dns dns_opt dns_search"),
    external_links: "works only within one host. Give the other container that name as an alias.",
  },
  place: {
    ...handled("aliases ipv4_address ipv6_address mac_address priority"),
    interface_name: "has no effect, because Docker does not let plugins choose the name. " +
      "Find the interface by its address.",
    gw_priority:
      "has no effect. If the container is also on a bridge network, the default route uses " +
      "that bridge. Make the bridge internal to avoid this.",
    link_local_ips:
      "cannot reach other containers, because a workload may send only from its own address. " +
      "Use ipv4_address or an alias.",
    driver_opts: "has no effect, except for Docker's own com.docker.network.endpoint.sysctls.",
  },
  port: handled("name mode host_ip target published protocol app_protocol"),
  deploy: handled("mode replicas endpoint_mode placement labels"),
};

/** The bridge options that restrict traffic when they are false, and the flags that do the same for a cluster network. */
const BRIDGE_RESTRICTIONS: Readonly<Record<string, string>> = {
  "com.docker.network.bridge.enable_icc": "--default deny",
  "com.docker.network.bridge.enable_ip_masquerade": "--egress deny",
};

/** What has no effect of a network of the cluster, each as a sentence. */
export function notesOnNetwork(key: string, one: FileNetwork): string[] {
  const at = `networks.${key}`;
  const isOff = (option: string): boolean => /^(false|0)$/i.test(one.driver_opts?.[option] ?? "");
  return [
    ...notesOn(at, one, "network"),
    ...notesOn(`${at}.ipam`, one.ipam, "ipam"),
    ...Object.keys(ipamOptionsOf(one)).filter((option) => option !== "network").map((option) =>
      `${at}.ipam.options.${option} has no effect.`
    ),
    ...(one.ipam?.config ?? []).flatMap((pool, index) =>
      notesOn(`${at}.ipam.config[${index}]`, pool, "pool")
    ),
    ...Object.entries(BRIDGE_RESTRICTIONS).filter(([option]) => isOff(option)).map((
      [option, flag],
    ) =>
      `${at} is not restricted by ${option}, which applies only to bridges. Use \`agent network update NETWORK ${flag}\`.`
    ),
    ...protectiveOptions(one).filter(({ key }) => key.startsWith("x-")).map(({ key }) =>
      `${at}.${key} is an extension field, and does not protect the network.`
    ),
    ...isOff(DRIVER_OPTIONS.encrypted)
      ? [
        `${at} is encrypted: the option applies regardless of its value. Remove it for a plain network.`,
      ]
      : [],
  ];
}

/** The fields of the services on a network that have no effect, each as a sentence. */
export function notesOnServices({ services }: ComposeFile, key: string): string[] {
  return Object.entries(services ?? {}).filter(([, one]) => key in placesOf(one)).flatMap((
    [name, one],
  ) => [
    ...notesOn(`services.${name}`, one, "service"),
    ...notesOn(`services.${name}.networks.${key}`, placesOf(one)[key], "place"),
  ]);
}

function notesOn(at: string, object: unknown, kind: keyof typeof COMPOSE_FIELDS): string[] {
  const [fields, otherwise] = [
    COMPOSE_FIELDS[kind],
    kind === "service" ? HANDLED : "has no effect.",
  ];
  return Object.keys(isObject(object) ? object : {}).filter((field) => !field.startsWith("x-"))
    .flatMap((field) => {
      const text = Object.hasOwn(fields, field) ? fields[field] : otherwise;
      return text ? `${at}.${field} ${text}` : [];
    });
}
