/**
 * How a Docker network comes to lead to a network of the cluster. dockerd calls:
 *
 * 1. `RequestPool`, for each family. The IPAM option `network` names the cluster's network. Compose 2 passes no IPAM option on,
 *    so a network of Compose is also found by its subnet. For an unknown name, the leader says which subnet it would get.
 * 2. `RequestAddress`, if the user has given a gateway.
 * 3. `CreateNetwork`, with all other options. The cluster's network is made now, or must fulfil them.
 *
 * Unless the user has given the subnet, dockerd repeats the first call for ever while the answer overlaps a route of the host.
 *
 * No call has the name of the Docker network, so `subnet_matches.ts` checks it later.
 */
import * as z from "zod";
import {
  Cidr,
  type Clock,
  findUnmet,
  howToProtect,
  type Id,
  IpAddress,
  isId,
  type JsonObject,
  protectiveOptions,
  quote,
} from "../../../base/mod.ts";
import type { JoinableNetwork } from "../../../model/mod.ts";
import { clusterNameOf, nameServerIn, parseDriverOptions } from "../../../protocol/mod.ts";
import { type DockerHost, DRIVER, hasCode } from "../host.ts";

const BY_HAND =
  `docker network create -d ${DRIVER} --ipam-driver ${DRIVER} --ipam-opt network=NAME NAME`;
const HOW_TO_CREATE =
  "For a Compose file, run `agent apply FILE` on a manager, and make the edits that it " +
  `prints. Otherwise, run \`agent network create NAME\` there, or \`${BY_HAND}\``;

/** Follows the id of a network in the id of its IPv6 pool. */
const IPV6 = "/6";
/** How long dockerd may take from its first call until it lists the network. */
const MAKING_MS = 10_000;
/** After this many equal answers, dockerd will not take the subnet. */
const MAX_OFFERS = 8;

const texts = z.record(z.string(), z.string()).nullish();
const poolData = z.object({ AddressSpace: z.string(), Pool: z.string(), AuxAddresses: texts });

/** The body of `RequestPool`. */
export const poolCall = z.object({
  Pool: z.string(),
  SubPool: z.string(),
  V6: z.boolean(),
  Options: texts,
});
/** The body of `CreateNetwork`. */
export const networkCall = z.object({
  NetworkID: z.string(),
  IPv4Data: z.array(poolData).nullable(),
  Options: z.object({
    "com.docker.network.generic": texts,
    "com.docker.network.internal": z.boolean().nullish(),
  }),
});

type PoolCall = z.infer<typeof poolCall>;
/** What the options of a Docker network ask of the cluster's. */
type Demands = Pick<JoinableNetwork, "encrypted" | "internal" | "mtuBytes">;

/** A network whose pool dockerd has got. */
interface Answered {
  readonly network: JoinableNetwork;
  /** `planned`: the cluster does not have it yet. */
  readonly origin: "found" | "planned" | "made";
  readonly atMs: number;
}

/** The network of a pool, and whether the pool is that of IPv6. */
export function readPoolId(poolId: string): { readonly networkId: Id; readonly isIpv6: boolean } {
  return { networkId: poolId.replace(IPV6, ""), isIpv6: poolId.endsWith(IPV6) };
}

/** Answers the calls by which dockerd makes a network. Each method throws a sentence for Docker's user. */
export class Pools {
  readonly #host: DockerHost;
  readonly #clock: Clock;
  /** By subnet, which is all that `CreateNetwork` says of its pool. */
  readonly #answered = new Map<string, Answered>();

  /** How often each subnet was offered since dockerd has taken or released a pool. */
  readonly #offers = new Map<string, number>();

  /** The network of the last released pool. dockerd releases a network's pools just before it deletes the network. */
  lastReleased: Id | null = null;

  constructor(host: DockerHost, clock: Clock) {
    this.#host = host;
    this.#clock = clock;
  }

  /** The networks that a user is making in Docker. The agent must not make them there, too. */
  get making(): readonly Id[] {
    return [...this.#answered.values()].filter((one) => this.#isMaking(one)).map(({ network }) =>
      network.id
    );
  }

  /** `RequestPool` */
  async request(call: PoolCall): Promise<JsonObject> {
    const found = await this.#find(call);
    refuseIgnoredProtection(call, found);
    const network = found ?? await this.#plan(call);
    const { id, name, subnet, subnet6, ipRange } = network;
    const pool = call.V6 ? subnet6 : subnet;
    if (pool === undefined) {
      throw new Error(
        `${name} has no IPv6. On a manager, run: agent network update ${name} --ipv6`,
      );
    }
    const prefix = Cidr.parse(pool);
    if (call.Pool !== "" && !isSamePrefix(call.Pool, pool)) {
      throw new Error(`The subnet of ${name} is ${pool}, not ${call.Pool}`);
    }
    if (call.SubPool !== "" && !isSamePrefix(call.SubPool, call.V6 ? pool : ipRange ?? pool)) {
      throw new Error(
        call.V6
          ? "IPv6 addresses are derived from IPv4 addresses. Omit the IPv6 range"
          : `${name} allocates addresses from ${ipRange ?? pool}. On a manager, run: agent ` +
            `network update ${name} --ip-range ${call.SubPool}`,
      );
    }
    if (call.Pool === "") await this.#offer(pool, call.V6);
    const before = this.#answered.get(subnet);
    if (before?.origin === "planned" && before.network.name !== name && this.#isMaking(before)) {
      throw new Error(`The network ${before.network.name} is still being created. Try again`);
    }
    this.#answered.set(subnet, {
      network,
      origin: found ? "found" : "planned",
      atMs: this.#clock.monotonicMs(),
    });
    // Without this, dockerd requests an address for a gateway. It routes nothing there unless `Join` says so.
    const Data = { "com.docker.network.gateway": `${nameServerIn(prefix)}/${prefix.prefixLength}` };
    return { PoolID: call.V6 ? id + IPV6 : id, Pool: pool, Data };
  }

  /** `ReleasePool` */
  release(poolId: string): void {
    this.#offers.clear();
    this.lastReleased = readPoolId(poolId).networkId;
    const answered = this.#of(poolId);
    if (answered?.origin === "planned") this.#answered.delete(answered.network.subnet);
  }

  /** `RequestAddress` for a gateway. Many files name the first address, which no container gets anyway. */
  gateway(poolId: string, asked: string): JsonObject {
    const network = this.#of(poolId)?.network;
    const pool = readPoolId(poolId).isIpv6 ? network?.subnet6 : network?.subnet;
    const prefix = pool === undefined ? null : Cidr.parse(pool);
    if (prefix === null || asked === "" || !IpAddress.parse(asked).equals(nameServerIn(prefix))) {
      throw new Error(
        "Only the first address of an agent network can be its gateway. Omit --gateway",
      );
    }
    return { Address: `${asked}/${prefix.prefixLength}` };
  }

  /** `CreateNetwork`. Resolves with the cluster network to which the new Docker network leads. */
  async create({ IPv4Data, Options }: z.infer<typeof networkCall>): Promise<JoinableNetwork> {
    this.#offers.clear();
    const [pool, ...others] = IPv4Data ?? [];
    if (pool?.AddressSpace !== DRIVER || others.length > 0) {
      throw new Error(
        `An agent network has one IPv4 subnet, which comes from its cluster. ${HOW_TO_CREATE}`,
      );
    }
    if (Object.keys(pool.AuxAddresses ?? {}).length > 0) {
      throw new Error("--aux-address is not supported. Use --ip-range to keep addresses free");
    }
    const answered = this.#answered.get(pool.Pool);
    if (answered === undefined) throw new Error("The agent restarted during this call. Try again");
    const demands = demandsOf(Options);
    if (answered.origin !== "planned") {
      requireFulfilled(answered.network, demands);
      return answered.network;
    }
    const { id, name, subnet, subnet6, ipRange } = answered.network;
    await this.#host.makeNetwork({ name, subnet, subnet6, ipRange, ...demands }, id);
    const network = { ...answered.network, ...demands };
    this.#answered.set(subnet, { network, origin: "made", atMs: this.#clock.monotonicMs() });
    return network;
  }

  async #offer(pool: string, isIpv6: boolean): Promise<void> {
    const offers = (this.#offers.get(pool) ?? 0) + 1;
    if (offers > MAX_OFFERS) {
      throw new Error(
        `Docker will not use ${pool} automatically, because it overlaps a route or name ` +
          `server on this host. Add --subnet ${pool}`,
      );
    }
    this.#offers.set(pool, offers);
    if (!isIpv6) await this.#host.hideSubnet(pool);
  }

  #of(poolId: string): Answered | undefined {
    const { networkId } = readPoolId(poolId);
    return this.#answered.values().find(({ network }) => network.id === networkId);
  }

  #isMaking({ origin, atMs }: Answered): boolean {
    return origin !== "found" && this.#clock.monotonicMs() - atMs < MAKING_MS;
  }

  async #find({ Pool, V6, Options }: PoolCall): Promise<JoinableNetwork | undefined> {
    const wanted = Options?.network;
    const isMeant = ({ id, name, subnet, subnet6, compose }: JoinableNetwork): boolean =>
      wanted === undefined
        ? compose === true && isSamePrefix(Pool, V6 ? subnet6 : subnet)
        : wanted === id || clusterNameOf(wanted) === name;
    // The agent names its own networks by id. All hosts create a new one at the same moment, and must not all ask the leader.
    const known = this.#host.offlineNetworks() ??
      (wanted !== undefined && isId(wanted) ? await this.#host.announcedNetworks() : []);
    try {
      return known.find(isMeant) ?? (await this.#host.joinableNetworks()).find(isMeant);
    } catch (error) {
      // The host may have found out only during this call that it has no leader.
      const saved = this.#host.offlineNetworks()?.find(isMeant);
      if (saved === undefined) throw error;
      return saved;
    }
  }

  async #plan({ Pool, SubPool, V6, Options }: PoolCall): Promise<JoinableNetwork> {
    if (Options?.network === undefined) {
      const what = Pool === ""
        ? "No cluster network was specified"
        : `There is no Compose network with the subnet ${Pool} that this host may join`;
      throw new Error(`${what}. ${HOW_TO_CREATE}`);
    }
    const name = clusterNameOf(Options.network);
    const ofIpv4 = V6
      ? this.#answered.values().find((one) => one.origin === "planned" && one.network.name === name)
        ?.network
      : undefined;
    const ipRange = V6 ? ofIpv4?.ipRange : SubPool || undefined;
    const subnet = V6 ? ofIpv4?.subnet : Pool || undefined;
    try {
      const subnets = await this.#host.tryNetwork({
        name,
        subnet,
        ipRange,
        ...(V6 && { ipv6: true, subnet6: Pool || undefined }),
      });
      const id = ofIpv4?.id ?? this.#host.newId();
      return {
        id,
        name,
        ...subnets,
        ...(ipRange && { ipRange }),
        internal: false,
        encrypted: false,
      };
    } catch (cause) {
      if (!hasCode(cause, "not-permitted") && !hasCode(cause, "revision-mismatch")) throw cause;
      const options = `${subnet ? ` --subnet ${subnet}` : ""}${
        ipRange ? ` --ip-range ${ipRange}` : ""
      }`;
      throw new Error(
        `There is no network ${quote(name)} that this host may join. ` +
          (hasCode(cause, "not-permitted")
            ? `On a manager, run \`agent network create ${name}${options}\`, with ` +
              "--encrypted, --internal or --ipv6 as needed. It then appears in Docker " +
              "automatically"
            : `It already exists. See \`agent network inspect ${name}\``),
        { cause },
      );
    }
  }
}

function demandsOf(options: z.infer<typeof networkCall>["Options"]): Demands {
  return {
    ...parseDriverOptions(options["com.docker.network.generic"] ?? {}),
    internal: options["com.docker.network.internal"] === true,
  };
}

/** IPAM options only select a network. One that asks for protection is harmless only if that network already has it. */
function refuseIgnoredProtection({ Options }: PoolCall, found: JoinableNetwork | undefined): void {
  const unmet = findUnmet(protectiveOptions(Options), found);
  if (unmet === undefined) return;
  const advice = unmet.protection === "encrypted"
    ? "Use --opt encrypted"
    : unmet.protection === "internal"
    ? "Use --internal"
    : howToProtect(found?.name ?? "the network", unmet.protection);
  throw new Error(`The IPAM option ${quote(unmet.key)} cannot protect a network. ${advice}`);
}

/** A second Docker network may be internal by itself: Docker then gives its containers no way out. */
function requireFulfilled(
  network: JoinableNetwork,
  { encrypted, internal, mtuBytes }: Demands,
): void {
  const { name } = network;
  if (encrypted && !network.encrypted) {
    throw new Error(
      `The cluster's network ${name} is not encrypted. On a manager, run ` +
        `\`agent network update ${name} --encrypted --wait\`, which cannot be undone` +
        (network.compose
          ? ". Compose has disconnected the containers: run `docker compose up -d --force-recreate` afterwards"
          : ""),
    );
  }
  if (internal && network.compose && !network.internal) {
    throw new Error(
      `The cluster's network ${name} is not internal, and only a new one can be. Use a ` +
        `new name, or remove its containers, run \`agent network rm ${name}\` on a manager, and ` +
        "create it again. Compose has disconnected the containers: if you undo the edit, run " +
        "`docker compose up -d --force-recreate`",
    );
  }
  if (mtuBytes !== undefined && (network.mtuBytes ?? Infinity) > mtuBytes) {
    throw new Error(
      `The MTU of ${name} may be above ${mtuBytes}. On a manager, run: agent network update ${name} --mtu ${mtuBytes}`,
    );
  }
}

/** Docker passes a prefix on as the user has spelled it. */
export function isSamePrefix(text: string, canonical: string | undefined): boolean {
  try {
    return `${Cidr.parse(text)}` === canonical;
  } catch {
    return false;
  }
}
