import { type Clock, decodeBase32, isNamedAddress, messageOf } from "../../base/mod.ts";
import { Dialer, isUnknownRoot } from "../../lib/tls/mod.ts";
import type { FollowOptions } from "../../model/mod.ts";
import { fetchPinnedTrust, JoinError, resolveManager } from "../../protocol/trust/mod.ts";
import { HostError } from "../host_error.ts";
import { type Greeting, greetManager } from "./greet_manager.ts";
import type { IdentityStore } from "./identity.ts";
import type { Renewal } from "./renewal.ts";

/** Maximum time for the manager to answer: a person is waiting. */
const TIMEOUT_MS = 5_000;

interface Parts {
  readonly store: IdentityStore;
  readonly renewal: Renewal;
  readonly clock: Clock;
}

/**
 * Greets the manager that a person has named. The person vouches for the address, so its key need not be on record.
 *
 * @throws {HostError} `unavailable` when no manager of this cluster answers there
 */
export async function greetNamedManager(
  given: string,
  { root }: FollowOptions,
  parts: Parts,
): Promise<Greeting> {
  const address = await resolveManager(given, parts.clock).catch((cause) => {
    throw cause instanceof JoinError
      ? new HostError("unavailable", cause.message, { cause })
      : cause;
  });
  if (isNamedAddress(address)) {
    throw new HostError("invalid-value", "When using a proxy, specify the manager's IP address");
  }
  if (root !== undefined) await takeRoot(address, root, parts);
  const dialer = new Dialer({
    ...parts.store.readTls(),
    clock: parts.clock,
    onLaterRoots: () => {},
  });
  const { role, managers } = parts.store.readRecord();
  // A worker can do nothing with a manager whose certificate it refuses.
  const known = role === "manager" ? managers : [];
  const found = await greetManager(dialer, address, TIMEOUT_MS, known).finally(() =>
    dialer.closeAll()
  );
  if (!(found instanceof Error)) return found;
  const advice = isUnknownRoot(found)
    ? " If that manager was restored from a backup that predates a CA rotation, add --root " +
      "PIN, using the first pin that `agent ca status` shows on it"
    : "";
  throw new HostError("unavailable", found.message + advice, { cause: found });
}

async function takeRoot(address: string, pin: string, { renewal, clock }: Parts): Promise<void> {
  try {
    await renewal.renewAt({
      address,
      trust: await fetchPinnedTrust({ address, clock }, decodeBase32(pin)),
    });
  } catch (cause) {
    if (cause instanceof JoinError && cause.code !== "no-answer") {
      throw new HostError(
        "invalid-value",
        `The active root CA at ${address} does not match this pin. Use the first pin from ` +
          "`agent ca status` on that manager",
        { cause },
      );
    }
    throw new HostError("unavailable", messageOf(cause), { cause });
  }
}
