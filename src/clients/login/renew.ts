import { decodeBase64url, encodeUtf8, isObject, pause } from "../../base/mod.ts";
import { certificateToPem } from "../../lib/ca/mod.ts";
import { systemClock as clock } from "../../lib/sys/mod.ts";
import {
  Dialer,
  type DialerOptions,
  type DialRequest,
  type DialResponse,
  TlsDialError,
} from "../../lib/tls/mod.ts";
import type { LoginReply } from "../../model/mod.ts";
import { NOT_LEADING } from "../../protocol/mod.ts";
import {
  dialAddressOf,
  ManagerKeys,
  ManagerRoutes,
  type ShownKey,
} from "../../protocol/trust/mod.ts";
import type { Login } from "./files.ts";
import { LoginError } from "./login_error.ts";

/** How long to wait for one manager. */
const TRY_MS = 3_000;
/** How long to wait before all managers are asked again. */
export const PAUSE_MS = 200;
/** How long to look for a leader: longer than an election. */
export const DEADLINE_MS = 10_000;

/** A login with a new certificate, and the answer that it came from. */
export interface Renewed {
  readonly login: Login;
  readonly reply: LoginReply;
}

/**
 * Finds the leader, and gets a certificate, the roots and the managers from it. It shows no certificate, so it
 * works whatever has become of the old one.
 *
 * @param secret of a token, base64url; only the first time
 * @throws {LoginError} when the leader refuses, or none answers
 */
export async function renew(login: Login, secret?: string): Promise<Renewed> {
  const keys = new ManagerKeys(() => login.managers, clock);
  const screening = login.managers.length > 0 && { screen: screenBy(keys) };
  const routes = new ManagerRoutes(() => login.managers, () => login.givenAddress);
  const dialer = new Dialer({
    routeOf: (address) => routes.routeOf(address),
    identity: null,
    trust: login.trust,
    clock,
    onLaterRoots: () => {},
    ...screening,
  });
  try {
    return await askLeader({ login, keys, routes, dialer }, secret);
  } finally {
    dialer.closeAll();
    keys.close();
  }
}

/** Refuses unknown keys. A login is idle most of the time, so it cannot know that no manager has departed. */
export function screenBy(keys: ManagerKeys): NonNullable<DialerOptions["screen"]> {
  return async (peer, address) =>
    await keys.prove(peer, address) || keys.knows(peer)
      ? null
      : "its key does not belong to a manager known to this login";
}

/** The address under which a dialer knows the last leader. */
export function leaderOf({ leader, leaderId, managers }: Login): string {
  const manager = managers.find(({ id }) => id === leaderId);
  return manager === undefined ? leader : dialAddressOf(manager);
}

/** One search for the leader. */
interface Search {
  readonly login: Login;
  readonly keys: ManagerKeys;
  readonly routes: ManagerRoutes;
  readonly dialer: Dialer;
}

async function askLeader(search: Search, secret: string | undefined): Promise<Renewed> {
  const { login, routes, dialer } = search;
  const body = encodeUtf8(JSON.stringify({ csr: login.csr, secret }));
  const request = {
    method: "POST",
    path: "/v1/login",
    headers: { "content-type": "application/json" },
    body,
  };
  const addresses = new Set([leaderOf(login), ...login.managers.map(dialAddressOf)]);
  const faults = new Map<string, string>();
  const endMs = clock.monotonicMs() + DEADLINE_MS;
  do {
    for (const address of addresses) {
      const answer = await ask(search, { ...request, address });
      if (answer instanceof TlsDialError) {
        faults.set(address, answer.message);
      } else if (NOT_LEADING.includes(answer.status) || answer.status === 429) {
        faults.set(address, `${address}: ${detailOf(answer)}`);
        if (clock.monotonicMs() < endMs) {
          addresses.add(routes.leaderIn(answer.headers) ?? address);
        }
      } else if (await isDisowned(search, answer.peer)) {
        faults.set(address, `${address} is no longer a manager`);
      } else {
        if (answer.status !== 200) throw new LoginError("failed", detailOf(answer));
        return renewedBy(answer, dialer.reachedAt(address), login);
      }
    }
    await pause(clock, PAUSE_MS);
  } while (clock.monotonicMs() < endMs);
  const reasons = [...faults.values()].join("; ");
  throw new LoginError(
    "unavailable",
    `No leader is reachable (${reasons}). ` +
      "If the managers have moved or were replaced, run: agent login ADDRESS",
  );
}

/**
 * Whether most managers on record say that this peer is not a manager. Without this check, a login could keep
 * asking a removed manager for ever.
 */
async function isDisowned(search: Search, peer: ShownKey): Promise<boolean> {
  const { login: { managers }, keys } = search;
  // Number of managers that disown the peer, or have not answered yet.
  let opponents = managers.length;
  const tooFew = Promise.withResolvers<void>();
  const asked = managers.map(async (manager) => {
    await ask(search, { method: "GET", path: "/v1/ca", address: dialAddressOf(manager) });
    if (!keys.isDisownedBy(manager.id, peer) && --opponents < keys.majority) tooFew.resolve();
  });
  await Promise.race([tooFew.promise, Promise.all(asked)]);
  return opponents >= keys.majority;
}

async function ask(
  { dialer, keys }: Search,
  request: DialRequest,
): Promise<DialResponse | TlsDialError> {
  try {
    const answer = await dialer.request({ ...request, timeoutMs: TRY_MS, freshConnection: true });
    keys.hear(answer);
    return answer;
  } catch (error) {
    if (error instanceof TlsDialError) return error;
    throw error;
  }
}

function renewedBy(
  answer: DialResponse,
  leader: string,
  { identity, trust, csr, givenAddress }: Login,
): Renewed {
  // The other end is a verified manager, so its answer has this type.
  const reply = answer.json() as LoginReply;
  const login = {
    identity: { ...identity, certificatePem: certificateToPem(decodeBase64url(reply.certificate)) },
    trust: { clusterId: trust.clusterId, roots: reply.roots.map(decodeBase64url) },
    csr,
    leader,
    leaderId: answer.peer.id,
    ...(!reply.managers.some(({ address }) => address === givenAddress) && { givenAddress }),
    managers: reply.managers,
    renewedAtMs: clock.nowMs(),
  };
  return { login, reply };
}

function detailOf(answer: DialResponse): string {
  const problem = answer.json();
  return isObject(problem)
    ? String(problem.detail)
    : `The manager returned status ${answer.status}`;
}
