/**
 * Tracks this host on the network between hosts: its addresses and their changes, the facts that it reports, and its
 * part in path checks. Start with `address_watch.ts`, which lists the steps of an address change.
 *
 * ```ts
 * import { parseGivenAddress } from "./mod.ts";
 *
 * parseGivenAddress("192.0.2.1", 7443).address; // "192.0.2.1:7443"
 * ```
 *
 * @module
 */
export { AddressWatch } from "./address_watch.ts";
export {
  AddressError,
  changeAddresses,
  chooseAddresses,
  givenAddresses,
  MissingAddressError,
  noteOnChoice,
  parseGivenAddress,
} from "./addresses.ts";
export { ControlPort } from "./control_port.ts";
export { Announcements } from "./announcements.ts";
export { HostDescription } from "./describe.ts";
export { managerAddressOf } from "./manager_address.ts";
export { OwnAddresses } from "./own_addresses.ts";
export { checkAsOrdered } from "./pair_checks.ts";
export { checkPublicAddresses, publicAddressesOf } from "./public_addresses.ts";
export { PathWatch } from "./path_watch.ts";
export { namedPaths, publicCleartextFaults } from "./site_facts.ts";
export { transportProbesOn } from "./transport_probes.ts";
