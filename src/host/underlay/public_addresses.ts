import {
  Cidr,
  type Clock,
  IpAddress,
  messageOf,
  newId,
  parseSocketAddress,
  type Random,
  type SocketAddress,
  socketAddress,
} from "../../base/mod.ts";
import type { UnderlayInterface } from "../../kernel/mod.ts";
import { leadsHere, lookUp, type Whither } from "../../lib/probe/mod.ts";
import { isPublicCandidate, parsePublicAddress } from "../../protocol/mod.ts";
import { AddressError, MissingAddressError } from "./addresses.ts";

/** A host that is about to become a member. */
export interface PublicCheck {
  /** Where it listens if it is a manager. */
  readonly controlAddress: string;
  /** Its interfaces. */
  readonly interfaces: readonly UnderlayInterface[];
  /** Time. */
  readonly clock: Clock;
  /** Randomness. */
  readonly random: Random;
  /** Is told of an address that this host can neither confirm nor refute. */
  readonly say: (note: string) => void;
}

/** The addresses of `--public` as the cluster keeps them: each once, and with a port. */
export function publicAddressesOf(
  given: readonly string[],
  controlAddress: string,
): readonly string[] {
  const { port } = parseSocketAddress(controlAddress);
  return [...new Set(given.map((text) => parsePublicAddress(text, port).address))];
}

/**
 * Checks that public addresses can be this host's, before its agent runs.
 *
 * @throws {AddressError} when a name has no address, or an address leads to a different host
 */
export async function checkPublicAddresses(
  addresses: readonly string[],
  check: PublicCheck,
): Promise<void> {
  const own = parseSocketAddress(check.controlAddress);
  for (const address of addresses) {
    const targets = await targetsOf(parsePublicAddress(address));
    const mark = newId(check.random);
    const found = await leadsHere(own.port, targets, { mark, clock: check.clock }).catch(
      (cause) => {
        throw new AddressError(
          `This host cannot listen on TCP port ${own.port}: ${messageOf(cause)}`,
        );
      },
    );
    if (found.includes("here")) continue;
    const refusals = targets.map((target, index) => refusalOf(target, found[index], check));
    // A name may stand for several managers.
    if (refusals.length > 0 && !refusals.includes(null)) {
      throw new AddressError(`--public ${address} does not lead to this host: ${refusals[0]}`);
    }
    check.say(
      `This host cannot reach itself at ${address}. This is normal behind NAT. Make sure ` +
        "that the address forwards to " +
        own.address,
    );
  }
}

/** Leaves out loopback addresses, which /etc/hosts often has for the host's own name. */
async function targetsOf({ address, host, port }: SocketAddress): Promise<SocketAddress[]> {
  const ips = await lookUp(host);
  if (ips.length === 0) {
    throw new MissingAddressError(`--public ${address}: this host cannot resolve ${host}`);
  }
  if (ips.includes(host) && !isPublicCandidate(host)) {
    throw new AddressError(`--public ${address}: no other host can reach that address`);
  }
  return ips.filter(isPublicCandidate).map((ip) => socketAddress(ip, port));
}

function refusalOf(
  { address, host }: SocketAddress,
  whither: Whither | undefined,
  { interfaces }: PublicCheck,
): string | null {
  if (whither === "elsewhere") return `a different server answers at ${address}`;
  const own = interfaces.flatMap(({ addresses }) => addresses);
  if (own.some(({ address }) => address === host)) {
    return `${address} does not forward to its control port`;
  }
  // No NAT stands between neighbours.
  const isNeighbour = own.some(({ address, prefixLength }) =>
    Cidr.containing(IpAddress.parse(address), prefixLength).contains(IpAddress.parse(host))
  );
  return isNeighbour ? `${host} is another address in this host's own subnet` : null;
}
