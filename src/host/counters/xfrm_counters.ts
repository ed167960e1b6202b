import { parseXfrmStat } from "../../lib/netlink/mod.ts";
import type { ReportedRefusal } from "../../model/mod.ts";

/**
 * Meaning of the kernel's IPsec error counters (`Documentation/networking/xfrm_proc.rst`) for encrypted
 * networks. They count all IPsec of the host's network namespace and of its far side, including that of other programs.
 */
const MEANINGS: Readonly<Record<string, string>> = {
  XfrmInError: "a received ESP packet was rejected for an unspecified reason",
  XfrmInBufferError: "a received ESP packet was dropped for lack of memory",
  XfrmInHdrError: "a received ESP packet had an invalid header",
  XfrmInNoStates:
    "this host has no key for a received ESP packet, for example because its epoch is unknown here",
  XfrmInStateProtoError:
    "a received ESP packet was forged or damaged, or the two hosts have different keys",
  XfrmInStateModeError: "a received ESP packet was not in transport mode",
  XfrmInStateSeqError: "a received ESP packet was a replay, or arrived much too late",
  XfrmInStateExpired: "a received ESP packet used an expired key",
  XfrmInStateMismatch:
    "a received ESP packet used a key for different addresses, ports or networks",
  XfrmInStateInvalid: "a received ESP packet used a key that is being deleted",
  XfrmInTmplMismatch:
    "cleartext for an encrypted network, possibly forged, was received and dropped",
  XfrmInNoPols: "there is no policy for a packet that was decrypted",
  XfrmInPolBlock: "cleartext from or to a port of an encrypted network was received and dropped",
  XfrmInPolError: "the policy for a received packet could not be determined",
  XfrmOutError: "a packet could not be encrypted for an unspecified reason",
  XfrmOutBundleGenError:
    "a packet could not be sent: the kernel found no way to encrypt and route it",
  XfrmOutBundleCheckError:
    "a packet could not be sent: its route or policy changed in the meantime",
  XfrmOutNoStates: "a packet was dropped because there is no key for its receiver",
  XfrmOutStateProtoError: "a packet could not be encrypted",
  XfrmOutStateModeError: "a packet could not be put into transport mode",
  XfrmOutStateSeqError: "a key has no sequence numbers left",
  XfrmOutStateExpired: "an outgoing packet used an expired key",
  XfrmOutPolBlock:
    "cleartext for an encrypted network was dropped: this host shares no key with the receiver",
  XfrmOutPolDead: "the policy for an outgoing packet is being deleted",
  XfrmOutPolError: "the policy for an outgoing packet could not be determined",
  XfrmOutStateInvalid: "an outgoing packet used a key that is being deleted",
  XfrmAcquireError: "the kernel could not request a key",
  XfrmFwdHdrError: "a packet awaiting encryption and forwarding had an invalid header",
  XfrmOutStateDirError: "an outgoing packet used an inbound key",
  XfrmInStateDirError: "a received ESP packet used an outbound key",
  XfrmInIptfsError:
    "a received ESP packet with aggregated payloads was invalid (the agent does not send these)",
  XfrmOutNoQueueSpace: "the queue of packets to be encrypted was full",
};

/** Adds the meaning to the count of a counter. */
export function refusalOf(name: string, packets: number): ReportedRefusal {
  const meaning = MEANINGS[name] ?? "see the kernel's xfrm_proc.rst";
  return { name, networkName: null, packets, meaning };
}

/** Reads `/proc/net/xfrm_stat` of one namespace; null when there is none. */
type ReadStat = () => string | null;

/** Counts the packets that IPsec has refused since this object was created. */
export class XfrmCounters {
  readonly #sources: readonly { readonly read: ReadStat; atStart: ReadonlyMap<string, number> }[];

  /** @param reads one for each namespace; their counts are added */
  constructor(...reads: readonly ReadStat[]) {
    this.#sources = reads.map((read) => ({ read, atStart: countsOf(read()) }));
  }

  /**
   * The counters that have increased, each with its meaning.
   *
   * @param probes how many ESP probes have arrived. They have no key, but are no sign of a fault
   */
  refusals(probes: number = 0): readonly ReportedRefusal[] {
    const sums = new Map<string, number>();
    for (const source of this.#sources) {
      const now = countsOf(source.read());
      // A count that has fallen belongs to a new namespace.
      if ([...source.atStart].some(([name, count]) => (now.get(name) ?? 0) < count)) {
        source.atStart = new Map();
      }
      for (const [name, count] of now) {
        sums.set(name, (sums.get(name) ?? 0) + count - (source.atStart.get(name) ?? 0));
      }
    }
    sums.set("XfrmInNoStates", (sums.get("XfrmInNoStates") ?? 0) - probes);
    return [...sums].filter(([, packets]) => packets > 0)
      .map(([name, packets]) => refusalOf(name, packets));
  }
}

function countsOf(text: string | null): ReadonlyMap<string, number> {
  return text === null ? new Map() : parseXfrmStat(text);
}
