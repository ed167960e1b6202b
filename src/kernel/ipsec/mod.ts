/**
 * Encrypts networks between hosts, with the kernel's IPsec.
 *
 * A rotation replaces the keys of a network without losing a packet:
 *
 * 1. The leader begins a new epoch, and sends its secret to every host on the network.
 * 2. Every host makes the SAs of the new epoch, and reports that it can receive with them.
 * 3. Every host sends to a peer with the new epoch as soon as that peer has reported it.
 * 4. The leader retires the old epoch when no host sends with it.
 * 5. Every host deletes the SAs of the old epoch.
 *
 * Contract:
 * - No packet of an encrypted network leaves this host in the clear, at no moment of a round. `round.ts` has
 *   the order that ensures it.
 * - No key is installed twice: the journal has it before the kernel.
 * - No nonce repeats under a key: `limits.ts` says what ends an SA before that.
 * - What cannot be set up in this order is not set up at all.
 *
 * ```ts
 * import { type DesiredIpsec, HostIpsec, type HostIpsecOptions } from "./mod.ts";
 *
 * async function round(options: HostIpsecOptions, desired: DesiredIpsec, setUpVxlan: () => void) {
 *   const ipsec = new HostIpsec(options);
 *   const note = (count: number) => console.log(`${count} operations`);
 *   await ipsec.look(desired);
 *   await ipsec.begin(note);
 *   for (const network of desired.networks) {
 *     const { beforeDevices, afterDevices } = ipsec.setUp(network, note);
 *     const failures = await beforeDevices();
 *     if (failures.length > 0) continue;
 *     setUpVxlan();
 *     await afterDevices();
 *   }
 *   await ipsec.sweep(note);
 * }
 * ```
 *
 * @module
 */
export type {
  DesiredEncryption,
  DesiredEpoch,
  DesiredHost,
  DesiredIpsec,
  DesiredPeer,
  DesiredRetained,
  IpsecNetwork,
} from "./desired.ts";
export {
  type GuardDrops,
  type GuardSide,
  guardTable,
  quotedPort,
  quotesUdp,
  readGuardDrops,
} from "./guard/guard_table.ts";
export {
  HostIpsec,
  type HostIpsecOptions,
  type IpsecPreview,
  type NetworkSteps,
  type Note,
} from "./host_ipsec.ts";
export type { KernelIpsecOptions } from "./kernel_ipsec.ts";
export { type KeyRing, NO_KEYS } from "./key_ring.ts";
export { IPPROTO_UDP } from "./operation.ts";
export { probeChacha, probeEncryption } from "./probe.ts";
export { mergeStatuses, statusWithoutPeers } from "./slots/merge_statuses.ts";
