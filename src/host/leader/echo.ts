/** A member's part in the proof that it belongs in a site: it answers the probes, as a joining host does. */
import {
  type Bytes,
  type Clock,
  decodeBase64url,
  equalBytes,
  type Frame,
  IpAddress,
  type Logger,
  messageOf,
} from "../../base/mod.ts";
import { answerToProbe } from "../../lib/probe/mod.ts";
import type { TapPort } from "../ports.ts";
import { answerOrder } from "./answer_order.ts";
import type { LeaderLink } from "./leader_link.ts";

/** How long to answer. The members begin when the leader has the report, and probe for three seconds. */
const ANSWER_MS = 8_000;

/** Ports of {@linkcode Echoes}. */
export interface EchoesOptions {
  readonly tapPort: TapPort;
  readonly link: Pick<LeaderLink, "request">;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Carries out the leader's orders to answer probes. A new order ends the one before. */
export class Echoes {
  readonly #options: EchoesOptions;
  #stop: () => void = () => {};

  constructor(options: EchoesOptions) {
    this.#options = options;
  }

  /** Begins to answer, and tells the leader. Never rejects. */
  async take({ probeId, address, port, payload }: Frame["header"]): Promise<void> {
    const isOrder = typeof probeId === "string" && typeof address === "string" &&
      typeof port === "number" && typeof payload === "string";
    if (!isOrder) return;
    const { link, logger } = this.#options;
    let fault: string | null = null;
    try {
      this.#answer(IpAddress.parse(address), port, decodeBase64url(payload));
    } catch (error) {
      fault = messageOf(error).slice(0, 1_000);
    }
    await answerOrder(link, "echo", { v: 1, probeId, fault }).catch((error) =>
      logger.warn("Cannot tell the leader that this host answers probes", {
        reason: messageOf(error),
      })
    );
  }

  /** Stops answering. */
  close(): void {
    this.#stop();
    this.#stop = () => {};
  }

  #answer(address: IpAddress, port: number, probe: Bytes): void {
    const { tapPort, clock } = this.#options;
    this.close();
    const magic = new DataView(probe.buffer, probe.byteOffset).getUint32(0);
    const tap = tapPort({ address, port, magic }, (datagram, from) => {
      if (equalBytes(datagram, probe)) tap.send(answerToProbe(probe, from.host), from);
    });
    const cancel = clock.schedule(ANSWER_MS, () => this.close());
    this.#stop = () => {
      cancel();
      tap.close();
    };
  }
}
