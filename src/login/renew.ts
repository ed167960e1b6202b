import { decodeBase64url, encodeUtf8, isObject } from "../base/mod.ts";
import { certificateToPem } from "../ca/mod.ts";
import type { LoginReply } from "../model/mod.ts";
import { Header } from "../state/mod.ts";
import { systemClock as clock } from "../sys/mod.ts";
import { Dialer, type DialResponse, TlsDialError } from "../tls/mod.ts";
import type { Login } from "./files.ts";
import { LoginError } from "./login_error.ts";

/** How long to wait for one manager. */
const TRY_MS = 3_000;
/** How long to wait before all managers are asked again. */
export const PAUSE_MS = 200;
/** How long to look for a leader: longer than an election. */
export const DEADLINE_MS = 10_000;
/** Statuses of a manager that does not lead. */
export const NOT_LEADING: readonly number[] = [421, 503];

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
  const body = encodeUtf8(JSON.stringify({ csr: login.csr, secret }));
  const addresses = new Set(login.managers);
  const faults = new Map<string, string>();
  const endMs = clock.monotonicMs() + DEADLINE_MS;
  do {
    for (const address of addresses) {
      const answer = await ask(login, address, body);
      if (answer instanceof TlsDialError) {
        faults.set(address, answer.message);
        continue;
      }
      if (answer.status === 200) return renewedBy(answer, address, login);
      if (!NOT_LEADING.includes(answer.status)) throw new LoginError("failed", detailOf(answer));
      faults.set(address, `${address}: ${detailOf(answer)}`);
      if (clock.monotonicMs() < endMs) addresses.add(answer.headers.get(Header.leader) ?? address);
    }
    await new Promise<void>((resolve) => void clock.schedule(PAUSE_MS, resolve));
  } while (clock.monotonicMs() < endMs);
  throw new LoginError(
    "unavailable",
    `No leader answers. ${
      [...faults.values()].join(". ")
    }. If the managers have moved: agent login ADDRESS`,
  );
}

async function ask(
  { trust }: Login,
  address: string,
  body: Uint8Array,
): Promise<DialResponse | TlsDialError> {
  const dialer = new Dialer({ identity: null, trust, clock, onLaterRoots: () => {} });
  const headers = { "content-type": "application/json" };
  try {
    return await dialer.request({
      address,
      method: "POST",
      path: "/v1/login",
      headers,
      body,
      timeoutMs: TRY_MS,
    });
  } catch (error) {
    if (error instanceof TlsDialError) return error;
    throw error;
  } finally {
    dialer.closeAll();
  }
}

function renewedBy(answer: DialResponse, leader: string, { identity, trust, csr }: Login): Renewed {
  // The other end is a verified manager, so its answer has this type.
  const reply = answer.json() as LoginReply;
  const login = {
    identity: { ...identity, certificatePem: certificateToPem(decodeBase64url(reply.certificate)) },
    trust: { clusterId: trust.clusterId, roots: reply.roots.map(decodeBase64url) },
    csr,
    managers: [...new Set([leader, ...reply.managers])],
    renewedAtMs: clock.nowMs(),
  };
  return { login, reply };
}

function detailOf(answer: DialResponse): string {
  const problem = answer.json();
  return isObject(problem) ? String(problem.detail) : `The manager answered ${answer.status}`;
}
