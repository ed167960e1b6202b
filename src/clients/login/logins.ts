import { encodeBase64url, parseNamedAddress } from "../../base/mod.ts";
import { createKeyAndCsr, managerServerName, parseToken } from "../../lib/ca/mod.ts";
import { systemClock as clock } from "../../lib/sys/mod.ts";
import { DEFAULT_SETTINGS } from "../../protocol/mod.ts";
import { dialAddressOf, fetchPinnedTrust, resolveManager } from "../../protocol/trust/mod.ts";
import { readLogin, RECORD_FILE, writeLogin } from "./files.ts";
import { LoginError } from "./login_error.ts";
import { renew, type Renewed } from "./renew.ts";
import { type LoginFacts, LoginSession } from "./session.ts";

/** The logins of one user: a directory for each cluster, under a name that the user has chosen. */
export class Logins {
  readonly #directory: string;

  /** The directory need not exist. */
  constructor(directory: string) {
    this.#directory = directory;
  }

  /** The names of all logins, ordered. */
  names(): string[] {
    return entriesOf(this.#directory).filter((name) =>
      entriesOf(this.#pathOf(name)).includes(RECORD_FILE)
    ).sort();
  }

  /**
   * Makes a key, and has it certified with a token. It replaces an earlier login to the same cluster.
   *
   * @throws {LoginError | JoinError | TokenRejectedError} when that fails; then an earlier login stays
   */
  async logIn(name: string, manager: string, token: string): Promise<LoginFacts> {
    const { rootSpkiPin, secret } = parseToken(token, "login");
    const givenAddress = parseAddress(manager);
    const address = await resolveManager(givenAddress, clock);
    const trust = await fetchPinnedTrust({ address, clock }, rootSpkiPin);
    const directory = this.#pathOf(name);
    if (this.names().includes(name) && readLogin(directory).trust.clusterId !== trust.clusterId) {
      throw new LoginError(
        "failed",
        `The login "${name}" is for a different cluster. Use --cluster to choose another name`,
      );
    }
    // Before the token is used up, so that a home without write access does not cost it.
    Deno.mkdirSync(directory, { recursive: true, mode: 0o700 });
    const { privateKey, csr } = createKeyAndCsr();
    const identity = { privateKeyPem: privateKey, certificatePem: "" };
    const blank = {
      identity,
      trust,
      csr: encodeBase64url(csr),
      leader: address,
      givenAddress,
      managers: [],
      renewedAtMs: 0,
    };
    return keep(directory, await renew(blank, encodeBase64url(secret)));
  }

  /** Renews the files of a login, from this manager or from the known ones. @throws {LoginError | JoinError} */
  async renew(name: string, manager: string | undefined): Promise<LoginFacts> {
    const login = readLogin(this.#pathOf(name));
    const givenAddress = manager === undefined ? undefined : parseAddress(manager);
    const given = givenAddress !== undefined &&
      { leader: await resolveManager(givenAddress, clock), givenAddress, managers: [] };
    return keep(this.#pathOf(name), await renew({ ...login, ...given }));
  }

  /** Reads a login, for requests. @throws {LoginError} */
  open(name: string): LoginSession {
    return new LoginSession(this.#pathOf(name));
  }

  /** Deletes a login with its key. The cluster is not told. */
  logOut(name: string): void {
    Deno.removeSync(this.#pathOf(name), { recursive: true });
  }

  #pathOf(name: string): string {
    return `${this.#directory}/${name}`;
  }
}

function keep(directory: string, { login, reply: { name, role } }: Renewed): LoginFacts {
  writeLogin(directory, login);
  const { clusterId } = login.trust;
  const managers = login.managers.map(dialAddressOf);
  return { name, role, clusterId, managers, serverName: managerServerName(clusterId), directory };
}

function parseAddress(text: string): string {
  try {
    return parseNamedAddress(text, DEFAULT_SETTINGS.controlPort).address;
  } catch {
    throw new LoginError(
      "failed",
      `${text} is not an IP address or hostname with an optional port`,
    );
  }
}

/** None if the path is no directory that this user can read. */
function entriesOf(directory: string): string[] {
  try {
    return Array.from(Deno.readDirSync(directory), ({ name }) => name);
  } catch {
    return [];
  }
}
