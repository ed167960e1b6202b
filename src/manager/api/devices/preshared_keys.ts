/** No change takes a device's pre-shared key away, or makes it useless, without saying so. */
import type { Node, StoredDevice } from "../../../model/mod.ts";
import { ApiProblem } from "../../../protocol/http/mod.ts";
import { namesOfDevices, oldHostAdvice } from "../../../protocol/mod.ts";
import type { DeviceRenewal, DeviceView } from "../../../protocol/schema/mod.ts";
import type { DeviceViews } from "./views.ts";

/** Refuses a move to a host that would cut off devices. @throws {ApiProblem} */
export function requireNoCutOff(views: DeviceViews, node: Node): void {
  const devices = views.cutOffOn(node);
  if (devices.length === 0) return;
  const { hostname } = node.facts;
  throw new ApiProblem(
    "upgrade-needed",
    `${hostname} runs a release before 0.9.0, so these devices with a pre-shared key could not connect: ${
      namesOfDevices(views.network.name, devices)
    }. Upgrade ${hostname}, choose another host, or use --force`,
  );
}

/** Names the devices that the current device host cuts off. */
export function cutOffWarnings(views: DeviceViews): string[] {
  const { host, network } = views;
  const devices = host === undefined ? [] : views.cutOffOn(host);
  return devices.length === 0 ? [] : [
    `These devices cannot connect: ${namesOfDevices(network.name, devices)}. ` +
    oldHostAdvice(host?.facts.hostname ?? null),
  ];
}

/** For a new file that lacks the pre-shared key of the previous one, although the caller did not ask for that. */
export function omittedKeyWarnings(
  before: StoredDevice | undefined,
  { publicKey, presharedKey }: DeviceRenewal,
  { name, hasPresharedKey }: DeviceView,
): string[] {
  if (before?.presharedKey === undefined) return [];
  if (publicKey === undefined || presharedKey !== undefined) return [];
  return [
    hasPresharedKey
      ? `${name} keeps its pre-shared key, which cannot be shown again. Copy the PresharedKey line from its old file to the end of the new one.`
      : `${name} no longer has a pre-shared key, because none came with its new public key.`,
  ];
}
