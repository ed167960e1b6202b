/** The networks of a Compose or stack file, and what the file lacks to use them. Pure. */
import * as z from "zod";
import { Cidr, IpAddress, quote } from "../../base/mod.ts";
import {
  clusterNameOf,
  DOCKER_DRIVER,
  DRIVER_OPTIONS,
  ipv6AddressOf,
  nameServerIn,
} from "../../protocol/mod.ts";
import type { NetworkSpec } from "../../protocol/schema/mod.ts";

/** Stands for the subnet of a network that is not made yet. */
const UNKNOWN = "…";

const word = z.union([z.string(), z.number(), z.boolean(), z.null()]).transform((value) =>
  `${value ?? ""}`
);
/** A variable makes text of it. */
const flag = z.union([z.boolean(), z.stringbool()]);
const pool = z.object({
  subnet: z.string().nullish(),
  ip_range: z.string().nullish(),
  gateway: z.string().nullish(),
  aux_addresses: z.unknown().optional(),
});
const network = z.looseObject({
  name: word.nullish(),
  driver: z.string().nullish(),
  driver_opts: z.record(z.string(), word).nullish(),
  external: z.union([flag, z.object({ name: word.nullish() })]).nullish(),
  internal: flag.nullish(),
  enable_ipv4: flag.nullish(),
  enable_ipv6: flag.nullish(),
  labels: z.union([z.array(word), z.record(z.string(), word)]).nullish(),
  ipam: z.object({ driver: z.string().nullish(), config: z.array(pool).nullish() }).nullish(),
  attachable: z.unknown().optional(),
});
const place = z.object({
  ipv4_address: z.string().nullish(),
  ipv6_address: z.string().nullish(),
  mac_address: z.string().nullish(),
});
const service = z.object({
  network_mode: z.string().nullish(),
  networks: z.union([z.array(word), z.record(z.string(), place.nullable())]).nullish(),
  mac_address: z.string().nullish(),
  ports: z.array(z.unknown()).nullish(),
  deploy: z.object({
    mode: z.unknown().optional(),
    replicas: word.optional(),
    placement: z.unknown().optional(),
  }).nullish(),
});

/** What counts of a file. */
export const composeFile = z.object({
  name: word.nullish(),
  networks: z.record(z.string(), network.nullable()).nullish(),
  services: z.record(z.string(), service.nullable()).nullish(),
});

type ComposeFile = z.output<typeof composeFile>;
type Network = z.output<typeof network>;
type Subnets = Pick<NetworkSpec, "subnet" | "subnet6">;

/** A network of the file that becomes one of the cluster. */
export interface ComposeNetwork {
  /** Its key in the file. */
  readonly key: string;
  readonly spec: NetworkSpec;
  /** What has to change in the file, given the subnets that the network has. Each is a line that begins with its place. */
  editsFor(subnets: Subnets): readonly string[];
}

/** What a file means to the cluster. */
export interface ComposeProject {
  readonly networks: readonly ComposeNetwork[];
  /** The names of the networks that it expects to exist, by their keys. */
  readonly external: ReadonlyMap<string, string>;
  /** What has no effect, each as a sentence. */
  readonly ignored: readonly string[];
}

/** @param project its name, as Compose has normalized it */
export function composeProject(file: ComposeFile, project: string): ComposeProject {
  const services = Object.entries(file.services ?? {});
  const used = new Set(services.flatMap(([, one]) => Object.keys(placesOf(one))));
  const all: Record<string, Network | null> = {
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
        ignored.push(`networks.${key} is external, so Compose drops its ${dropped.join(" and ")}.`);
      }
    } else if (driver !== "overlay" && driver !== DOCKER_DRIVER) {
      ignored.push(
        `networks.${key} has the driver ${
          quote(driver)
        }, so it stays on each host. To span hosts, write "driver: ${DOCKER_DRIVER}", and apply again.`,
      );
    } else {
      const spec = specOf(one, clusterNameOf(one.name || `${project}_${key}`));
      networks.push({
        key,
        spec,
        editsFor: (
          subnets,
        ) => [...networkEdits(key, one, subnets), ...serviceEdits(file, key, subnets)],
      });
      ignored.push(...ignoredOf(key, one));
    }
  }
  return { networks, external, ignored: [...ignored, ...ignoredOfServices(file)] };
}

/** The networks of a service, by their keys. */
function placesOf(
  one: z.output<typeof service> | null,
): Readonly<Record<string, z.output<typeof place> | null>> {
  const { networks, network_mode } = one ?? {};
  const places = Array.isArray(networks)
    ? Object.fromEntries(networks.map((key) => [key, null]))
    : networks ?? {};
  return Object.keys(places).length === 0 && !network_mode ? { default: null } : places;
}

function poolOf({ ipam }: Network, family: 4 | 6): z.output<typeof pool> | undefined {
  return ipam?.config?.find(({ subnet }) => subnet?.includes(":") === (family === 6));
}

/** A field that the file leaves out stays as it is, so a network never loses its encryption by a lost line. */
function specOf(one: Network, name: string): NetworkSpec {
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

function networkEdits(key: string, one: Network, { subnet, subnet6 }: Subnets): string[] {
  const at = `networks.${key}`;
  const [pool4, pool6] = [poolOf(one, 4), poolOf(one, 6)];
  const missing = [
    pool4 ? [] : subnet ?? UNKNOWN,
    one.enable_ipv6 && !pool6 ? subnet6 ?? UNKNOWN : [],
  ].flat();
  const known: readonly string[] = Object.values(DRIVER_OPTIONS);
  const pools = (one.ipam?.config ?? []).flatMap((pool, index) => {
    const place = `${at}.ipam.config[${index}]`;
    if (pool !== pool4 && pool !== pool6) {
      return [`${place}: remove it. A network has one subnet of each family`];
    }
    return [
      ...pool.gateway && !isFirstAddress(pool.gateway, pool.subnet ?? "")
        ? [`${place}.gateway: remove it. The first address is always the agent's`]
        : [],
      ...pool.aux_addresses
        ? [`${place}.aux_addresses: remove it. ip_range keeps addresses free`]
        : [],
      ...pool === pool6 && pool.ip_range
        ? [`${place}.ip_range: remove it. An IPv6 address follows from the IPv4 address`]
        : [],
    ];
  });
  return [
    ...one.driver === DOCKER_DRIVER ? [] : [`${at}.driver: ${DOCKER_DRIVER}`],
    ...one.ipam?.driver === DOCKER_DRIVER ? [] : [`${at}.ipam.driver: ${DOCKER_DRIVER}`],
    ...missing.map((prefix) =>
      `${at}.ipam.config: add { subnet: ${prefix.includes(":") ? `"${prefix}"` : prefix} }`
    ),
    ...pools,
    ...one.enable_ipv4 === false ? [`${at}.enable_ipv4: remove it. A network always has IPv4`] : [],
    ...Object.keys(one.driver_opts ?? {}).filter((option) => !known.includes(option))
      .map((option) => `${at}.driver_opts: remove ${quote(option)}. The driver has no such option`),
  ];
}

function serviceEdits(
  { services }: ComposeFile,
  key: string,
  { subnet, subnet6 }: Subnets,
): string[] {
  return Object.entries(services ?? {}).flatMap(([name, one]) => {
    const own = placesOf(one)[key];
    if (own === undefined) return [];
    const { ipv4_address: ip, ipv6_address: ip6, mac_address: mac = one?.mac_address } = own ?? {};
    const at = `services.${name}.networks.${key}`;
    const following = ip && subnet && addressOf(ip)
      ? ipv6AddressOf({ subnet, subnet6 }, ip)
      : undefined;
    const isFirst = ip && subnet && isFirstAddress(ip, subnet);
    return [
      ...isFirst
        ? [`${at}.ipv4_address: choose a different one. The first address is always the agent's`]
        : [],
      ...ip6 && addressOf(ip6) !== following
        ? [
          `${at}.ipv6_address: ${
            following === undefined ? "remove it" : `"${following}"`
          }. It follows from the IPv4 address`,
        ]
        : [],
      ...mac ? [`services.${name}: remove mac_address. It follows from the IPv4 address`] : [],
    ];
  });
}

function ignoredOf(key: string, one: Network): string[] {
  const unknown = Object.keys(one).filter((field) =>
    !(field in network.shape) && !field.startsWith("x-")
  );
  const isOff = /^(false|0)$/i.test(one.driver_opts?.[DRIVER_OPTIONS.encrypted] ?? "");
  return [
    ...unknown.map((field) => `networks.${key}.${field} has no effect.`),
    ...isOff
      ? [
        `networks.${key} is encrypted: that option counts whatever its value. Remove it for a plain network.`,
      ]
      : [],
  ];
}

function ignoredOfServices({ services }: ComposeFile): string[] {
  const deployed = Object.entries(services ?? {}).flatMap(([name, one]) =>
    one?.deploy ? [{ name, ...one.deploy, hasPorts: (one.ports ?? []).length > 0 }] : []
  );
  const placed = deployed.filter(({ placement }) => Object.keys(placement ?? {}).length > 0).map((
    { name },
  ) => name);
  const published = deployed.filter(({ replicas, hasPorts }) => hasPorts && Number(replicas) > 1)
    .map(({ name }) => name);
  return [
    ...placed.length === 0 ? [] : [
      `Compose ignores the placement of ${
        placed.join(", ")
      }. On each host, name its services: docker compose up -d --no-deps SERVICE…`,
    ],
    ...published.length === 0 ? [] : [
      `The replicas of ${
        published.join(", ")
      } cannot share their ports on one host. Remove the ports, and use agent service add --publish.`,
    ],
  ];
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
