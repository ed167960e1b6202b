import { messageOf, present, type Slicer } from "../../base/mod.ts";
import { slotOfReqid } from "../../lib/esp/mod.ts";
import { deleteSa, getSa, NetlinkError, type Request, type Sa } from "../../lib/netlink/mod.ts";
import { sendAll, sendOffThread } from "./apply.ts";
import type { SaKeys } from "./keys.ts";
import type { LiveIpsec } from "./live.ts";
import { formatIpsecOperation, type SaOperation } from "./operation.ts";
import { readPictureSa } from "./picture.ts";
import { saRequest } from "./requests.ts";
import type { DesiredSa } from "./slots/desired_sa.ts";
import type { DesiredSlot } from "./slots/desired_slots.ts";

/** Maximum number of SAs per part: deriving and encoding their keys takes a few ms. */
const PART = 128;

/** What {@linkcode installSas} works with. */
export interface InstallContext {
  readonly live: LiveIpsec;
  readonly slicer: Slicer;
  readonly keys: SaKeys;
  /** By slot. */
  readonly slots: ReadonlyMap<number, DesiredSlot>;
}

/**
 * Makes SAs. First it writes them to the journal, then it sends them to the kernel. The picture has the
 * result.
 *
 * @returns why some were not made, except pairs that have to stay closed
 */
export async function installSas(
  context: InstallContext,
  operations: readonly SaOperation[],
): Promise<readonly string[]> {
  const failures: string[] = [];
  for (let start = 0; start < operations.length; start += PART) {
    failures.push(...await installPart(context, operations.slice(start, start + PART)));
    await context.slicer.pause();
  }
  return failures;
}

async function installPart(
  context: InstallContext,
  operations: readonly SaOperation[],
): Promise<readonly string[]> {
  const { live, slicer, keys } = context;
  const failures: string[] = [];
  const ready: { readonly operation: SaOperation; readonly request: Request }[] = [];
  for (const operation of operations) {
    try {
      ready.push({ operation, request: requestOf(context, operation) });
    } catch (error) {
      failures.push(explain(operation, error));
    }
  }
  try {
    keys.record(ready.map(({ operation }) => operation.sa));
  } catch (error) {
    return [...failures, `cannot write the key journal: ${messageOf(error)}`];
  }
  const requests = ready.map(({ request }) => request);
  // The very first SA makes the kernel load modules.
  const results = live.picture.slots.length === 0
    ? await sendOffThread(live, slicer, requests)
    : await sendAll(live, slicer, requests);
  for (const [place, { operation }] of ready.entries()) {
    const error = results[place] ?? null;
    const failure = error === null
      ? done(context, operation.sa)
      : resolve(context, operation, error);
    if (failure !== null) failures.push(failure);
  }
  return failures;
}

function requestOf({ keys, slots }: InstallContext, { kind, sa }: SaOperation): Request {
  const key = keys.derive(present(slots.get(sa.slot), "The desired state of the slot"), sa);
  return saRequest(sa, key, kind === "add-sa" ? "add" : "fill");
}

function done({ live }: InstallContext, sa: DesiredSa): null {
  live.recordInstalled(sa);
  return null;
}

/** Handles a request that has failed, or may have: looks at what the kernel has, and decides again. */
function resolve(
  context: InstallContext,
  operation: SaOperation,
  error: NetlinkError,
): string | null {
  const { live, keys } = context;
  const { sa } = operation;
  if (error.code === "ENOBUFS") return resolveLost(context, sa);
  if (error.code !== "EEXIST" && error.code !== "ESRCH") {
    keys.noteRefused(sa);
    return explain(operation, error);
  }
  const there = look(live, sa);
  if (there === null) return again(context, { kind: "add-sa", sa });
  const found = readPictureSa(there);
  if (found?.slot !== sa.slot) {
    keys.noteRefused(sa);
    return explain(
      operation,
      "it conflicts with an SA that does not belong to the agent. Delete that SA",
    );
  }
  if (there.larval) return again(context, { kind: "fill-sa", sa });
  // The SA has our reqid, but is not the one that was requested. The journal already says that the requested
  // one is here, so delete this one before it is taken for that. The pair waits for a new key.
  const [refusal] = live.connection.batch([deleteSa(there)]);
  live.picture.removeSa(sa.slot, sa);
  return (refusal ?? null) === null ? null : explain(operation, refusal);
}

/**
 * Handles a lost answer. An SA that is there is ours. One that is not may have been there for a moment, so
 * its key counts as used.
 */
function resolveLost(context: InstallContext, sa: DesiredSa): null {
  const there = look(context.live, sa);
  return there !== null && slotOfReqid(there.reqid) === sa.slot && !there.larval
    ? done(context, sa)
    : null;
}

/** Tries again after a refusal by the kernel: the key is in the journal, but was not used. */
function again(context: InstallContext, operation: SaOperation): string | null {
  const { live, keys } = context;
  const { sa } = operation;
  const [error = null] = live.connection.batch([requestOf(context, operation)]);
  if (error === null) return done(context, sa);
  if (error.code === "ENOBUFS") return resolveLost(context, sa);
  keys.noteRefused(sa);
  return explain(operation, error);
}

function look(live: LiveIpsec, sa: DesiredSa): Sa | null {
  try {
    return live.connection.get(getSa(sa));
  } catch (error) {
    if (error instanceof NetlinkError && error.code === "ESRCH") return null;
    throw error;
  }
}

function explain(operation: SaOperation, error: unknown): string {
  return `${formatIpsecOperation(operation)} failed: ${messageOf(error)}`;
}
