import {
  type Bytes,
  type Clock,
  equalBytes,
  type Id,
  isNamedAddress,
  messageOf,
  parseNamedAddress,
  pause,
} from "../../base/mod.ts";
import {
  clusterIdOfRoot,
  rootMatchesPin,
  RootRejectedError,
  type ShownRoots,
  successorsOf,
  type Trust,
} from "../../lib/ca/mod.ts";
import {
  blameProxy,
  decodeShownRoots,
  dialTargetsOf,
  fetchRootUnverified,
  type LookUp,
  TlsDialError,
} from "../../lib/tls/mod.ts";
import { DEFAULT_SETTINGS, UNNAMED_LEVEL } from "../mod.ts";
import { JoinError } from "./node_error.ts";

/** How long a manager may take to show its roots. */
const TIMEOUT_MS = 10_000;
/** How long the IPv4 addresses of a name are tried alone. The answer chooses a joining host's underlay, which chance should not. */
const IPV4_LEAD_MS = 250;

/** The manager that a token is used at. */
export interface FirstManager {
  /** `192.0.2.1:7443`. */
  readonly address: string;
  /** Time. */
  readonly clock: Clock;
  /** Aborts the exchange. */
  readonly signal?: AbortSignal;
}

/**
 * Replaces a manager's name by that of its addresses at which a manager answers first. Any other text stays as it
 * is, and so does a name that a proxy resolves. The name proves nothing: the token's pin or the certificate identifies the cluster.
 *
 * @param options.pin skips the managers of other clusters, unless the name has no others
 * @throws {JoinError} `no-answer`
 */
export async function resolveManager(
  given: string,
  clock: Clock,
  { lookUp, pin }: { readonly lookUp?: LookUp; readonly pin?: Uint8Array | undefined } = {},
): Promise<string> {
  if (!isNamedAddress(given)) return given;
  const { address: named, host: name } = parseNamedAddress(given, DEFAULT_SETTINGS.controlPort);
  const found = new AbortController();
  const foreign: string[] = [];
  try {
    const addresses = await dialTargetsOf(named, lookUp);
    return await Promise.any(addresses.map(async (address) => {
      if (address.startsWith("[") && addresses.some((other) => !other.startsWith("["))) {
        await pause(clock, IPV4_LEAD_MS, found.signal);
      }
      const { shown } = await fetchRoots({ address, clock, signal: found.signal });
      if (pin === undefined || showsPin(shown, pin)) return address;
      // The caller then refuses this manager with the full reason.
      if (foreign.push(address) === addresses.length) return address;
      throw new Error(`${address} is a manager of a different cluster`);
    }));
  } catch (cause) {
    if (cause instanceof TlsDialError) throw new JoinError("no-answer", cause.message, { cause });
    if (!(cause instanceof AggregateError)) throw cause;
    throw new JoinError("no-answer", `${name}: ${cause.errors.map(messageOf).join(". ")}`, {
      cause,
    });
  } finally {
    found.abort();
  }
}

function showsPin({ roots, replaced }: ShownRoots, pin: Uint8Array): boolean {
  return [...roots, ...replaced.map(({ root }) => root)].some((root) => rootMatchesPin(root, pin));
}

/** Fetches a manager's roots, and trusts the one that has this pin. @throws {JoinError} */
export async function fetchPinnedTrust(
  manager: FirstManager,
  pin: Uint8Array,
): Promise<Trust> {
  const { root, clusterId } = checkPin((await fetchRoots(manager)).shown, pin, manager);
  return { clusterId, roots: [root] };
}

/** Nothing in the answer is verified. A forged port or level only makes the join fail. */
export async function fetchRoots(
  options: FirstManager,
): Promise<{ readonly shown: ShownRoots; readonly probePort: number; readonly level: number }> {
  let body: Bytes, serverCertificate: Bytes;
  try {
    ({ body, serverCertificate } = await fetchRootUnverified({
      address: options.address,
      timeoutMs: TIMEOUT_MS,
      clock: options.clock,
      ...(options.signal && { signal: options.signal }),
    }));
  } catch (error) {
    if (!(error instanceof TlsDialError)) throw error;
    throw new JoinError("no-answer", error.message, { cause: error });
  }
  const shown = decodeShownRoots(body);
  if (shown !== null) {
    const { plainVxlanPort, level = UNNAMED_LEVEL } = JSON.parse(new TextDecoder().decode(body));
    return {
      shown,
      probePort: Number(plainVxlanPort ?? DEFAULT_SETTINGS.plainVxlanPort),
      level: Number(level),
    };
  }
  const stranger = new TlsDialError(
    "peer-rejected",
    options.address,
    `The server at ${options.address} is not a manager of an agent cluster`,
  );
  throw new JoinError("no-answer", blameProxy(stranger, serverCertificate).message);
}

/**
 * The roots to which a join token's pin leads. A token with approval outlasts its root, and only the leader knows which tokens do.
 * So the cross-certificates of a replaced root are followed.
 *
 * @throws {JoinError} when it leads to none
 */
export function followPin(shown: ShownRoots, pin: Uint8Array, options: FirstManager): Trust {
  const replaced = shown.replaced.map(({ root }) => root);
  const { root, clusterId } = checkPin(
    { roots: [...shown.roots, ...replaced], replaced: [] },
    pin,
    options,
  );
  const pinned = { clusterId, roots: [root] };
  if (!replaced.some((one) => equalBytes(one, root))) return pinned;
  return { clusterId, roots: [...successorsOf(pinned, shown), root] };
}

/** The shown root that has this pin. @throws {JoinError} when none has */
function checkPin(
  shown: ShownRoots,
  pin: Uint8Array,
  options: FirstManager,
): { readonly root: Bytes; readonly clusterId: Id } {
  try {
    if (shown.replaced.some(({ root }) => rootMatchesPin(root, pin))) {
      throw new JoinError(
        "refused",
        `The token is revoked: ${options.address} reports that the cluster's root CA was ` +
          "replaced. Nothing secret was sent. Create a new token on a manager",
      );
    }
    const root = shown.roots.find((one) => rootMatchesPin(one, pin));
    if (root !== undefined) return { root, clusterId: clusterIdOfRoot(root) };
  } catch (error) {
    if (!(error instanceof RootRejectedError)) throw error;
  }
  throw new JoinError(
    "wrong-pin",
    `${options.address} presented a root certificate that does not match the token: either ` +
      "the token is for a different cluster, or the connection is being intercepted. " +
      "Nothing secret was sent",
  );
}
