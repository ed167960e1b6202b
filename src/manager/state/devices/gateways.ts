/** Enables and disables devices on a network. */
import { Cidr, type Id, isSameJson, present } from "../../../base/mod.ts";
import type { CommandBodies, DeviceGateway, Network, Node } from "../../../model/mod.ts";
import { DEVICES, Level } from "../../../protocol/mod.ts";
import type { Decide } from "../decision.ts";
import { requireKnownOn, ROUTES } from "../levels.ts";
import { requireAllowed } from "../networks/allowed.ts";
import { chosenSubnet } from "../networks/free_subnets.ts";
import { formatIpv4Prefix, prefixSize } from "../networks/prefix_index.ts";
import { requireFreeTunnelPort } from "../networks/published_ports.ts";
import { hostsOn } from "../nodes/sites.ts";
import { reject, Rejected, rejectValue, requireRevision } from "../rejected.ts";
import { requireNoHostsIn, requireOutsidePool } from "../routes/claims.ts";
import { ipv4Prefix } from "../routes/route_table.ts";
import { findNetwork } from "../routes/routes.ts";
import type { Tables } from "../tables.ts";
import type { DeviceTable } from "./device_table.ts";
import { withEnd } from "./lifetimes.ts";
import {
  deviceHostOf,
  gatewaysOn,
  planPlacement,
  removePlacement,
  tunnelHostsOf,
} from "./placement.ts";
import { currentProfile, requireNoLoop } from "./profiles.ts";
import { updateSelectors } from "./selectors.ts";

/** Prefix length of an automatic range: 16 groups. */
const RANGE_LENGTH = 20;

type Enable = CommandBodies["devices.enable"];

/** What `devices.enable` would do. */
export interface EnablePlan {
  readonly gateway: DeviceGateway;
  readonly node: Node;
  /** Null if the gateway stays on its host. */
  readonly place: ((revision: number) => void) | null;
}

export const enableDevices: Decide<"devices.enable"> = (tables, body) => {
  const { gateway, node, place } = planGateway(tables, body);
  if (place === null && isSameJson(gateway, tables.devices.get(body.networkId)?.gateway)) {
    return { value: {} };
  }
  return {
    commit: (revision) => {
      if (place === null) {
        tables.putGateway({ ...gateway, revision });
        return { value: {}, touched: { nodes: [node.id] } };
      }
      place(revision);
      const devices = findDevices(tables, { networkId: body.networkId });
      for (const device of body.expire?.flatMap((name) => devices.named(name) ?? []) ?? []) {
        // The last renewal is in the past even for a host whose clock lags.
        const expiresAtMs = Math.min(device.expiresAtMs, device.renewedAtMs);
        devices.put(
          tables.level < Level.tenants
            ? { ...device, expiresAtMs }
            : withEnd(device, "blocked", tables.timeMs),
        );
      }
      updateSelectors(tables, body.networkId, ["any"], "resolve");
      return { value: {}, touched: { nodes: tables.nodes.keys(), subnets: true } };
    },
  };
};

export const disableDevices: Decide<"devices.disable"> = (tables, body) => {
  const value = { nodeIds: tunnelHostsOf(tables, findNetwork(tables, body).id) };
  // A repeat changes nothing, but names the hosts that have yet to confirm.
  if (!tables.devices.has(body.networkId)) return { value };
  const devices = findDevices(tables, body);
  const { gateway, size } = devices;
  if (size > 0 && !body.force) {
    reject(
      "in-use",
      `${
        findNetwork(tables, body).name
      } still has devices (${size}). Remove them first, or use --force`,
    );
  }
  return {
    commit: () => {
      removePlacement(tables, gateway);
      tables.deleteGateway(gateway);
      updateSelectors(tables, body.networkId, devices.all().map(({ name }) => name), "delete");
      updateSelectors(
        tables,
        body.networkId,
        ["any", ...gateway.groups.map(({ name }) => name)],
        "resolve",
      );
      return { value, touched: { nodes: tables.nodes.keys(), subnets: true } };
    },
  };
};

/** The devices of the network that a command names. @throws {Rejected} */
export function findDevices(
  tables: Tables,
  body: { readonly networkId: Id; readonly ifRevision?: number },
): DeviceTable {
  const network = findNetwork(tables, body);
  const devices = tables.devices.get(network.id);
  if (devices === undefined) reject("not-found", devicesNotEnabled(network));
  requireRevision(devices.gateway.revision, body.ifRevision);
  return devices;
}

/** The message for a network without a gateway. */
export function devicesNotEnabled({ name }: Network): string {
  return `Devices are not enabled on ${name}. To enable them, run: agent device enable ${name} --node NODE --public NAME`;
}

/** Checks `devices.enable`, and fills in what it leaves out. @throws {Rejected} */
export function planGateway(tables: Tables, body: Enable): EnablePlan {
  const network = findNetwork(tables, body);
  const before = tables.devices.get(network.id)?.gateway;
  requireRevision(before?.revision ?? 0, body.ifRevision);
  const oldHost = before && deviceHostOf(tables, before);
  const nodeId = body.nodeId ?? oldHost?.id;
  if (nodeId === undefined) {
    rejectValue("/nodeId", `${network.name} has no device host. Choose one with --node`);
  }
  const node = requireAllowed(tables, network, nodeId, "/nodeId");
  const base = before ?? newGateway(tables, network, body);
  const { publicHost = base.publicHost, port = base.port, cover = base.cover, range = base.range } =
    body;
  if (range !== base.range) {
    rejectValue(
      "/range",
      `The device range of ${network.name} is ${base.range}. To change it, disable devices first`,
    );
  }
  const gateway = { ...base, publicHost, port, cover, ...(body.newKey && { keys: body.keys }) };
  if (node !== oldHost || port !== base.port) requireFreeTunnelPort(tables, node.id, port, "/port");
  requireNoLoop(gateway, currentProfile(gateway, network, tables.routes.ofNetwork(network.id)));
  return { gateway, node, place: node === oldHost ? null : planPlacement(tables, gateway, node) };
}

/** Its placement gives it an endpoint and a revision. */
function newGateway(
  tables: Tables,
  network: Network,
  { publicHost, range, keys, nodeId, avoid }: Enable,
): DeviceGateway {
  if (publicHost === undefined) {
    rejectValue(
      "/publicHost",
      "Devices need a DNS name or an address to connect to. Set it with --public",
    );
  }
  requireKnownOn(hostsOn(tables, network.id), network, ROUTES);
  const taken = new Set(
    gatewaysOn(tables, present(nodeId, "The device host")).map(({ port }) => port),
  );
  let port: number = DEVICES.defaultPort;
  while (taken.has(port)) port++;
  return {
    networkId: network.id,
    publicHost,
    port,
    range: range === undefined ? automaticRange(tables, avoid) : checkedRange(tables, range),
    cover: [],
    keys,
    endpointId: "",
    groups: [],
    profiles: [],
    removedNames: [],
    revision: 0,
  };
}

function checkedRange(tables: Tables, range: string): string {
  requireOutsidePool(tables, range, "/range");
  requireNoHostsIn(tables, range, [], "/range");
  return chosenSubnet(tables, range, "/range");
}

/** The lowest free device range. @throws {Rejected} */
export function automaticRange(tables: Tables, avoid: readonly string[] = []): string {
  const pool = ipv4Prefix(DEVICES.pool);
  for (let offset = 0; offset < prefixSize(pool.length); offset += prefixSize(RANGE_LENGTH)) {
    const range = formatIpv4Prefix({ start: pool.start + offset, length: RANGE_LENGTH });
    if (avoid.some((prefix) => Cidr.parse(prefix).overlaps(Cidr.parse(range)))) continue;
    try {
      return checkedRange(tables, range);
    } catch (error) {
      if (!(error instanceof Rejected)) throw error;
    }
  }
  if (avoid.length > 0) return automaticRange(tables);
  reject(
    "pool-exhausted",
    `No /${RANGE_LENGTH} of ${DEVICES.pool} is free. Choose a device range with --range`,
  );
}
