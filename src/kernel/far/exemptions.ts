/**
 * A NAT may give a far host any port (RFC 4787, section 4.2.1), also that of an encrypted network. The network's block would
 * then drop the carrier's packets to that host. So each block has a policy before it that lets the carrier's port pass.
 *
 * A network sends only from its own port, so none of its packets matches. The table of the second guard looks at the VNI.
 */
import { Cidr, IpAddress, type IpFamily } from "../../base/mod.ts";
import {
  Connection,
  deletePolicy,
  dumpPolicies,
  getPolicy,
  NetlinkError,
  type NewPolicy,
  replacePolicy,
  type Request,
  throwIfRefused,
} from "../../lib/netlink/mod.ts";
import { CARRIER_PORT } from "../../protocol/mod.ts";
import type { Host } from "../access/mod.ts";
import { IPPROTO_UDP } from "../ipsec/mod.ts";

/** After the policies of peers, and before the blocks. */
const PRIORITY = 500;

/** A port that the host's policies block. */
export interface BlockedPort {
  readonly family: IpFamily;
  readonly port: number;
}

/** Keeps these policies in the host's namespace. */
export class CarrierExemptions {
  readonly #host: Host;
  /** Those that the kernel may have; null: it has not been read. */
  #known: readonly BlockedPort[] | null = null;

  constructor(host: Host) {
    this.#host = host;
  }

  /** Makes the kernel have exactly these. @returns what was done @throws {NetlinkError} */
  async correct(
    wanted: readonly BlockedPort[],
    pause: () => Promise<void>,
  ): Promise<readonly Request[]> {
    if (wanted.length === 0 && this.#known?.length === 0) return [];
    using opened = new DisposableStack();
    const namespace = opened.adopt(this.#host.openHostNamespace(), (one) => one.close());
    const xfrm = opened.adopt(
      new Connection(this.#host.openXfrmTransport(namespace)),
      (one) => one.close(),
    );
    const known = this.#known ?? await findAll(xfrm, pause);
    const surplus = known.filter(({ family, port }) =>
      !wanted.some((one) => one.family === family && one.port === port)
    );
    const requests = [
      ...surplus.map(policyOf).filter((policy) => isThere(xfrm, policy)).map(deletePolicy),
      ...wanted.map(policyOf).filter((policy) => !isThere(xfrm, policy)).map(replacePolicy),
    ];
    this.#known = null;
    if (requests.length > 0) throwIfRefused(xfrm.batch(requests));
    this.#known = wanted;
    return requests;
  }
}

function policyOf({ family, port }: BlockedPort): NewPolicy {
  const any = new Cidr(new IpAddress(family, 0n), 0);
  const ports = { sourcePort: CARRIER_PORT, destinationPort: port };
  return {
    direction: "out",
    selector: { source: any, destination: any, protocol: IPPROTO_UDP, ...ports, index: null },
    priority: PRIORITY,
    action: "allow",
  };
}

async function findAll(xfrm: Connection, pause: () => Promise<void>): Promise<BlockedPort[]> {
  const policies = await xfrm.dumpInParts(dumpPolicies(), pause);
  return policies.flatMap(({ priority, selector: { source, sourcePort, destinationPort: port } }) =>
    priority === PRIORITY && sourcePort === CARRIER_PORT && typeof port === "number"
      ? [{ family: source.family, port }]
      : []
  );
}

function isThere(xfrm: Connection, policy: NewPolicy): boolean {
  try {
    xfrm.get(getPolicy(policy));
    return true;
  } catch (error) {
    if (error instanceof NetlinkError && error.code === "ENOENT") return false;
    throw error;
  }
}
