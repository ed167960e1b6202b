/** The proof that a joining host belongs in a site: a host of that site reaches it at its own address. */
import { type Bytes, type Clock, encodeBase64url, hostOf, IpAddress } from "../../../base/mod.ts";
import { probeAddress } from "../../../lib/probe/mod.ts";
import type { Node, NodeAddresses } from "../../../model/mod.ts";
import { siteOf } from "../../../protocol/mod.ts";
import { RejectedError } from "../rejected_error.ts";
import { UnavailableError } from "../unavailable_error.ts";
import type { Testimony, Witnesses } from "./witnesses.ts";

/** Length of a probe. A short one could be guessed, and so answered by a host that did not receive it. */
export const PROBE_BYTES = 16;
/** How long to probe a host that calls from an address that it has not named. It is very likely behind a NAT. */
const HIDDEN_PATIENCE_MS = 1_000;

/** A host that waits for its probe. */
export interface Joiner {
  readonly control: IpAddress;
  readonly vtep: IpAddress;
  /** From where it calls. */
  readonly peerHost: string;
  /** The UDP port at which it answers. */
  readonly port: number;
  readonly payload: Bytes;
}

/**
 * Probes control address from control address, and VTEP from VTEP, as later packets will travel.
 *
 * @throws {RejectedError} `address-unreachable`. Its details let the joiner ask for a site of its own, and say why
 */
export async function requireNearLeader(joiner: Joiner, self: Node, clock: Clock): Promise<void> {
  const { control, vtep, peerHost, port, payload } = joiner;
  const { hostname, vtepAddress } = self.facts;
  const ways = [{ source: IpAddress.parse(vtepAddress), address: vtep }];
  if (!control.equals(vtep) || !controlHost(self.facts).equals(IpAddress.parse(vtepAddress))) {
    ways.push({ source: controlHost(self.facts), address: control });
  }
  const isHidden = ![`${control}`, `${vtep}`].includes(peerHost);
  const patience = isHidden && { patienceMs: HIDDEN_PATIENCE_MS };
  const answers = await Promise.all(
    ways.map((way) => probeAddress({ ...way, port, payload, clock, ...patience })),
  );
  const refuse = (reason: string, remedy: string, isTranslated: boolean) =>
    new RejectedError({
      code: "address-unreachable",
      message: `${reason}${remedy}`,
      details: { reason, site: siteOf(self), isTranslated },
    });
  if (answers.includes("translated")) {
    throw refuse(
      `A NAT hides the address of the manager ${hostname} from the joining host`,
      ". Hosts in the same site must reach each other without NAT. " +
        "Add routes between them, or connect them with a VPN",
      true,
    );
  }
  const silent = ways.find((_, index) => answers[index] === "silent");
  if (silent === undefined) return;
  const { source, address } = silent;
  throw refuse(
    `The manager ${hostname} cannot reach ${address} by UDP on port ${port} from its address ${source}` +
      (isHidden ? `, and sees the joining host at ${peerHost}` : ""),
    ". Specify an address at which other hosts can reach the joining host (--advertise, " +
      "--vtep), or open that port. " +
      `If other hosts cannot reach ${source}, run \`agent advertise ADDRESS\` on ${hostname}`,
    isHidden,
  );
}

/** The same for a site that is not the leader's. @throws {RejectedError | UnavailableError} */
export async function requireNearMembers(
  { vtep, port, payload }: Joiner,
  site: string,
  members: readonly Node[],
  witnesses: Witnesses,
): Promise<void> {
  const probe = { address: `${vtep}`, port, payload: encodeBase64url(payload) };
  const testimony = await witnesses.ask(members, probe);
  if (testimony === null) {
    throw new UnavailableError(
      "unavailable",
      `No host in the site ${site} has confirmed that it can reach ${vtep}: none is both ` +
        "running and upgraded. Start one. To replace a failed host, create a token with `agent " +
        "token create --replace NODE`. " +
        "If the token is not tied to a site, you can also join without --site",
    );
  }
  const reason = missOf(testimony, site, probe);
  if (reason === null) return;
  throw new RejectedError({
    code: "address-unreachable",
    message: `${reason}. Hosts in the same site must reach each other without NAT. ` +
      "Specify a different address (--advertise, --vtep), open that port, or join without --site",
  });
}

/** What has gone wrong with a probe, for people; null: nothing. */
export function missOf(
  { witness, result }: Testimony,
  site: string,
  { address, port }: { readonly address: string; readonly port: number },
): string | null {
  if (result === "answered") return null;
  const { hostname, vtepAddress } = witness.facts;
  return result === "translated"
    ? `There is a NAT between ${hostname} in the site ${site} and ${address}`
    : `${hostname} of the site ${site} cannot reach ${address} by UDP on port ${port} from its address ${vtepAddress}`;
}

function controlHost({ controlAddress }: Pick<NodeAddresses, "controlAddress">): IpAddress {
  return IpAddress.parse(hostOf(controlAddress));
}
