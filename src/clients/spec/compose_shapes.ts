/** The parts of a Compose file that concern networks. Other fields are kept as they are. Pure. */
import * as z from "zod";
import { isObject } from "../../base/mod.ts";

const word = z.union([z.string(), z.number(), z.boolean(), z.null()]).transform((value) =>
  `${value ?? ""}`
);
/** A variable makes text of it. */
const flag = z.union([z.boolean(), z.stringbool()]);
const pool = z.looseObject({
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
  ipam: z.looseObject({ driver: z.string().nullish(), config: z.array(pool).nullish() }).nullish(),
  attachable: z.unknown().optional(),
});
const place = z.looseObject({
  aliases: z.array(word).nullish(),
  ipv4_address: z.string().nullish(),
  ipv6_address: z.string().nullish(),
  mac_address: z.string().nullish(),
});
const port = z.looseObject({
  target: word,
  published: word.optional(),
  host_ip: z.string().nullish(),
  protocol: z.string().nullish(),
  mode: z.string().nullish(),
});
const service = z.looseObject({
  container_name: word.nullish(),
  links: z.array(word).nullish(),
  expose: z.array(word).nullish(),
  scale: word.optional(),
  network_mode: z.string().nullish(),
  networks: z.union([z.array(word), z.record(z.string(), place.nullable())]).nullish(),
  mac_address: z.string().nullish(),
  image: z.unknown().optional(),
  volumes: z.unknown().optional(),
  ports: z.array(z.union([word, port])).nullish(),
  deploy: z.looseObject({
    mode: z.unknown().optional(),
    replicas: word.optional(),
    placement: z.unknown().optional(),
    labels: z.unknown().optional(),
  }).nullish(),
});

/** What counts of a file. */
export const composeFile = z.object({
  name: word.nullish(),
  networks: z.record(z.string(), network.nullable()).nullish(),
  services: z.record(z.string(), service.nullable()).nullish(),
});

/** A whole file. */
export type ComposeFile = z.output<typeof composeFile>;
/** A network of the file. */
export type FileNetwork = z.output<typeof network>;
/** A service of the file. */
export type FileService = z.output<typeof service>;
/** An item of `ipam.config`. */
export type FilePool = z.output<typeof pool>;

/** The networks of a service, by their keys. */
export function placesOf(
  one: FileService | null,
): Readonly<Record<string, z.output<typeof place> | null>> {
  const { networks, network_mode } = one ?? {};
  const places = Array.isArray(networks)
    ? Object.fromEntries(networks.map((key) => [key, null]))
    : networks ?? {};
  return Object.keys(places).length === 0 && !network_mode ? { default: null } : places;
}

/** The first subnet of a family. */
export function poolOf({ ipam }: FileNetwork, family: 4 | 6): FilePool | undefined {
  return ipam?.config?.find(({ subnet }) => subnet?.includes(":") === (family === 6));
}

/** The options of a network's IPAM driver. Compose 2 does not pass them to the driver, but Compose 5 does. */
export function ipamOptionsOf({ ipam }: FileNetwork): Readonly<Record<string, unknown>> {
  return isObject(ipam?.options) ? ipam.options : {};
}
