import { isNamedAddress, parseNamedAddress, socketAddress } from "../../../base/mod.ts";
import { lookUp as askSystem } from "../../probe/mod.ts";
import { TlsDialError } from "./dial_error.ts";

/** Maximum number of IP addresses that are tried for one name. */
const MAX_PER_NAME = 16;

/** Gives the IP addresses of a host name; none if it has none. Never rejects. */
export type LookUp = (name: string) => Promise<readonly string[]>;

/** The questions under way. Each holds a thread, for many seconds if the name server is dead. */
const asking = new Map<string, Promise<readonly string[]>>();

/** No answer is kept. */
const lookUpName: LookUp = (name) => {
  const answer = asking.get(name) ?? askSystem(name).finally(() => asking.delete(name));
  asking.set(name, answer);
  return answer;
};

/**
 * The IP addresses with a port that an address stands for: itself, or those of its name.
 *
 * @throws {TlsDialError} `unreachable` when a name has none
 */
export async function resolveAddress(
  address: string,
  lookUp: LookUp = lookUpName,
): Promise<readonly string[]> {
  if (!isNamedAddress(address)) return [address];
  const { host: name, port } = parseNamedAddress(address);
  // No route leads to a link-local address without its interface.
  const hosts = [...new Set(await lookUp(name))].filter((host) => !host.includes("%"));
  if (hosts.length > 0) {
    return hosts.slice(0, MAX_PER_NAME).map((host) => socketAddress(host, port).address);
  }
  throw new TlsDialError(
    "unreachable",
    address,
    `Cannot resolve ${name}. Check the spelling and this host's name server`,
  );
}
