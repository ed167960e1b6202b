/**
 * How a plain network becomes encrypted under traffic. A VXLAN device cannot change its port, so frames take a **detour** by
 * further devices while the network's own are replaced. Two hosts that are one step apart lose no frame.
 *
 * | step      | each host                                                                          |
 * | --------- | ---------------------------------------------------------------------------------- |
 * | `receive` | sends smaller packets, installs inbound SAs, and receives by the detour, too       |
 * | `connect` | installs outbound SAs                                                              |
 * | `test`    | sends to other sites by the detour. The leader checks that ESP passes in each site |
 * | `send`    | sends everything by the detour, and lowers the MTU of its links                    |
 * | `close`   | replaces its plain devices by encrypted ones, and so accepts no cleartext          |
 * | `return`  | sends by those                                                                     |
 * | `done`    | removes the detour. Its sandbox is that of a network that was always encrypted     |
 *
 * An operator can cancel before `send`.
 */
import type { IngressPort, ProjectedNetwork, Switchover, SwitchoverStep } from "../../model/mod.ts";

/** In their order. */
export const SWITCHOVER_STEPS = [
  "receive",
  "connect",
  "test",
  "send",
  "close",
  "return",
  "done",
] as const;

/** Whether a switchover has yet to reach a step. Without a switchover, there is nothing to reach. */
export function isBefore(present: SwitchoverStep | undefined, step: SwitchoverStep): boolean {
  return present !== undefined &&
    SWITCHOVER_STEPS.indexOf(present) < SWITCHOVER_STEPS.indexOf(step);
}

/** A network, as far as its encryption goes. */
export interface WithKeys {
  /** Null: it is plain. */
  readonly keys: object | null;
  /** Absent: it has had none. */
  readonly switchover?: Pick<Switchover, "step"> | undefined;
}

/** The one rule for what people are told. */
export function isEncryptedNetwork({ keys, switchover }: WithKeys): boolean {
  return keys !== null && !isBefore(switchover?.step, "done");
}

/** Whether the gateways of a site need their encrypted tunnel for a port. */
export function needsSealedTunnel({ isEncrypted, switchover }: IngressPort): boolean {
  return isEncrypted === true || switchover !== undefined;
}

/** Whether a network accepts no cleartext. In a switchover that holds before people are told that it is encrypted. */
export function refusesCleartext({ keys, switchover }: WithKeys): boolean {
  return keys !== null && !isBefore(switchover?.step, "close");
}

/** Whether a host must exchange no frames within its site: it has encrypted the network before, and a restore has removed the keys. */
export function isBlockedInSite(
  { isReverted, encryption }: Pick<ProjectedNetwork, "isReverted" | "encryption">,
): boolean {
  return isReverted === true && encryption === null;
}

/** Whether a network uses the transit keys between sites. */
export function usesTransit(
  { encryption, switchover }: Pick<WithKeys, "switchover"> & { readonly encryption: object | null },
): boolean {
  return !refusesCleartext({ keys: encryption, switchover });
}

/** The warning for a host that a switchover skips. */
export function formatSkipWarning(host: string): string {
  return `${host} may send cleartext until it contacts the leader, and the other hosts drop those ` +
    "packets. Its connectivity is not tested, so it stays cut off if ESP does not reach it.";
}
