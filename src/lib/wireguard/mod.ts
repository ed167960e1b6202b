/**
 * A pure codec for the kernel's WireGuard, which is configured through generic netlink.
 *
 * Contract:
 * - Requests go over a `Connection` with a generic netlink socket in the link's namespace.
 * - Peers change one at a time. Replacing the list would end every session, so no request does that.
 * - Public keys are in base64, as `wg` prints them. A private key goes in and is never decoded.
 *
 * ```ts
 * import type { Connection } from "../netlink/mod.ts";
 * import { deletePeer, getWireGuardFamily } from "./mod.ts";
 *
 * function example(connection: Connection, publicKey: string) {
 *   const link = { familyId: connection.get(getWireGuardFamily()), name: "wg0" };
 *   connection.request(deletePeer(link, publicKey));
 * }
 * ```
 *
 * @module
 */
export {
  deletePeer,
  dumpWireGuard,
  getWireGuardFamily,
  setListener,
  setPeer,
  type WireGuardLink,
} from "./requests.ts";
export { joinWireGuardDump, type WireGuardPeer, type WireGuardState } from "./state.ts";
