import type { NftTable, NftTableId } from "../../lib/netlink/mod.ts";
import type { Desired, DesiredEndpoint, DesiredNetwork } from "../round/mod.ts";

/** A filter in the host's namespace, or in `agent_far`. */
export interface HostFilter {
  readonly table: NftTableId;
  /** The namespace, for messages. Absent: `host`. */
  readonly where?: string;
  /** Names it in messages. */
  readonly title: string;
  /**
   * Null when nothing needs it. It changes nothing.
   *
   * @param how `anew`: it neither uses nor replaces what earlier calls have built
   */
  build(desired: Desired, how?: "anew"): NftTable | null;
  /** Whether an endpoint must not be attached without the table. Pure. */
  guards(endpoint: DesiredEndpoint, network: DesiredNetwork): boolean;
}
