import { encodeUtf8, type Id, newId, pause } from "../../base/mod.ts";
import { systemClock as clock, systemRandom } from "../../lib/sys/mod.ts";
import { Dialer, type DialResponse, TlsDialError } from "../../lib/tls/mod.ts";
import type { LoginReply } from "../../model/mod.ts";
import { CONNECTION_SEARCH, Header, NOT_LEADING } from "../../protocol/mod.ts";
import { ManagerKeys, ManagerRoutes } from "../../protocol/trust/mod.ts";
import { type Login, readLogin, writeLogin } from "./files.ts";
import { LoginError } from "./login_error.ts";
import { DEADLINE_MS, leaderOf, PAUSE_MS, renew, screenBy } from "./renew.ts";

/** How often a login that works is renewed, so that it knows new managers before the old ones are gone. */
const RENEW_MS = 3_600_000;
/** How long the first try waits: the last known leader may be switched off. */
const FIRST_TRY_MS = 4_000;
/** Maximum size of an answer. */
const MAX_ANSWER_BYTES = 64 * 1024 * 1024;

/** A request to the leader. */
export interface OperatorCall {
  /** `GET`, `POST`, … */
  readonly method: string;
  /** With its query. */
  readonly path: string;
  /** Sent as JSON. */
  readonly body?: unknown;
  /** Makes the request fail if the object no longer has this revision. */
  readonly ifRevision?: number;
}

/** A login that was just made or renewed. */
export interface LoginFacts extends Pick<LoginReply, "name" | "role"> {
  /** Address and port of each manager. */
  readonly managers: readonly string[];
  /** Its cluster. */
  readonly clusterId: Id;
  /** The name in the certificates of all managers, for other TLS clients. */
  readonly serverName: string;
  /** Where its files are. */
  readonly directory: string;
}

/** Sends an operator's requests to the leader. Its idle connections end after half a minute. */
export class LoginSession {
  readonly #directory: string;
  readonly #dialer: Dialer;
  #login: Login;
  #renewal: Promise<void> | null = null;

  /** Reads the login. @throws {LoginError} when that fails */
  constructor(directory: string) {
    this.#directory = directory;
    this.#login = readLogin(directory);
    const keys = new ManagerKeys(() => this.#login.managers, clock);
    const routes = new ManagerRoutes(() => this.#login.managers, () => this.#login.givenAddress);
    const routeOf = (address: string) => routes.routeOf(address);
    this.#dialer = new Dialer({ ...this.#login, clock, screen: screenBy(keys), routeOf });
  }

  /**
   * The leader's answer, whatever its status.
   *
   * @throws {LoginError} when no leader answers, or the cluster no longer accepts this operator
   */
  async send(call: OperatorCall): Promise<DialResponse> {
    if (!(Math.abs(clock.nowMs() - this.#login.renewedAtMs) < RENEW_MS)) await this.#renew();
    const key = newId(systemRandom);
    let answer = await this.#try(call, key, FIRST_TRY_MS);
    // A refusal may come from a manager that is behind. The renewal finds the leader, which knows the reason.
    if (isFromLeader(answer) && answer.status !== 401 && answer.status !== 403) return answer;
    const endMs = clock.monotonicMs() + DEADLINE_MS;
    do {
      await this.#renew();
      const isSearch = CONNECTION_SEARCH.path.test(call.path);
      answer = await this.#try(call, key, isSearch ? CONNECTION_SEARCH.clientMs : DEADLINE_MS);
      if (isFromLeader(answer)) return answer;
      await pause(clock, PAUSE_MS);
    } while (clock.monotonicMs() < endMs);
    if (answer instanceof TlsDialError) throw new LoginError("unavailable", answer.message);
    return answer;
  }

  async #try(
    { method, path, body, ifRevision }: OperatorCall,
    key: string,
    timeoutMs: number,
  ): Promise<DialResponse | TlsDialError> {
    try {
      return await this.#dialer.request({
        address: leaderOf(this.#login),
        method,
        path,
        headers: {
          ...(method !== "GET" && { [Header.idempotencyKey]: key }),
          ...(body !== undefined && { "content-type": "application/json" }),
          ...(ifRevision !== undefined && { "if-match": `"${ifRevision}"` }),
        },
        ...(body !== undefined && { body: encodeUtf8(JSON.stringify(body)) }),
        timeoutMs,
        maxResponseBytes: MAX_ANSWER_BYTES,
      });
    } catch (error) {
      if (error instanceof TlsDialError) return error;
      throw error;
    }
  }

  /** Requests that run side by side share one renewal. */
  #renew(): Promise<void> {
    return this.#renewal ??= renew(this.#login).then(({ login }) => {
      this.#login = login;
      this.#dialer.setTrust(login.trust);
      this.#dialer.setIdentity(login.identity);
      try {
        // The user may have logged out, or in with a new key, since this command began.
        if (readLogin(this.#directory).csr === login.csr) writeLogin(this.#directory, login);
      } catch {
        // A pipeline may have its login read-only. The next command renews it again.
      }
    }).finally(() => this.#renewal = null);
  }
}

function isFromLeader(answer: DialResponse | TlsDialError): answer is DialResponse {
  return !(answer instanceof TlsDialError) && !NOT_LEADING.includes(answer.status);
}
