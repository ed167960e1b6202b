/** What has to change in a Compose file before it can use the cluster's networks. Pure. */
import { Cidr, IpAddress, quote } from "../../base/mod.ts";
import {
  clusterNameOf,
  DOCKER_DRIVER,
  DRIVER_OPTIONS,
  ipv6AddressOf,
  nameServerIn,
} from "../../protocol/mod.ts";
import type { NetworkSpec } from "../../protocol/schema/mod.ts";
import {
  type ComposeFile,
  type FileNetwork,
  type FilePool,
  ipamOptionsOf,
  placesOf,
  poolOf,
} from "./compose_shapes.ts";

/** Stands for the subnet of a network that is not made yet. */
const UNKNOWN = "…";

/** The subnets that a network has in the cluster. */
export type ComposeSubnets = Pick<NetworkSpec, "subnet" | "subnet6">;

/** A field of an override file. */
export interface ComposePatch {
  readonly path: readonly string[];
  readonly value: unknown;
  /** Absent: Compose merges the value with that of the user's file. */
  readonly tag?: "!reset" | "!override";
}

/** One change of the file. */
export interface ComposeEdit {
  /** For people. It begins with its place. */
  readonly text: string;
  /** Absent: only a person can choose the new value. */
  readonly patch?: ComposePatch;
}

/** Gives a field a value. */
export function setting(path: readonly string[], value: string): ComposeEdit {
  return { text: `${path.join(".")}: ${value}`, patch: { path, value } };
}

function removal(path: readonly string[], text: string): ComposeEdit {
  return { text, patch: { path, value: null, tag: "!reset" } };
}

/** The edits of the network with this key. */
export function networkEdits(
  key: string,
  one: FileNetwork,
  subnets: ComposeSubnets,
): ComposeEdit[] {
  const [path, at] = [["networks", key], `networks.${key}`];
  const known: readonly string[] = Object.values(DRIVER_OPTIONS);
  const options = Object.entries(one.driver_opts ?? {});
  const value = Object.fromEntries(options.filter(([option]) => known.includes(option)));
  return [
    ...one.driver === DOCKER_DRIVER ? [] : [setting([...path, "driver"], DOCKER_DRIVER)],
    ...one.ipam?.driver === DOCKER_DRIVER
      ? []
      : [setting([...path, "ipam", "driver"], DOCKER_DRIVER)],
    ...poolEdits(key, one, subnets),
    ...one.enable_ipv4 === false
      ? [
        removal(
          [...path, "enable_ipv4"],
          `${at}.enable_ipv4: remove it. A network always has IPv4`,
        ),
      ]
      : [],
    ...options.filter(([option]) => !known.includes(option)).map(([option]): ComposeEdit => ({
      text: `${at}.driver_opts: remove ${quote(option)}. The driver has no such option`,
      patch: { path: [...path, "driver_opts"], value, tag: "!override" },
    })),
  ];
}

/** The IPAM option `network` takes precedence over the subnet, so it must not select a different network. */
export function ipamOptionEdits(key: string, one: FileNetwork, name: string): ComposeEdit[] {
  const { network } = ipamOptionsOf(one);
  if (network === undefined || clusterNameOf(`${network}`) === name) return [];
  const text = `networks.${key}.ipam.options: remove it. It selects the network ` +
    `${
      quote(`${network}`)
    } instead of ${name}. To join an existing network, declare it as external`;
  return [removal(["networks", key, "ipam", "options"], text)];
}

/** An override file cannot change one item of a list, so all these edits have the whole list as their patch. */
function poolEdits(
  key: string,
  one: FileNetwork,
  { subnet, subnet6 }: ComposeSubnets,
): ComposeEdit[] {
  const at = `networks.${key}.ipam.config`;
  const [pools, pool4, pool6] = [one.ipam?.config ?? [], poolOf(one, 4), poolOf(one, 6)];
  const missing = [
    pool4 ? [] : subnet ?? UNKNOWN,
    one.enable_ipv6 && !pool6 ? subnet6 ?? UNKNOWN : [],
  ].flat();
  const faultsOf = (pool: FilePool): string[] =>
    pool !== pool4 && pool !== pool6 ? [": remove it. A network has one subnet of each family"] : [
      ...pool.gateway && !isFirstAddress(pool.gateway, pool.subnet ?? "")
        ? [".gateway: remove it. The first address is reserved for the agent"]
        : [],
      ...pool.aux_addresses
        ? [".aux_addresses: remove it. Use ip_range to keep addresses free"]
        : [],
      ...pool === pool6 && pool.ip_range
        ? [".ip_range: remove it. IPv6 addresses are derived from IPv4 addresses"]
        : [],
    ];
  const patch: ComposePatch = {
    path: ["networks", key, "ipam", "config"],
    value: [
      ...pool4
        ? [{ subnet: pool4.subnet, ...(pool4.ip_range && { ip_range: pool4.ip_range }) }]
        : [],
      ...[...missing, ...pool6 ? [pool6.subnet] : []].map((prefix) => ({ subnet: prefix })),
    ],
    ...(pools.length > 0 && { tag: "!override" }),
  };
  return [
    ...missing.map((prefix) =>
      `${at}: add { subnet: ${prefix.includes(":") ? `"${prefix}"` : prefix} }`
    ),
    ...pools.flatMap((pool, index) => faultsOf(pool).map((fault) => `${at}[${index}]${fault}`)),
  ].map((text) => ({ text, patch }));
}

/** The edits of the services on the network with this key. */
export function serviceEdits(
  file: ComposeFile,
  key: string,
  { subnet, subnet6 }: ComposeSubnets,
): ComposeEdit[] {
  return Object.entries(file.services ?? {}).flatMap(([name, one]) => {
    const own = placesOf(one)[key];
    if (own === undefined) return [];
    const { ipv4_address: ip, ipv6_address: ip6 } = own ?? {};
    const path = ["services", name, "networks", key];
    const [at, path6] = [path.join("."), [...path, "ipv6_address"]];
    const following = ip && subnet && addressOf(ip)
      ? ipv6AddressOf({ subnet, subnet6 }, ip)
      : undefined;
    const reason = "It is derived from the IPv4 address";
    const withMac = [
      ...own?.mac_address ? [path] : [],
      ...one?.mac_address ? [["services", name]] : [],
    ];
    return [
      ...ip && subnet && isFirstAddress(ip, subnet)
        ? [{
          text: `${at}.ipv4_address: choose another address. ` +
            "The first address in the subnet is reserved for the agent",
        }]
        : [],
      ...!ip6 || addressOf(ip6) === following ? [] : [
        following === undefined
          ? removal(path6, `${at}.ipv6_address: remove it. ${reason}`)
          : { ...setting(path6, following), text: `${at}.ipv6_address: "${following}". ${reason}` },
      ],
      ...withMac.map((place) =>
        removal([...place, "mac_address"], `services.${name}: remove mac_address. ${reason}`)
      ),
      ...linkEdits(file, name, key),
    ];
  });
}

/** Docker resolves the name of a link only among its own containers. An alias of the link's target holds on all hosts. */
function linkEdits({ services }: ComposeFile, target: string, key: string): ComposeEdit[] {
  const links = Object.values(services ?? {}).filter((one) => key in placesOf(one))
    .flatMap((one) => one?.links ?? []).map((link) => link.split(":"));
  const has = [target, ...placesOf(services?.[target] ?? null)[key]?.aliases ?? []];
  const names = new Set(
    links.flatMap(([to, name]) => to === target && name && !has.includes(name) ? name : []),
  );
  const path = ["services", target, "networks", key, "aliases"];
  // An alias holds for all clients of the network, so it must not take the name of a different service.
  const isTaken = (name: string): boolean =>
    Object.hasOwn(services ?? {}, name) ||
    links.some(([to, other]) => other === name && to !== target);
  const value = [...names].filter((name) => !isTaken(name));
  return [...names].map((name) =>
    isTaken(name)
      ? {
        text:
          `services.${target}: the link alias ${name} works only within one host, and another ` +
          `service has the same name. Change the clients to use ${target}`,
      }
      : {
        text: `${path.join(".")}: add ${name}. Link aliases work only within one host`,
        patch: { path, value },
      }
  );
}

function isFirstAddress(ip: string, subnet: string): boolean {
  try {
    return addressOf(ip) === `${nameServerIn(Cidr.parse(subnet))}`;
  } catch {
    return false;
  }
}

/** Null: it is no address, which Compose will say. */
function addressOf(text: string): string | null {
  try {
    return `${IpAddress.parse(text)}`;
  } catch {
    return null;
  }
}
