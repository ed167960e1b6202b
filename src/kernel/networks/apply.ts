import { assert, IpAddress, messageOf, type Slicer } from "../../base/mod.ts";
import {
  addAddress,
  type BatchResult,
  type Connection,
  deleteAddress,
  deleteLink,
  dumpAddresses,
  getLink,
  NetlinkError,
  replaceNeighbour,
  type Request,
  setLink,
  throwIfRefused,
} from "../../lib/netlink/mod.ts";
import {
  type BurstLimit,
  type Host,
  ipv6SwitchOf,
  type Namespace,
  quietSettings,
} from "../access/mod.ts";
import type { FarSide } from "../far/mod.ts";
import { type GuardSupport, supportedSender } from "../filters/mod.ts";
import {
  DETOUR_DEVICES,
  endpointAlias,
  FAR_VXLAN,
  isDetour,
  maybePortName,
  VXLAN,
} from "../round/mod.ts";
import { routeRequests } from "./endpoint_routes.ts";
import { enableIpv6, ipv6AddressRequests, staleLinkLocalRequests } from "./ipv6.ts";
import type { LiveSandbox } from "./live_sandbox.ts";
import {
  type AttachOperation,
  formatOperation,
  formatTarget,
  isUnclaimed,
  type Operation,
} from "./operation.ts";
import { ANY_MAC } from "./plan_copies.ts";
import { describePortHolder, describeVniHolder } from "./port_holder.ts";
import { attachRequests, linkChangesOf, sandboxRequests, vxlanRequest } from "./requests.ts";
import { inTarget } from "./workload.ts";

/** What operations on a sandbox need. */
export interface ApplyContext {
  readonly host: Host;
  readonly hostNamespace: Namespace;
  /** In the host's namespace. */
  readonly hostConnection: Connection;
  readonly far: FarSide;
  readonly slicer: Slicer;
  readonly support: Pick<GuardSupport, "lacks">;
  readonly bursts: BurstLimit;
  /** Alias of the network's own links. */
  readonly alias: string;
  /** UDP port of its VXLAN device; an error names the program that holds it. */
  readonly port: number;
}

/** Maximum number of operations in a batch. The rest of the program waits about 2 ms for it. */
const BATCH = 100;

/** How long to wait for a VNI. A namespace holds it for 20 ms or more after its name is deleted. */
const VNI_WAIT_MS = 25;
const VNI_ATTEMPTS = 40;

/**
 * Applies the operations of one step in order, except `make-sandbox` and `remove-sandbox`. Consecutive
 * requests are sent in batches.
 *
 * @returns one reason for each operation that failed; the others of the step are still applied
 */
export async function applyOperations(
  context: ApplyContext,
  live: LiveSandbox,
  operations: readonly Operation[],
): Promise<readonly string[]> {
  const failures: string[] = [];
  const done: Operation[] = [];
  let batch: { operation: Operation; requests: readonly Request[] }[] = [];
  const flush = async () => {
    if (batch.length === 0) return;
    const results = live.connection.batch(batch.flatMap(({ requests }) => requests));
    for (const { operation, requests } of batch) {
      const error = firstError(results.splice(0, requests.length));
      if (error === null) {
        record(live, operation);
        done.push(operation);
      } else if (!isGoneAlready(operation, error)) {
        failures.push(explain(context, operation, error));
      }
    }
    const isFull = batch.length >= BATCH;
    batch = [];
    if (isFull) await context.slicer.pause();
  };
  for (const operation of operations) {
    const requests = sandboxRequests(operation, context.alias);
    if (requests !== null) {
      batch.push({ operation, requests });
      if (batch.length >= BATCH) await flush();
      continue;
    }
    await flush();
    try {
      await applyOne(context, live, operation);
      done.push(operation);
    } catch (error) {
      failures.push(explain(context, operation, error));
    }
  }
  await flush();
  await announce(context, live, done);
  return failures;
}

/** Called when all entries are in place, so that each announced address can be reached. */
async function announce(
  { slicer }: ApplyContext,
  live: LiveSandbox,
  operations: readonly Operation[],
): Promise<void> {
  for (const [place, operation] of operations.entries()) {
    if (operation.kind !== "replace-neighbour" && operation.kind !== "attach") continue;
    if (operation.kind === "replace-neighbour" && isDetour(operation.device)) continue;
    live.announce(operation);
    if (operation.kind === "attach" && operation.ip6 !== undefined) {
      live.announce({ ip: operation.ip6, mac: operation.mac }, operation.port.name);
    }
    if (place % BATCH === BATCH - 1) await slicer.pause();
  }
}

/** Updates what we know of the sandbox, so that the kernel need not be asked again. */
function record(live: LiveSandbox, operation: Operation): void {
  switch (operation.kind) {
    case "replace-bridge-entry":
    case "delete-bridge-entry":
      live.recordEntry(
        {
          ...ENTRY,
          index: operation.device.index,
          table: "master",
          mac: operation.mac,
          state: "static",
        },
        operation.kind === "replace-bridge-entry" ? "set" : "removed",
      );
      break;
    case "replace-vxlan-entry":
    case "append-vxlan-entry":
    case "delete-vxlan-entry": {
      const { kind, device: { index }, mac, vtepAddress } = operation;
      const destination = vtepAddress === undefined ? null : IpAddress.parse(vtepAddress);
      if (mac === ANY_MAC && destination === null) live.readAgain();
      live.recordEntry(
        { ...ENTRY, index, table: "self", mac, destination },
        kind === "delete-vxlan-entry" ? "removed" : "set",
      );
      break;
    }
    case "replace-neighbour":
    case "delete-neighbour":
      live.recordNeighbour({
        index: operation.device.index,
        address: IpAddress.parse(operation.ip),
        mac: operation.kind === "replace-neighbour" ? operation.mac : null,
        state: "permanent",
      }, operation.kind === "replace-neighbour" ? "set" : "removed");
      break;
    default:
      live.readLinksAgain();
  }
}

const ENTRY = {
  state: "permanent",
  vlan: null,
  master: null,
  destination: null,
  externallyLearned: false,
} as const;

async function applyOne(
  context: ApplyContext,
  live: LiveSandbox,
  operation: Operation,
): Promise<void> {
  switch (operation.kind) {
    case "make-vxlan":
      live.readAgain();
      return await makeVxlan(context, live, operation);
    case "delete-link":
      if (!maybePortName(operation.device.name)) live.readAgain();
      return await deleteOffThread(context, live, operation.device.index);
    case "set-setting":
      live.readAgain();
      return context.host.writeSysctl(live.namespace, operation.name, operation.value);
    case "enable-ipv6":
      live.readAgain();
      return enableIpv6(context.host, live.namespace, operation.device.name);
    case "add-ipv6":
      return void inTarget(context.host, operation.target, (inside, namespace) => {
        const { name, index } = operation.device;
        enableIpv6(context.host, namespace, name);
        const found = inside.dump(dumpAddresses({ family: 6 }));
        const stale = staleLinkLocalRequests(found, operation.mac, index);
        throwIfRefused(inside.batch([...ipv6AddressRequests(operation, index), ...stale]));
        if (stale.length > 0 && operation.excusedPort) {
          live.portTables.excuse(operation.excusedPort);
        }
      });
    case "disable-ipv6":
      return void inTarget(
        context.host,
        operation.target,
        (_, namespace) =>
          context.host.writeSysctl(
            namespace,
            ipv6SwitchOf(operation.device.name),
            "1",
          ),
      );
    case "set-sender":
      return setSender(live, operation);
    case "delete-sender":
      return live.portTables.delete(operation.port);
    case "attach":
      live.readLinkAgain(operation.port.index);
      await attach(context, live, operation);
      return record(live, {
        kind: "replace-bridge-entry",
        mac: operation.mac,
        device: operation.port,
      });
    case "set-interface":
    case "set-routes":
    case "delete-ipv6":
    case "add-address": {
      const requests = interfaceRequests(operation);
      const results = inTarget(context.host, operation.target, (inside) => inside.batch(requests));
      throwIfRefused(results ?? []);
      if ("excusedPort" in operation) live.portTables.excuse(operation.excusedPort);
      return;
    }
    default:
      assert(false, `${operation.kind} is not done here`);
  }
}

function interfaceRequests(
  operation: Extract<
    Operation,
    { kind: "set-interface" | "set-routes" | "delete-ipv6" | "add-address" }
  >,
): Request[] {
  const { index } = operation.device;
  if (operation.kind === "set-interface") {
    return [setLink(index, linkChangesOf(operation.changes))];
  }
  if (operation.kind === "set-routes") return routeRequests(operation.changes, index);
  if (operation.kind === "delete-ipv6") {
    return [deleteAddress({ index, address: IpAddress.parse(operation.ip6), prefixLength: 64 })];
  }
  const address = IpAddress.parse(operation.ip);
  return [addAddress({ index, address, prefixLength: operation.prefixLength })];
}

async function makeVxlan(
  { hostConnection, far, slicer, bursts }: ApplyContext,
  live: LiveSandbox,
  operation: Extract<Operation, { kind: "make-vxlan" }>,
): Promise<void> {
  const request = vxlanRequest(operation, live.namespace.fd, bursts);
  for (let attempt = 1;; attempt++) {
    const underlay = [FAR_VXLAN, DETOUR_DEVICES.far.name].includes(operation.device.name)
      ? far.open?.connection
      : hostConnection;
    if (underlay === undefined) throw new Error("the namespace for other sites is gone");
    const [error] = underlay.batch([request]);
    if (error === null || error === undefined) return;
    if (error.code !== "EEXIST" || attempt === VNI_ATTEMPTS) throw error;
    await slicer.sleep(VNI_WAIT_MS);
  }
}

async function deleteOffThread(
  { slicer }: ApplyContext,
  live: LiveSandbox,
  index: number,
): Promise<void> {
  await slicer.offThread(async () => {
    const [error] = await live.connection.batchOffThread([deleteLink(index)]);
    live.readLinkAgain(index);
    if (error !== null && error !== undefined && error.code !== "ENODEV") throw error;
  });
}

/** A port whose table cannot be installed goes down, so that its workload sends nothing unchecked. */
function setSender(
  live: LiveSandbox,
  { device, sender }: Extract<Operation, { kind: "set-sender" }>,
): void {
  try {
    live.portTables.set(device.name, sender);
  } catch (error) {
    live.readLinksAgain();
    throwIfRefused(live.connection.batch([setLink(device.index, { up: false })]));
    throw error;
  }
}

async function attach(
  context: ApplyContext,
  live: LiveSandbox,
  operation: AttachOperation,
): Promise<void> {
  const { host, support } = context;
  const { port, target, interfaceName, endpointId, prefixLength, mac, ip, nameServer } = operation;
  const { ip6, prefixes, multicastRate, routes = [] } = operation;
  let made = false;
  const makePort = (namespace: Namespace) => {
    const results = live.connection.batch(attachRequests(operation, namespace.fd));
    made = results[0] === null;
    throwIfRefused(results);
    if (!support.lacks("senders")) {
      const sender = {
        mac,
        ip,
        ...(ip6 && { ip6 }),
        ...(prefixes && { prefixes }),
        ...(multicastRate && { multicastRate }),
      };
      live.portTables.set(port.name, supportedSender(sender, support));
    }
    throwIfRefused(live.connection.batch([setLink(port.index, { up: true })]));
  };
  try {
    if (isUnclaimed(target)) return makePort(context.hostNamespace);
    const done = inTarget(host, target, (inside, namespace) => {
      makePort(namespace);
      if (target.kind === "host") {
        const settings = quietSettings(interfaceName);
        const known = host.readSysctls(namespace, settings.map(([name]) => name));
        for (const [name, value] of settings) {
          if (known.has(name)) host.writeSysctl(namespace, name, value);
        }
      }
      if (ip6 !== undefined) enableIpv6(host, namespace, interfaceName);
      const { index } = inside.get(getLink(interfaceName));
      const address = IpAddress.parse(ip);
      throwIfRefused(inside.batch([
        // The kernel ignores "up" in the peer's part of the request above.
        setLink(index, { alias: endpointAlias(endpointId), up: true }),
        addAddress({ index, address, prefixLength }),
        ...ipv6AddressRequests(operation, index),
        replaceNeighbour({
          index,
          address: IpAddress.parse(nameServer.ip),
          mac: nameServer.mac,
          state: "permanent",
        }),
        ...(operation.isContainer ? [setLink("lo", { up: true })] : []),
        ...routeRequests({ replaced: routes, deleted: [] }, index),
      ]));
      return true;
    });
    if (done === null) throw new Error(`${formatTarget(target)} is gone`);
  } catch (error) {
    if (made) await deleteOffThread(context, live, port.index);
    throw error;
  }
}

function firstError(results: readonly BatchResult[]): NetlinkError | null {
  return results.find((result) => result !== null) ?? null;
}

/** Whether the object was deleted already, by a different program or with its device. */
function isGoneAlready(operation: Operation, error: NetlinkError): boolean {
  return operation.kind.startsWith("delete-") &&
    (error.code === "ENOENT" || error.code === "ENODEV");
}

function explain(context: ApplyContext, operation: Operation, error: unknown): string {
  const { host, hostConnection, port } = context;
  const reason = messageOf(error);
  const what = `${formatOperation(operation)} failed: ${reason}`;
  if (!(error instanceof NetlinkError)) return what;
  if (
    operation.kind === "make-vxlan" && operation.device.name === VXLAN && error.code === "EEXIST"
  ) {
    return `${what}; ${describeVniHolder(hostConnection, operation.vni, port)}`;
  }
  const goesUp = operation.kind === "set-link" && operation.device.name === VXLAN &&
    operation.changes.up === true;
  if (goesUp && error.code === "EADDRINUSE") {
    return `${what}; ${describePortHolder(host, hostConnection, port)}`;
  }
  return what;
}
