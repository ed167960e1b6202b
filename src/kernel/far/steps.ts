/** The steps that only the far side has. They leave the thread: the first request of a kind may make the kernel load a module. */
import {
  type Connection,
  createLink,
  NetlinkError,
  type NewLink,
  type NftTable,
  type Request,
  setLink,
} from "../../lib/netlink/mod.ts";
import { CARRIER_PORT, CARRIER_VNI } from "../../protocol/mod.ts";
import { batch, HOST, type KeptTables, type Step, type StepContext } from "../access/mod.ts";
import { FAR_NAMESPACE as where } from "./names.ts";

/** What these steps work with. */
export interface FarContext extends StepContext {
  readonly live: { readonly xfrm: Connection; readonly tables: KeptTables };
  /** Names the programs that have a UDP port of the host. */
  readonly describeHolder: (port: number) => string;
}

/** One change that is due. */
export type FarStep = Step<FarContext>;

/** A request about a policy. */
export function toXfrm(request: Request): FarStep {
  const run = ({ live }: FarContext): Promise<void> => live.xfrm.requestOffThread(request);
  return { where, lines: [request.describe()], run };
}

/** Sets the guard's table. */
export function setGuard(table: NftTable): FarStep {
  const run = async ({ live }: FarContext): Promise<void> => void await live.tables.set([table]);
  return { where, lines: [`nft table ${table.family} ${table.name}`], run };
}

/** A carrier is made from the host's namespace, where its socket then stays. */
export function makeCarrier(link: NewLink): FarStep {
  const line = `link add ${link.name} type vxlan id ${CARRIER_VNI} dstport ${CARRIER_PORT}`;
  return {
    where,
    lines: [line],
    run: ({ open }) =>
      open(HOST).connection.requestOffThread(
        createLink({ ...link, namespaceFd: open(where).namespace.fd }),
      ),
    explain: (error) =>
      error instanceof NetlinkError && error.code === "EEXIST"
        ? `${line} failed: another VXLAN device uses the same VNI on UDP port ` +
          `${CARRIER_PORT}. Delete that device. Details: ${error.message}`
        : null,
  };
}

/** With this, a carrier takes its port. */
export function setUp(name: string, index: number): FarStep {
  return {
    ...batch(where, [setLink(index, { arp: false, up: true })]),
    lines: [`link set ${name} arp off up`],
    explain: (error, { describeHolder }) =>
      error instanceof NetlinkError && error.code === "EADDRINUSE"
        ? `UDP port ${CARRIER_PORT} is in use by ${describeHolder(CARRIER_PORT)}. Free the port`
        : null,
  };
}
