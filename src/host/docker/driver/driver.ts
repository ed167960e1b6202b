/**
 * The network driver and the IPAM driver (libnetwork, `docs/remote.md` and `docs/ipam.md`). For each network of a
 * container that starts, dockerd calls:
 *
 * 1. `RequestAddress`: the leader makes the endpoint, and its interface waits in the host's namespace. If
 *    `starting.ts` finds the container, the endpoint has its name at once, and so its former address.
 * 2. `CreateEndpoint`, with that address: the attachment gets Docker's id of the endpoint. The answer has the IPv6 address.
 * 3. `Join`: the attachment gets the path of the container's namespace. Then dockerd moves the interface there.
 * 4. `EndpointOperInfo`: the driver corrects the container's `/etc/hosts`. See `hosts_files.ts`.
 *
 * If Docker's network has IPv6, a second `RequestAddress` follows the first: see `address_turns.ts`. If not, as when the cluster's
 * network got it later, dockerd takes that address from the network driver all the same. `pools.ts` has the calls that make a network.
 *
 * `DeleteEndpoint` ends the attachment. `ReleaseAddress` follows and does nothing, because the address may belong to
 * the next container by then. If dockerd gives up before step 2, the plan ends the attachment.
 *
 * dockerd answers no request while it waits for the driver. So the driver reads the record from memory, and never waits for the plan.
 */
import { existsSync } from "node:fs";
import * as z from "zod";
import { Cidr, type Id, IpAddress, type JsonObject, parseMac, present } from "../../../base/mod.ts";
import type { Attachment, AttachmentInterface, JoinableNetwork } from "../../../model/mod.ts";
import { IPV4_GROUPS, subnetsBeside, subnetsOf } from "../../../protocol/mod.ts";
import { type AddressTurns } from "./address_turns.ts";
import { CONTAINER_PREFIX, dockerAttachments, type DockerHost, hasCode } from "../host.ts";
import type { HostsFiles } from "../workarounds/hosts_files.ts";
import { redirectSandbox } from "../workarounds/sandbox_names.ts";
import { firstNames, type KnownContainer } from "../names/identity.ts";
import { networkCall, poolCall, type Pools, readPoolId } from "./pools.ts";
import { IDLE_METHODS, type Methods } from "./protocol.ts";
import type { Identified } from "../workarounds/starting.ts";
import { refusalOf, REFUSALS } from "./refusals.ts";

/** The option in which Docker 29 sends the name of the container. */
const NAME_OPTION = "com.docker.network.endpoint.name";

/** The advice in an error of `Join`. Docker 29 drops the network from the container then. */
const AFTER_FAILED_JOIN = "Check `agent doctor` before you start the container again";

/** libnetwork's type of a route without a next hop. */
const CONNECTED = 1;

const options = z.record(z.string(), z.string()).nullish();
const addressCall = z.object({ PoolID: z.string(), Address: z.string(), Options: options });
const releaseCall = z.object({ PoolID: z.string() });
const deletionCall = z.object({ NetworkID: z.string() });
const endpointCall = z.object({ EndpointID: z.string().min(1) });
const creationCall = endpointCall.extend({
  NetworkID: z.string(),
  Interface: z.object({
    Address: z.string(),
    AddressIPv6: z.string().optional(),
    MacAddress: z.string(),
  }),
});
const joinCall = endpointCall.extend({ SandboxKey: z.string(), NetworkID: z.string().optional() });

type AddressCall = z.infer<typeof addressCall>;

/** What the driver tells and asks the rest of the plugin. */
export interface DriverListener {
  /** A container has joined a network or left it. */
  onChange(): void;
  /** The driver has failed a container's start. */
  onRefused(): void;
  /** dockerd creates a network of its own, which leads to this one of the cluster. */
  onCreated(dockerId: string, network: JoinableNetwork): void;
  /** dockerd deletes this network of its own. It waits until this resolves, and no longer lists the network. */
  onDeleted(dockerId: string): Promise<void>;
  /** The name of a cluster network, even if it is gone. */
  nameOf(networkId: Id): string;
  /** Why a container on this network would cut off those of a bridge. */
  harmOf(networkId: Id): string | undefined;
  /** Whether this network of Docker gives its containers no egress. */
  isInternal(dockerId: string): boolean;
  /** The address that a container had before the host's removal, while the agent reconnects it. */
  formerAddress(container: string, networkId: Id): string | undefined;
  /** The address of an endpoint that Docker still has, but the agent does not. */
  addressOf(endpointId: string): string | undefined;
  /** Rejects if this Docker network belongs to a different cluster network than its Compose file names. */
  requireAccepted(dockerId: string): Promise<void>;
  /** The container that waits for an address of this network, if it can be found. `told` is the name that dockerd sent, and `ip` its `--ip`. */
  findStarting(
    networkId: Id,
    told: string | undefined,
    ip: string | undefined,
  ): Promise<KnownContainer | null>;
  /** The same, without a guess. */
  identifyStarting(networkId: Id, told: string | undefined): Promise<Identified>;
}

/** The methods of both drivers. */
export function driverMethods(
  host: DockerHost,
  listener: DriverListener,
  pools: Pools,
  turns: AddressTurns,
  hostsFiles: Pick<HostsFiles, "correct" | "listContainers" | "remove">,
): Methods {
  const read = <Call>(schema: z.ZodType<Call>, body: unknown, advice = "Try again"): Call => {
    if (body !== null) return schema.parse(body);
    // dockerd can repeat a call without its body. Docker 29.7 still does.
    throw new Error(`${REFUSALS.interrupted}. ${advice}`);
  };
  const giveAddress = async (call: AddressCall, signal: AbortSignal): Promise<JsonObject> => {
    if (call.Options?.RequestAddressType !== undefined) {
      return pools.gateway(call.PoolID, call.Address);
    }
    const { networkId, isIpv6 } = readPoolId(call.PoolID);
    if (isIpv6) return await giveIpv6(host, turns, networkId, call.Address);
    const harm = listener.harmOf(networkId);
    // A further container does no further harm.
    const isOnIt = ({ interfaces }: Attachment): boolean => interfaces[0]?.networkId === networkId;
    if (harm !== undefined && !dockerAttachments(host).some(isOnIt)) throw new Error(harm);
    // After a refusal in `Join`, Docker 29 would remove the network from the container.
    if (!await host.gateway.confirm()) {
      throw new Error(`${REFUSALS.unknownBridge}, so the container cannot be isolated. Try again`);
    }
    const { id, interfaces } = await attach(host, listener, call, signal)
      .catch((cause: unknown) => Promise.reject(refusalOf(cause, listener.nameOf(networkId))));
    const { ip, ip6, prefixLength } = present(interfaces[0], "The interface of a new attachment");
    if (ip6 !== undefined) await turns.begin(networkId, id);
    return { Address: `${ip}/${prefixLength}` };
  };
  /** The address of the endpoint that a call names. A call that may have no effect must not fail. */
  const addressIn = (body: unknown): string | undefined => {
    const call = endpointCall.safeParse(body).data;
    return call &&
      (findClaimed(host, call)?.interfaces[0]?.ip ?? listener.addressOf(call.EndpointID));
  };
  const joining = (method: Methods[string]): Methods[string] => async (body, signal) => {
    try {
      return await method(body, signal);
    } catch (error) {
      listener.onRefused();
      throw error;
    }
  };
  return {
    ...IDLE_METHODS,
    "IpamDriver.RequestPool": (body) => pools.request(read(poolCall, body)),
    "IpamDriver.ReleasePool": (body) => {
      pools.release(read(releaseCall, body).PoolID);
      return {};
    },
    "NetworkDriver.CreateNetwork": async (body) => {
      const call = read(networkCall, body);
      listener.onCreated(call.NetworkID, await pools.create(call));
      return {};
    },
    "NetworkDriver.DeleteNetwork": async (body) => {
      await listener.onDeleted(read(deletionCall, body).NetworkID);
      return {};
    },
    "IpamDriver.RequestAddress": joining((body, signal) =>
      giveAddress(read(addressCall, body), signal)
    ),
    "NetworkDriver.CreateEndpoint": joining((body) =>
      createEndpoint(host, listener, turns, read(creationCall, body))
    ),
    "NetworkDriver.Join": joining(async (body) => {
      const call = read(joinCall, body, AFTER_FAILED_JOIN);
      const answer = await join(host, call);
      // A Docker that makes the namespace later may not call `EndpointOperInfo` in time.
      if (!existsSync(call.SandboxKey)) {
        await redirectSandbox(await hostsFiles.listContainers(), findClaimed(host, call));
      }
      listener.onChange();
      return answer;
    }),
    "NetworkDriver.EndpointOperInfo": async (body) => {
      const ip = addressIn(body);
      if (ip === undefined) return { Value: {} };
      await redirectSandbox(
        await hostsFiles.correct(ip),
        findClaimed(host, endpointCall.parse(body)),
      );
      return { Value: {} };
    },
    "NetworkDriver.Leave": async (body) => {
      const ip = addressIn(body);
      if (ip !== undefined) await hostsFiles.remove(ip);
      return {};
    },
    "NetworkDriver.DeleteEndpoint": async (body) => {
      const attachment = findClaimed(host, read(endpointCall, body));
      if (attachment !== undefined) await host.detach(attachment.id);
      listener.onChange();
      return {};
    },
  };
}

async function attach(
  host: DockerHost,
  listener: DriverListener,
  { PoolID, Address, Options }: AddressCall,
  signal: AbortSignal,
): Promise<Attachment> {
  const fixed = Address === "" ? undefined : Address;
  const told = Options?.[NAME_OPTION];
  const hasKept = (await host.keptContainers(PoolID)).length > 0;
  // The host can lose its leader while this call waits.
  const needsPlace = (): boolean => hasKept && host.offlineNetworks() !== null;
  const { container, together } = needsPlace() ? await listener.identifyStarting(PoolID, told) : {
    container: await listener.findStarting(PoolID, told, fixed),
    together: [],
  };
  const isUnnamed = (): boolean => needsPlace() && container === null && host.worksAlone();
  const refuseUnnamed = (): never => {
    throw new Error(`${REFUSALS.unnamed}. Restart this container while no others are starting`);
  };
  // dockerd itself is starting, and no command waits. One by one, each container gets its own address.
  if (isUnnamed() && together.length === 0) refuseUnnamed();
  const origin = { owner: container?.name ?? told, together };
  const attachAt = async (ip: string | undefined): Promise<Attachment> => {
    const networks = [{ network: PoolID, ip }];
    const request = { handover: true, container: CONTAINER_PREFIX, networks } as const;
    for (const { name, aliases } of firstNames(container)) {
      try {
        return await host.attach({ ...request, name: name ?? undefined, aliases }, signal, origin);
      } catch (error) {
        if (!hasCode(error, "name-taken")) throw error;
      }
    }
    return await host.attach(request, signal, origin);
  };
  const former = fixed === undefined && container && listener.formerAddress(container.name, PoolID);
  return await attachAt(former || fixed).catch((error: unknown) => {
    if (former && hasCode(error, "address-taken")) return attachAt(undefined);
    return isUnnamed() && hasCode(error, "unavailable") ? refuseUnnamed() : Promise.reject(error);
  });
}

async function giveIpv6(
  host: DockerHost,
  turns: AddressTurns,
  networkId: Id,
  asked: string,
): Promise<JsonObject> {
  const attachment = host.attachments().find(({ id }) => id === turns.present(networkId));
  const { ip, ip6 } = attachment?.interfaces[0] ?? {};
  if (attachment === undefined || ip6 === undefined) {
    throw new Error(`${REFUSALS.interrupted}. Try again`);
  }
  turns.end(networkId, attachment.id);
  if (asked === "" || `${IpAddress.parse(asked)}` === ip6) return { Address: `${ip6}/64` };
  await host.detach(attachment.id);
  throw new Error(
    `On an agent network the IPv6 address is derived from the IPv4 address: ${ip} has ` +
      `${ip6}, not ${asked}. Add the matching --ip, or omit --ip6`,
  );
}

async function createEndpoint(
  host: DockerHost,
  listener: DriverListener,
  turns: AddressTurns,
  call: z.infer<typeof creationCall>,
): Promise<JsonObject> {
  const { Address, AddressIPv6 = "", MacAddress } = call.Interface;
  await host.started();
  // dockerd may repeat a call whose answer was lost.
  const own = requireInterface(
    findClaimed(host, call) ?? findUnclaimed(host, Address.replace(/\/.*/, "")),
  );
  turns.end(own.networkId, own.id);
  // This is the first call that says which Docker network the container is on.
  try {
    await listener.requireAccepted(call.NetworkID);
    const hasEgress = host.network(own.networkId)?.internal === false;
    if (hasEgress && !listener.isInternal(call.NetworkID)) await host.gateway.provide();
  } catch (error) {
    await host.detach(own.id);
    throw error;
  }
  if (AddressIPv6 !== "" && AddressIPv6 !== `${own.ip6}/64`) {
    await host.detach(own.id);
    throw new Error(
      "dockerd took too long to request the container's IPv6 address. Start the container again",
    );
  }
  if (MacAddress !== "" && !isGenerated(host, MacAddress, own)) {
    await host.detach(own.id);
    throw new Error(
      "On an agent network the MAC address is derived from the IP address. Omit --mac-address",
    );
  }
  host.claim(own.id, { container: CONTAINER_PREFIX + call.EndpointID, netns: null });
  // A driver may fill in only what dockerd has left empty.
  return {
    Interface: {
      ...(MacAddress === "" && { MacAddress: own.mac }),
      ...(own.ip6 !== undefined && AddressIPv6 === "" && { AddressIPv6: `${own.ip6}/64` }),
    },
  };
}

/**
 * Whether the cluster has derived this MAC address from an address of the interface's network. A container that was made
 * from `docker inspect` asks for such a one. It starts, and the agent puts the right one on its interface.
 */
function isGenerated(
  host: DockerHost,
  asked: string,
  { networkId, ip, prefixLength, mac }: AttachmentInterface,
): boolean {
  const [bytes, own] = [parseMac(asked), parseMac(mac)];
  const owner = IpAddress.parse(bytes.slice(2).join("."));
  const network = host.network(networkId) ??
    { subnet: `${Cidr.containing(IpAddress.parse(ip), prefixLength)}` };
  return bytes[0] === own[0] && bytes[1] === own[1] &&
    subnetsOf(network).some((one) => Cidr.parse(one).contains(owner));
}

async function join(host: DockerHost, call: z.infer<typeof joinCall>): Promise<JsonObject> {
  await host.started();
  const { id, networkId, ip, interface: SrcName } = requireInterface(findClaimed(host, call));
  host.claim(id, { container: CONTAINER_PREFIX + call.EndpointID, netns: call.SandboxKey });
  // Otherwise the container's port on Docker's bridge could be taken for that of a stranger.
  await host.guarded(networkId);
  const hasMulticast = (id: Id): boolean => host.network(id)?.multicast !== undefined;
  const joined = host.attachments().filter((other) =>
    other.id !== id && other.netns === call.SandboxKey
  )
    .flatMap(({ interfaces }) => interfaces.map((one) => one.networkId));
  const isFirstWithMulticast = hasMulticast(networkId) && !joined.some(hasMulticast);
  const network = joined.includes(networkId) ? undefined : host.network(networkId);
  return {
    InterfaceName: { SrcName, DstPrefix: "eth" },
    // The agent's own routes come a moment after the start, and a program joins its groups only once. dockerd refuses
    // the same route a second time.
    StaticRoutes: [
      ...isFirstWithMulticast ? IPV4_GROUPS : [],
      ...network ? subnetsBeside(network, ip) : [],
    ]
      .map((Destination) => ({ Destination, RouteType: CONNECTED })),
    DisableGatewayService: host.network(networkId)?.internal !== false,
  };
}

function findClaimed(
  host: DockerHost,
  { EndpointID }: z.infer<typeof endpointCall>,
): Attachment | undefined {
  return host.attachments().find(({ container }) => container === CONTAINER_PREFIX + EndpointID);
}

/** The address is enough, because the subnets of a cluster do not overlap. */
function findUnclaimed(host: DockerHost, ip: string): Attachment | undefined {
  return host.attachments().find(({ container, interfaces }) =>
    container === CONTAINER_PREFIX && interfaces[0]?.ip === ip
  );
}

function requireInterface(
  attachment: Attachment | undefined,
): Pick<Attachment, "id"> & AttachmentInterface {
  const [first] = attachment?.interfaces ?? [];
  if (attachment !== undefined && first !== undefined && first.interface !== null) {
    return { id: attachment.id, ...first };
  }
  throw new Error(`The container's endpoint no longer exists. ${AFTER_FAILED_JOIN}`);
}
