/**
 * A pure codec for configuring the kernel's WireGuard through generic netlink. Start with `requests.ts`.
 *
 * Guarantees:
 * - Requests go over a `Connection` whose generic netlink socket is in the link's namespace.
 * - Peers are changed one at a time. No request replaces the whole list, because that would end every session.
 * - Public keys are in base64, as `wg` prints them. A private key can be set, but is never decoded. A pre-shared key is `SecretBytes`.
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
