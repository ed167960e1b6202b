import {
  hostOf,
  IpAddress,
  parseSocketAddress,
  type SocketAddress,
  socketAddress,
} from "../../base/mod.ts";
import { type Host, hostInterfaces, missingAddresses, sourceAddressFor } from "../../kernel/mod.ts";
import type { AddressChoice, NodeAddresses } from "../../model/mod.ts";

/** An address is not valid, or a person has to choose one. */
export class AddressError extends Error {
  /** `AddressError`. */
  override name = "AddressError";
}

/** An address, a route or a DNS name is not there. During a boot, it may still appear. */
export class MissingAddressError extends AddressError {}

/**
 * Chooses the addresses at which other hosts reach this one: those in `choice`, or else the source address of
 * the route to `leader` (null: of the default route).
 *
 * @throws {AddressError} when the choice is ambiguous (the message lists the candidates), or an address is
 * not valid or not this host's
 */
export function chooseAddresses(
  host: Host,
  choice: AddressChoice,
  leader: string | null,
  defaultPort: number,
): NodeAddresses {
  const control = choice.advertise === undefined
    ? socketAddress(defaultAddress(host, leader), defaultPort)
    : parseGivenAddress(choice.advertise, defaultPort);
  const vtepAddress = choice.vtep === undefined ? control.host : parseVtep(choice.vtep);
  const [missing] = missingAddresses(host, [control.host, vtepAddress]);
  if (missing !== undefined) {
    throw new MissingAddressError(
      `${missing} is not an address of this host. Use a local address, and pass the NAT's ` +
        "external address to --public",
    );
  }
  return { controlAddress: control.address, vtepAddress };
}

/**
 * Applies a person's choice to the addresses of a member. Its port stays, and so does a separate VTEP address.
 *
 * @throws {AddressError} as {@linkcode chooseAddresses}
 */
export function changeAddresses(
  host: Host,
  choice: AddressChoice,
  { controlAddress, vtepAddress }: NodeAddresses,
): NodeAddresses {
  const separate = vtepAddress === hostOf(controlAddress) ? undefined : vtepAddress;
  const { advertise = controlAddress, vtep = separate } = choice;
  return chooseAddresses(host, { advertise, vtep }, null, parseSocketAddress(controlAddress).port);
}

/** The addresses that a person has given to a member, in the form in which it keeps them. @throws {AddressError} */
export function givenAddresses(
  { advertise, vtep }: AddressChoice,
  own: NodeAddresses,
): Partial<NodeAddresses> {
  const { port } = parseSocketAddress(own.controlAddress);
  return {
    ...(advertise !== undefined && { controlAddress: parseGivenAddress(advertise, port).address }),
    ...(vtep !== undefined && { vtepAddress: parseVtep(vtep) }),
  };
}

/** Tells a person that the host has other addresses than the chosen one, which may be a VPN's; null: it has none. */
export function noteOnChoice(host: Host, { controlAddress }: NodeAddresses): string | null {
  const chosen = IpAddress.parse(hostOf(controlAddress));
  const others = hostInterfaces(host).flatMap(({ name, addresses }) =>
    addresses.map(({ address }) => IpAddress.parse(address))
      .filter((other) => other.family === chosen.family && !other.equals(chosen))
      .map((other) => `${other} (${name})`)
  );
  if (others.length === 0) return null;
  return `Other hosts must be able to reach this host at ${chosen}. It also has ` +
    `${others.join(", ")}. To switch later, run \`agent advertise ADDRESS\``;
}

/**
 * Reads an address that a person has given, with or without a port.
 *
 * @throws {AddressError} when it is not one
 */
export function parseGivenAddress(text: string, defaultPort: number): SocketAddress {
  try {
    return parseSocketAddress(text, defaultPort);
  } catch {
    const [, bare] = /^[a-z]+:\/\/([^/]+)/i.exec(text) ?? [];
    if (bare !== undefined) throw new AddressError(`Specify an address, not a URL: ${bare}`);
    throw new AddressError(
      `${text} is not an IP address such as 192.0.2.1 or 192.0.2.1:${defaultPort}. ` +
        "Hostnames are not supported here",
    );
  }
}

function parseVtep(text: string): string {
  try {
    return String(IpAddress.parse(text));
  } catch {
    throw new AddressError(
      `--vtep: ${text} is not an IP address. Hostnames are not supported here`,
    );
  }
}

function defaultAddress(host: Host, leader: string | null): string {
  const source = sourceAddressFor(host, leader);
  if (source.kind === "found") return source.address;
  const choices = source.choices.map(({ address, interfaceName }) =>
    `${address} (${interfaceName})`
  );
  const route = leader === null ? "has no default route" : `has no route to ${leader}`;
  throw new MissingAddressError(
    choices.length === 0
      ? `This host ${route} and no address that other hosts could reach. Assign it one`
      : `This host ${route}, so its address cannot be detected. Use --advertise with one of ` +
        choices.join(", "),
  );
}
