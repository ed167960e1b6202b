import { isBefore, SWITCHOVER_STEPS } from "../protocol/mod.ts";
import type { NetworkView } from "../protocol/schema/mod.ts";
import type { Notice } from "./notice.ts";
import { listed } from "./wording.ts";

/** `step 3 of 6 (test), waits for host2`, for every view of a network. */
export function formatSwitchover(
  { step, waitsFor, givenUp, cancelling }: NonNullable<NetworkView["switchover"]>,
): string {
  return [
    cancelling && "cancelling",
    !cancelling && step !== "done" &&
    `step ${SWITCHOVER_STEPS.indexOf(step) + 1} of ${SWITCHOVER_STEPS.length - 1} (${step})`,
    waitsFor.length > 0 && `waits for ${listed(waitsFor)}`,
    givenUp.length > 0 && `${listed(givenUp)} may still send cleartext`,
  ].filter(Boolean).join(", ");
}

/** What a network as a whole needs of a person. */
export function* networkNotices(network: NetworkView): Iterable<Notice> {
  const { name, addresses, kubernetes, switchover, encrypted, mtuReduction } = network;
  if (switchover !== undefined) {
    const isTest = switchover.step === "test";
    yield {
      subject: "keys",
      tone: "warn",
      title: `${name} is ${encrypted ? "encrypted, but" : "not encrypted yet:"} ${
        formatSwitchover(switchover)
      }`,
      text: encrypted
        ? "The other hosts drop these packets. The host stops sending cleartext when it reconnects " +
          "to the leader. If it is permanently gone, remove it."
        : adviceFor(name, switchover),
      command: `agent network ${isTest ? "check" : "inspect"} ${name}`,
    };
  }
  if (mtuReduction !== undefined) {
    const { formerMtuBytes, waitsFor } = mtuReduction;
    yield {
      subject: "workloads",
      tone: "warn",
      title: `The lower MTU of ${name} is waiting for ${listed(waitsFor)}`,
      text: `Routes already use it, but interfaces keep an MTU of ${formerMtuBytes} while a host ` +
        "is down, or is unable to set up one of its networks or workloads. Remove any host that " +
        "is permanently gone.",
      command: `agent network inspect ${name}`,
    };
  }
  // A pod network cannot grow, and has a notice of its own.
  if (addresses !== undefined && kubernetes === undefined) {
    yield {
      subject: "limits",
      tone: "warn",
      title: `${addresses.used} of ${addresses.total} addresses on ${name} are in use`,
      text: (addresses.kept === undefined
        ? "When the addresses run out, new workloads cannot start. "
        : `Stopped workloads hold ${addresses.kept} of them. A spoke cannot take those from ` +
          "other hosts, so its new workloads cannot start once the addresses run out. ") +
        "You can expand the network while it is in use." +
        (network.ipRange === undefined
          ? ""
          : ` You can also widen its --ip-range, which is ${network.ipRange}.`),
      command: `agent network update ${name} --grow`,
    };
  }
}

function adviceFor(
  name: string,
  { step, cancelling }: NonNullable<NetworkView["switchover"]>,
): string {
  const update = `agent network update ${name}`;
  return [
    step === "test" && "Full-size ESP packets must pass between the hosts of each site.",
    "This step cannot finish while a host is down, or is unable to set up one of its " +
    "networks or workloads.",
    `To continue without a host that is down: ${update} --give-up HOST.`,
    !cancelling && isBefore(step, "send") &&
    `To keep the network plain: ${update} --cancel-encryption.`,
  ].filter(Boolean).join(" ");
}
