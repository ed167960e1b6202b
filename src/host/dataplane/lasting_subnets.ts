import {
  type Clock,
  decodeUtf8,
  encodeUtf8,
  type Logger,
  messageOf,
  RepeatingTask,
  requireFormat,
} from "../../base/mod.ts";
import {
  closeSubnets,
  deleteUnguardedLinks,
  type DesiredSubnets,
  type Host,
} from "../../kernel/mod.ts";
import { SUBNETS_FILE } from "../files/mod.ts";
import type { NodeFiles } from "../mod.ts";

/** How long a change waits before it is written: a script makes many networks in a second. */
const WRITE_DELAY_MS = 500;

/** How long to wait after a write has failed. */
const RETRY_MS = 30_000;

interface Ports {
  readonly host: Host;
  readonly files: NodeFiles;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Keeps the closed subnets in the state directory, so that a host closes them after a boot without a leader. */
export class LastingSubnets {
  readonly #ports: Ports;
  readonly #writes: RepeatingTask;
  /** The file's text as it should be, and as it is. Null: there is no file. */
  #wanted: string | null = null;
  #written: string | null = null;

  constructor(ports: Ports) {
    this.#ports = ports;
    this.#writes = new RepeatingTask(ports.clock, () => this.#write());
  }

  /**
   * Closes the subnets that the last process knew, and the host's links if they have lost their guard. The IP addresses
   * of `managers` stay open, for they may have moved.
   */
  resume(managers: readonly string[]): void {
    const { host, files, logger } = this.#ports;
    try {
      const bytes = files.read(SUBNETS_FILE);
      if (bytes === null) return;
      this.#wanted = this.#written = decodeUtf8(bytes);
      const { v, memberAddresses, ...subnets }: DesiredSubnets & { v: unknown } = JSON
        .parse(
          this.#written,
        );
      requireFormat(SUBNETS_FILE, v, 1);
      const open = [...memberAddresses, ...managers.filter((ip) => !ip.includes(":"))];
      closeSubnets(host, { ...subnets, memberAddresses: open });
    } catch (error) {
      logger.warn("The subnets of the networks are not blocked until a leader is found", {
        reason: messageOf(error),
      });
    }
    try {
      deleteUnguardedLinks(host);
    } catch (error) {
      logger.warn("Cannot check the guard on the host's interfaces", {
        reason: messageOf(error),
      });
    }
  }

  /** Remembers these subnets soon. Null forgets them. */
  update(subnets: DesiredSubnets | null): void {
    this.#wanted = subnets === null ? null : `${JSON.stringify({ v: 1, ...subnets })}\n`;
    if (this.#wanted !== this.#written) this.#writes.later(WRITE_DELAY_MS);
  }

  /** Writes the last change, and stops. */
  close(): void {
    this.#writes.close();
    this.#write();
  }

  #write(): void {
    if (this.#wanted === this.#written) return;
    const { files, logger } = this.#ports;
    try {
      if (this.#wanted === null) files.remove(SUBNETS_FILE);
      else files.write(SUBNETS_FILE, encodeUtf8(this.#wanted));
      this.#written = this.#wanted;
    } catch (error) {
      logger.debug("Cannot save the subnets", { reason: messageOf(error) });
      this.#writes.later(RETRY_MS);
    }
  }
}
