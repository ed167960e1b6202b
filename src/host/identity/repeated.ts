/**
 * Whether a membership is what a repeated `agent init` or `agent join` asks for.
 *
 * @module
 */
import { type Bytes, Cidr, type Clock, decodeUtf8 } from "../../base/mod.ts";
import { clusterIdOfRoot, pemToCertificates, rootMatchesPin } from "../../lib/ca/mod.ts";
import type { Labels, NodeAddresses } from "../../model/mod.ts";
import { DEFAULT_SETTINGS, siteOf } from "../../protocol/mod.ts";
import { fetchRoots, JoinError } from "../../protocol/trust/mod.ts";
import type { NodeFiles } from "../ports.ts";
import { type NodeRecord, ROOTS_FILE } from "./identity.ts";
import { parseTokenText } from "./join.ts";

/** The options of the command. One that is not given contradicts nothing. */
export interface AskedMembership {
  /** Whether the command is `agent init`. */
  readonly founds: boolean;
  /** Parsed, so that they compare as text. */
  readonly addresses: Partial<NodeAddresses>;
  /** The cluster's address pool. */
  readonly pool?: string | undefined;
  /** The node's site. */
  readonly site?: string | undefined;
  /** Each with a port. */
  readonly publicAddresses?: readonly string[];
  /** Labels of the node. */
  readonly labels?: Labels;
}

/** How the membership differs from what is asked, and what to do; null: it does not. */
export function contradictionOf(record: NodeRecord, asked: AskedMembership): string | null {
  const { controlAddress = record.controlAddress, vtepAddress = record.vtepAddress } =
    asked.addresses;
  const { addressPool = DEFAULT_SETTINGS.addressPool, joinLabels } = record;
  if (asked.founds && (record.role === "worker" || joinLabels !== undefined)) {
    return "this host joined the cluster instead of creating it. " +
      "To create a new cluster, run `agent leave` first";
  }
  if (controlAddress !== record.controlAddress) {
    return `its address is ${record.controlAddress}, not ${controlAddress}. Change it with ` +
      "`agent advertise`";
  }
  if (vtepAddress !== record.vtepAddress) {
    return `its VTEP address is ${record.vtepAddress}, not ${vtepAddress}. Change it with ` +
      "`agent advertise`";
  }
  if (asked.pool !== undefined && `${Cidr.parse(asked.pool)}` !== addressPool) {
    return `the cluster's pool is ${addressPool}, not ${asked.pool}. Change it with ` +
      "`agent settings set address-pool=CIDR`";
  }
  if (asked.site !== undefined && asked.site !== siteOf(record)) {
    return `its site is ${siteOf(record)}, not ${asked.site}. Change it with ` +
      "`agent node update` on a manager";
  }
  const address = asked.publicAddresses?.find((one) => !record.firstPublicAddresses?.includes(one));
  if (address !== undefined) {
    return `it was not set up with the public address ${address}. Omit it here, and set it with ` +
      "`agent node update` on a manager";
  }
  const label = Object.entries(asked.labels ?? {}).find(([key, value]) =>
    joinLabels?.[key] !== value
  );
  if (label === undefined) return null;
  return `it did not join with the label ${label.join("=")}. Omit it here, and set it with ` +
    "`agent node update` on a manager";
}

/**
 * Whether a join token is of this member's cluster, even if it is used up or has expired. Only for a token of a root
 * that the host does not trust, a manager is asked: it also knows the roots that were replaced. No secret is sent.
 *
 * @param manager gives the address of that manager
 * @throws {JoinError} `bad-token` or `no-answer`
 */
export async function isTokenOfCluster(
  token: string,
  member: { readonly clusterId: string; readonly files: NodeFiles; readonly clock: Clock },
  manager: () => Promise<string>,
): Promise<boolean> {
  const { pin } = parseTokenText(token);
  if (rootsIn(member.files).some((root) => rootMatchesPin(root, pin))) return true;
  const { shown } = await fetchRoots({ address: await manager(), clock: member.clock });
  return [...shown.roots, ...shown.replaced.map(({ root }) => root)]
    .some((root) => rootMatchesPin(root, pin) && clusterIdOfRoot(root) === member.clusterId);
}

/**
 * Whether a member may start its agent, given the result of {@linkcode isTokenOfCluster}. The agent does not use the token, so
 * an unreachable manager must not keep it from starting.
 *
 * @throws {JoinError} `bad-token`
 */
export async function mayStartWith(
  check: Promise<boolean>,
  warn: (text: string) => void,
): Promise<boolean> {
  try {
    return await check;
  } catch (error) {
    if (!(error instanceof JoinError) || error.code === "bad-token") throw error;
    warn(
      `Starting with the existing membership, because the token cannot be checked: ${error.message}`,
    );
    return true;
  }
}

/** None if the file is damaged: the agent says so when it starts. */
function rootsIn(files: NodeFiles): readonly Bytes[] {
  try {
    return pemToCertificates(decodeUtf8(files.read(ROOTS_FILE) ?? new Uint8Array()));
  } catch {
    return [];
  }
}
