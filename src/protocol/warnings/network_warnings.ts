/** Warnings that the `agent network` commands and `agent apply` share. */
import { type NetworkProtections, protectiveOptions, quote } from "../../base/mod.ts";
import type { Labels } from "../../model/mod.ts";
import { DEVICES } from "../devices/terms.ts";

/** Maximum number of routes that a warning lists. A fleet has one per shop. */
const MAX_LISTED_ROUTES = 3;

/** What does not extend to a network's new subnets by itself. */
export function growthWarnings(
  { name, multicast }: { readonly name: string; readonly multicast?: object | undefined },
  added: readonly string[],
  allRoutes: readonly { readonly prefix: string; readonly via?: string | null }[],
): string[] {
  if (added.length === 0) return [];
  // Devices get a warning of their own.
  const routes = allRoutes.filter(({ via }) => via !== DEVICES.endpointName);
  const subnets = added.join(", ");
  const warnings: string[] = [];
  if (routes.length > 0) {
    const listed = routes.slice(0, MAX_LISTED_ROUTES).map(({ prefix }) => prefix).join(", ");
    const more = routes.length > MAX_LISTED_ROUTES
      ? ` and ${routes.length - MAX_LISTED_ROUTES} more`
      : "";
    warnings.push(
      `Each LAN or VPN that has a route to ${name} also needs a route to ${subnets}, or it cannot reach workloads and services there. Check ${listed}${more}.`,
    );
  }
  if (multicast !== undefined) {
    warnings.push(
      `Subnet broadcasts do not cross between ${subnets} and the other subnets of ${name}. To reach all workloads, use 255.255.255.255 or a multicast group.`,
    );
  }
  return warnings;
}

/** Any label is valid, but `encrypted: true` among the labels of an unencrypted network is probably a misplaced option. */
export function labelWarnings(
  network: NetworkProtections & { readonly name: string },
  labels: Labels = {},
): string[] {
  return protectiveOptions(labels)
    .filter(({ key }) => (key === "encrypted" || key === "internal") && !network[key])
    .map(({ key }) => `${network.name} is not ${key}: ${quote(key)} is only a label here.`);
}
