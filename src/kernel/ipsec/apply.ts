import type { Slicer } from "../../base/mod.ts";
import type { NetlinkError, Request } from "../../lib/netlink/mod.ts";
import { UNWORN } from "./limits.ts";
import type { LiveIpsec } from "./live.ts";
import { formatIpsecOperation, type IpsecOperation } from "./operation.ts";
import { type IpsecPicture, saKey } from "./picture.ts";
import { type XfrmOperation, xfrmRequest } from "./requests.ts";

/** Maximum number of requests that are quicker to send at once than off the thread. */
const FEW = 16;

/** Maximum number of requests per part: encoding them and reading their acks takes a few ms. */
const MANY = 500;

/** Sends requests that do not make the kernel load modules: a few at once, many off the thread. */
export async function sendAll(
  live: LiveIpsec,
  slicer: Slicer,
  requests: readonly Request[],
): Promise<readonly (NetlinkError | null)[]> {
  if (requests.length <= FEW) return live.connection.batch(requests);
  return await sendOffThread(live, slicer, requests);
}

/** Sends requests off the thread: many, or those that may make the kernel load modules. */
export async function sendOffThread(
  live: LiveIpsec,
  slicer: Slicer,
  requests: readonly Request[],
): Promise<readonly (NetlinkError | null)[]> {
  return await slicer.offThread(() => live.connection.batchOffThread(requests));
}

/**
 * Does operations on policies, and limits and deletes SAs. It tries all, even after a failure.
 *
 * @returns why some were not done
 */
export async function applyXfrm(
  live: LiveIpsec,
  slicer: Slicer,
  operations: readonly XfrmOperation[],
): Promise<readonly string[]> {
  const failures: string[] = [];
  for (let start = 0; start < operations.length; start += MANY) {
    const part = operations.slice(start, start + MANY);
    const results = await sendAll(live, slicer, part.map(xfrmRequest));
    for (const [place, operation] of part.entries()) {
      const error = results[place] ?? null;
      if (error === null || isGoneAlready(operation, error)) {
        recordOperation(live.picture, operation);
      } else failures.push(`${formatIpsecOperation(operation)} failed: ${error.message}`);
    }
    if (part.length > FEW) await slicer.pause();
  }
  return failures;
}

function isGoneAlready({ kind }: XfrmOperation, { code }: NetlinkError): boolean {
  return kind.startsWith("delete-") && (code === "ENOENT" || code === "ESRCH");
}

/** Updates the picture after an operation on policies or SAs. */
export function recordOperation(picture: IpsecPicture, operation: IpsecOperation): void {
  switch (operation.kind) {
    case "set-block": {
      const { slot, ...place } = operation.block;
      return picture.setPolicy({ kind: "block", slot, right: true, place });
    }
    case "delete-block": {
      const { slot, ...place } = operation.block;
      return picture.removePolicy({ kind: "block", slot, right: true, place });
    }
    case "set-policy": {
      const { slot, ...place } = operation.policy;
      return picture.setPolicy({ kind: "peer", slot, right: true, place });
    }
    case "delete-policy": {
      const { slot, ...place } = operation.policy;
      return picture.removePolicy({ kind: "peer", slot, right: true, place });
    }
    case "delete-stray": {
      const { policy: place } = operation;
      return picture.removePolicy({ kind: "stray", slot: null, right: false, place });
    }
    case "add-sa":
    case "fill-sa": {
      const { source, destination, spi, slot, port } = operation.sa;
      return picture.setSa({ source, destination, spi, slot, port, larval: false, ...UNWORN });
    }
    case "limit-sa": {
      const found = picture.sas(operation.sa.slot).get(saKey(operation.sa));
      const limits = operation.limits.hardPackets === undefined ? "soft" : "hard";
      return found && picture.setSa({ ...found, limits });
    }
    case "delete-sa":
      return picture.removeSa(operation.slot, operation.place);
    default:
      return;
  }
}
