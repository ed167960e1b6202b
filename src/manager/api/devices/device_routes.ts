import type { Id } from "../../../base/mod.ts";
import type { GrantedDevice, Network, StoredDevice } from "../../../model/mod.ts";
import { ApiProblem, type Route } from "../../../protocol/http/mod.ts";
import { DEVICES, isCutOffByOldHost, oldHostAdvice } from "../../../protocol/mod.ts";
import {
  allDevicesQuery,
  deviceNameQuery,
  deviceRenewal,
  deviceRequest,
  devicesQuery,
  deviceView,
} from "../../../protocol/schema/devices/device.ts";
import type { DeviceView, Page } from "../../../protocol/schema/mod.ts";
import { noQuery, nothing, pageOf as pageShapeOf } from "../../../protocol/schema/parts.ts";
import type { DeviceFinder } from "../../../protocol/trace/mod.ts";
import { noSuchDevice, valueOf } from "../../state/mod.ts";
import {
  type ClusterCall,
  type ClusterContext,
  clusterRoute,
  Found,
  submit,
} from "../cluster_context.ts";
import type { LeaderControl, View } from "../control.ts";
import { pageOf, type PageQuery } from "../page.ts";
import { adviseBlock, confirmTunnel } from "./confirmation.ts";
import { omittedKeyWarnings } from "./preshared_keys.ts";
import { statusesOf } from "./statuses.ts";
import { DeviceViews, NETWORK_IN_PATH } from "./views.ts";

const PATH = "/v1/networks/{network}/devices";

const add = clusterRoute({
  method: "POST",
  path: PATH,
  operationId: "addDevice",
  summary: "Add a device by its public key, and return its configuration",
  access: "operator",
  scope: "cluster",
  status: 201,
  problems: ["not-found", "name-taken", "in-use", "subnet-exhausted", "upgrade-needed"],
  body: deviceRequest,
  query: noQuery,
  reply: deviceView,
  handle: async (call) => {
    const { leader, network } = await open(call);
    const {
      name,
      publicKey,
      presharedKey,
      group = DEVICES.defaultGroup,
      lifetimeMs = DEVICES.defaultLifetimeMs,
      dns = true,
    } = call.body;
    const ids = {
      id: call.context.control.newId(),
      networkId: network.id,
      operatorId: operatorOf(call.context),
    };
    const value = await submit(call, {
      kind: "device.add",
      body: {
        ...ids,
        name,
        group,
        publicKey,
        lifetimeMs,
        dns,
        ...(presharedKey === null && { declinesPresharedKey: true }),
        ...(presharedKey && { presharedKey }),
      },
    });
    return { body: await viewOfGrant(leader, valueOf("device.add", value)) };
  },
});

const renew = clusterRoute({
  method: "POST",
  path: `${PATH}/renew`,
  operationId: "renewDevice",
  summary:
    "Restore a device's access, and optionally replace its key; its lifetime restarts unless `keepExpiry` is set",
  access: "operator",
  scope: "cluster",
  status: 200,
  conditional: "if-match",
  problems: ["not-found", "in-use", "revision-mismatch", "upgrade-needed"],
  body: deviceRenewal,
  query: noQuery,
  reply: deviceView,
  handle: async (call) => {
    const { leader, found, network } = await open(call);
    const { name, publicKey, presharedKey, lifetimeMs, keepExpiry } = call.body;
    const before = found.view.state.devices.get(network.id)?.named(name);
    const value = await submit(call, {
      kind: "device.renew",
      body: {
        networkId: network.id,
        name,
        operatorId: operatorOf(call.context),
        ...(publicKey !== undefined && { publicKey }),
        ...(presharedKey !== undefined && { presharedKey }),
        ...(lifetimeMs !== undefined && { lifetimeMs }),
        ...(keepExpiry && { keepExpiry }),
        ...found.revisionAsked(),
      },
    });
    const meanwhile = "Until it does, the device's previous key and expiry apply there.";
    const view = await viewOfGrant(leader, valueOf("device.renew", value), meanwhile);
    const warnings = [...view.warnings ?? [], ...omittedKeyWarnings(before, call.body, view)];
    if (view.state === "expired") {
      warnings.push(
        `${name} has expired. To extend its access, run: agent device renew ${network.name} ${name}`,
      );
    } else if (before?.ended?.reason === "blocked") {
      warnings.push(`${name} was blocked, and now has access again.`);
    }
    return { body: { ...view, warnings } };
  },
});

const remove = clusterRoute({
  method: "DELETE",
  path: PATH,
  operationId: "removeDevice",
  summary:
    "Remove a device and its rules; succeeds once the device host has confirmed, and can be repeated until then",
  access: "operator",
  scope: "cluster",
  status: 204,
  conditional: "if-match",
  problems: ["not-found", "not-confirmed", "revision-mismatch", "upgrade-needed"],
  body: nothing,
  query: deviceNameQuery,
  reply: nothing,
  handle: async (call) => {
    const { leader, found, network } = await open(call);
    const { name } = call.query;
    const body = { networkId: network.id, name, ...found.revisionAsked() };
    await submit(call, { kind: "device.remove", body }, { fieldOf: () => null });
    const unconfirmed = await confirmTunnel(leader, network.id, "required");
    if (unconfirmed.length === 0) return { body: undefined };
    throw new ApiProblem(
      "not-confirmed",
      `${name} was removed, but may still be connected. ${
        adviseBlock(unconfirmed, network.name, name)
      }. ` +
        "Repeat this command to check again",
    );
  },
});

const list = clusterRoute({
  method: "GET",
  path: PATH,
  operationId: "listDevices",
  summary: "List a network's devices, or show one with its configuration",
  access: "operator",
  scope: "cluster",
  status: 200,
  isTagged: true,
  problems: ["not-found"],
  body: nothing,
  query: devicesQuery,
  reply: pageShapeOf(deviceView),
  handle: async (call) => {
    const { leader, found: { view }, network } = await open(call);
    const views = new DeviceViews(view, network.id);
    const [{ name }, { revision }] = [call.query, views.devices.gateway];
    if (name === undefined) {
      return { body: await pageOfDevices(leader, view, views.devices.all(), call.query), revision };
    }
    const device = views.devices.named(name);
    if (device === undefined) throw new ApiProblem("not-found", noSuchDevice(network.name, name));
    const { items, next } = await pageOfDevices(leader, view, [device], call.query);
    return {
      body: { items: items.map((one) => ({ ...one, config: views.config(one) })), next },
      revision,
    };
  },
});

const listAll = clusterRoute({
  method: "GET",
  path: "/v1/devices",
  operationId: "listAllDevices",
  summary: "List the devices of all networks",
  access: "operator",
  scope: "cluster",
  status: 200,
  problems: [],
  body: nothing,
  query: allDevicesQuery,
  reply: pageShapeOf(deviceView),
  handle: async ({ context, query }) => {
    const leader = context.control.leader();
    const view = await leader.read();
    const devices = [...view.state.devices.values()].flatMap((table) => table.all());
    return { body: await pageOfDevices(leader, view, devices, query) };
  },
});

/** `/v1/devices` and `/v1/networks/{network}/devices`. */
export const deviceRoutes: readonly Route<ClusterContext>[] = [add, renew, list, listAll, remove];

/** Gives a trace the same view of a device as `agent device inspect`. */
export function deviceFinder(leader: LeaderControl): DeviceFinder {
  return async (networkId, nameOrIp) => {
    const view = leader.peek();
    const devices = view.state.devices.get(networkId);
    const stored = devices?.named(nameOrIp) ?? devices?.at(nameOrIp);
    if (stored === undefined) return undefined;
    const views = new DeviceViews(view, networkId);
    const access = views.access();
    const status = (await statusesOf(leader, views, [stored])).get(stored.id);
    return { device: views.device(stored, status), access, nowMs: view.stateTimeMs() };
  };
}

/** Reads the state, and finds the network in the path. */
async function open(
  call: ClusterCall<unknown, unknown>,
): Promise<{ readonly leader: LeaderControl; readonly found: Found; readonly network: Network }> {
  const leader = call.context.control.leader();
  const found = new Found(await leader.read(), call);
  return { leader, found, network: found.must(found.network(call.param, NETWORK_IN_PATH).object) };
}

function operatorOf({ principal }: ClusterContext): Id | null {
  return principal.kind === "operator" ? principal.id : null;
}

/** Waits for the device host, so that the file works at once. A failure is only a warning: an error would lose the caller's key. */
async function viewOfGrant(
  leader: LeaderControl,
  device: GrantedDevice,
  meanwhile = "",
): Promise<DeviceView> {
  const views = new DeviceViews(leader.peek(), device.networkId);
  const view = { ...views.device(device), config: views.config(device) };
  const { name } = views.network;
  const warnings = (await confirmTunnel(leader, device.networkId, "optional"))
    .map(({ reason }) => `${reason} ${meanwhile}`.trimEnd());
  if (views.host === undefined) {
    warnings.push(
      `${name} has no device host. To choose one, run: agent device enable ${name} --node NODE`,
    );
  }
  const { presharedKeySupport, host } = views;
  const hostname = host?.facts.hostname ?? null;
  if (isCutOffByOldHost({ hostname, presharedKeySupport }, view)) {
    warnings.push(`${device.name} cannot connect. ${oldHostAdvice(hostname)}`);
  }
  return { ...view, warnings };
}

async function pageOfDevices(
  leader: LeaderControl,
  view: View,
  devices: readonly StoredDevice[],
  query: PageQuery & { readonly status?: string | undefined },
): Promise<Page<DeviceView>> {
  const { items, next } = pageOf(devices, query, (device) => device);
  const parts = Map.groupBy(items, ({ networkId }) => networkId).entries().map(
    async ([networkId, own]) => {
      const views = new DeviceViews(view, networkId);
      const statuses = query.status === "true" ? await statusesOf(leader, views, own) : null;
      return own.map((device) => views.device(device, statuses?.get(device.id)));
    },
  );
  return {
    items: (await Promise.all(parts)).flat().sort((one, other) => one.id < other.id ? -1 : 1),
    next,
  };
}
