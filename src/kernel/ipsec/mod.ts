/**
 * Encrypts networks between hosts with the kernel's IPsec. Start with `round.ts`, which defines the order of changes.
 *
 * A rotation replaces a network's keys without losing a packet. Each generation of keys is an epoch:
 *
 * 1. The leader starts a new epoch, and sends its secret to every host on the network.
 * 2. Each host installs the new epoch's SAs, and reports that it can receive with them.
 * 3. Each host switches to the new epoch for a peer as soon as that peer has reported it.
 * 4. The leader retires the old epoch once no host sends with it.
 * 5. Each host deletes the old epoch's SAs.
 *
 * Guarantees:
 * - No packet of an encrypted network leaves this host in the clear, even while changes are being applied.
 * - No key is installed twice: each is recorded in the journal before it reaches the kernel.
 * - No nonce repeats under a key: `limits.ts` defines the limits that end an SA first.
 * - Anything that cannot be set up in the required order is not set up at all.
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
