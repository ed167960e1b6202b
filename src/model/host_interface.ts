import type { Id } from "../base/mod.ts";
import type { OpenPorts } from "./routes.ts";

/** Body of `PUT /v1/self/interfaces/{network}`. An existing interface keeps what is left out. */
export interface HostInterfaceRequest {
  /** The host's name on the network; by default the first label of its hostname. */
  readonly name?: string | undefined;
  /** By default a free address of the network. */
  readonly ip?: string | undefined;
  /** All ports of the host that the network may use, at most 64 ranges; by default none. */
  readonly openPorts?: readonly OpenPorts[] | undefined;
  /** Makes the host a Kubernetes node on this network, with a prefix for its pods. */
  readonly hasPods?: true | undefined;
  /** Continue even if the host would lose access to addresses that it uses in the network's routes and ranges. */
  readonly force?: boolean | undefined;
}

/** A host's own interface on a network. */
export interface HostInterface {
  /** Its endpoint. */
  readonly endpointId: Id;
  /** Its network. */
  readonly networkId: Id;
  /** Name of that network. */
  readonly networkName: string;
  /** The host's name on the network; null when the endpoint has lost it. */
  readonly name: string | null;
  /** Name of the link on the host: `ag-shop`. */
  readonly interface: string;
  /** Address without a length. */
  readonly ip: string;
  /** Prefix length of the network's subnet. */
  readonly prefixLength: number;
  /** Its IPv6 address, in a /64. Absent: the network has only IPv4. */
  readonly ip6?: string;
  /** The ports of the host that the network may use. They are ordered, and do not overlap. */
  readonly openPorts: readonly OpenPorts[];
  /** Whether the host is a node of Kubernetes on this network. */
  readonly hasPods: boolean;
  /** Whether the kernel has the interface. */
  readonly isUp: boolean;
  /** The address at which the host can ask for the network's names. */
  readonly nameServer: string;
  /** `ok`, or why the host's programs do not find these names, and what to do. */
  readonly names: string;
}
