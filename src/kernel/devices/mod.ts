/**
 * The WireGuard tunnels through which laptops and phones reach a network. Only a device host loads this folder. Start
 * with `device_part.ts`.
 *
 * ```
 * laptop ═ UDP ═ agent_wg ─ namespace agent-NETWORK.devices ─ eth0 ═ network
 * ```
 *
 * The namespace is an ordinary endpoint that routes the device range. Each device is one WireGuard peer, which binds
 * its address to its key, and one set element, whose timeout ends its access.
 *
 * Guarantees:
 * - Devices can open connections, but cannot accept them. Without the filter, the tunnel has no route in either
 *   direction: see `filter.ts`.
 * - A tunnel that cannot be configured is set down and reported as a fault. It does not delay the rest of the host.
 * - A change to one device affects no other. Restarting the agent preserves the link and its sessions.
 *
 * ```ts
 * import type { DevicePart } from "./mod.ts";
 *
 * const obstacle = (devices: DevicePart, networkId: string) => devices.preflight(networkId, 51820);
 * ```
 *
 * @module
 */
export { DevicePart, type DevicePartOptions } from "./device_part.ts";
export type { LedgerFile } from "./ledger.ts";
