import {
  type Bytes,
  concatBytes,
  decodeUtf8,
  encodeBase64url,
  encodeUtf8,
  FormatError,
  type Id,
  isObject,
  itemOf,
  requireFormat,
  sha256,
} from "../../../base/mod.ts";
import type { ProjectedNetwork, Projection } from "../../../model/mod.ts";
import { BY_SPOKE, hasBorder, isMapped, projectedRoutersOf } from "../../../protocol/mod.ts";
import { PROJECTION_FILE } from "../../files/mod.ts";

const VERSION = 1;
/** That of a file with a network whose border is guarded. A program that knows no borders refuses it, and so runs none unguarded. */
const WITH_BORDER = 2;
/** The same for a mapped route, and for a spoke. */
const OF_SPOKES = 3;
/** The version of a file with a ban, an added subnet or a switchover. A program that would ignore them refuses the file. */
const OF_FLEETS = 4;
/** The version of the file of a router with a fixed source. A program that would ignore the source refuses the file. */
const WITH_SOURCE = 5;

/** Content of the file: a line with the format and a checksum, then this as a line. */
export interface ProjectionFile {
  /** The kernel's boot id when it was written. */
  readonly bootId: string;
  readonly projection: Projection;
  /** The revision of the cluster's state that it was made from. Release 0.3.0 stores none. */
  readonly revision?: number;
}

/** A file must not be used. The message continues "The file …", and quotes nothing: the file may have secrets. */
export class VoidFileError extends Error {
  override readonly name = "VoidFileError";
}

/** Equal contents give equal bytes. */
export function encodeProjectionFile(content: ProjectionFile): Bytes {
  const body = encodeUtf8(JSON.stringify(content));
  const v = versionOf(content.projection);
  const head = JSON.stringify({ v, sha256: checksumOf(body) });
  return concatBytes(encodeUtf8(`${head}\n`), body, encodeUtf8("\n"));
}

/** @throws {VoidFileError} */
export function decodeProjectionFile(bytes: Bytes): ProjectionFile {
  try {
    const [head = "", body = ""] = decodeUtf8(bytes).split("\n");
    const header: unknown = JSON.parse(head);
    if (isObject(header)) {
      const v = [WITH_BORDER, OF_SPOKES, OF_FLEETS, WITH_SOURCE].find((one) => one === header.v) ??
        VERSION;
      requireFormat(PROJECTION_FILE, header.v, v);
      if (header.v === v && header.sha256 === checksumOf(encodeUtf8(body))) return JSON.parse(body);
    }
  } catch (error) {
    if (error instanceof FormatError) {
      throw new VoidFileError("is from a different version of agent");
    }
  }
  throw new VoidFileError("is damaged");
}

function versionOf({ networks, sites, node }: Projection): number {
  if (networks.some((one) => setsSourceOn(one, node.id))) return WITH_SOURCE;
  if (networks.some((one) => one.banned ?? one.addedSubnets ?? one.switchover)) return OF_FLEETS;
  const hasSpoke = node.isSpoke || sites?.hosts.some(({ isSpoke }) => isSpoke) ||
    networks.some(({ endpoints }) => BY_SPOKE.all(endpoints).length > 0);
  if (hasSpoke || networks.some(({ routes = [] }) => routes.some(isMapped))) return OF_SPOKES;
  return networks.some(hasBorder) ? WITH_BORDER : VERSION;
}

function setsSourceOn({ routes = [], endpoints }: ProjectedNetwork, nodeId: Id): boolean {
  return routes.flatMap(projectedRoutersOf).some(({ source, endpointId }) =>
    source !== undefined && endpointId !== null && itemOf(endpoints, endpointId)?.nodeId === nodeId
  );
}

function checksumOf(body: Bytes): string {
  return encodeBase64url(sha256(body));
}
