import type { NftTable, NftTableId } from "../../lib/netlink/mod.ts";
import type { DesiredNetwork } from "../round/mod.ts";

/** A table that some sandboxes have. It guards nothing, so a kernel that refuses it causes a fault and no more. */
export interface SandboxTable {
  readonly id: NftTableId;
  readonly faultCode: "no-pieces" | "no-echo";
  /** Its chains end with their devices, of which nf_tables does not notify. So each round of its sandbox reads it. */
  readonly isOnDevices?: true;
  /** Null: the network needs none. */
  readonly build: (network: DesiredNetwork, hasLink: (name: string) => boolean) => NftTable | null;
}
