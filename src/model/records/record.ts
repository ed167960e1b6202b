import type { Id } from "../../base/mod.ts";
import type { TagCondition } from "../command.ts";

/** A DNS name that an operator has defined for the workloads and devices of one network. */
export interface DnsRecord {
  /** A name, or a wildcard such as `*.shop.example`. In lower case, without a final dot. */
  readonly name: string;
  /** IPv4 and IPv6 addresses, or the name of one workload, service or other record. */
  readonly to: readonly string[];
}

/** A record with its network. */
export interface NetworkRecord extends DnsRecord {
  /** The network whose workloads and devices resolve the record. */
  readonly networkId: Id;
}

/** The commands about DNS records. */
export interface RecordCommands {
  /** Creates a record, or replaces its target. */
  readonly "record.set": TagCondition & NetworkRecord;
  /** Deletes a record. */
  readonly "record.delete": TagCondition & Omit<NetworkRecord, "to">;
}
