/**
 * A trace to a service goes to each replica that gets connections, and then to the virtual IP. The kernel chooses where the
 * packets for that address go, so only the source's host watches them.
 */
import { findServicePort, formatServicePort } from "../mod.ts";
import { bad, onManager, type TraceFinding, unknown } from "./finding.ts";
import { serviceWords } from "./plan.ts";
import type { TraceLeg } from "./way.ts";

/** For a probe to a virtual IP that has left its source, and has no answer. */
export function judgeVirtual(
  { plan, sides: [{ hostname, sight }] }: TraceLeg,
  back: TraceLeg,
): TraceFinding {
  const { network, to: { label, address, virtual }, service: { protocol, port } } = plan;
  const remedy = onManager(`agent service ls ${network.name}`);
  const failure = (cause: TraceFinding["cause"], text: string): TraceFinding => (
    { cause, step: bad("service", text), summary: `${address} is ${label}, and ${text}.`, remedy }
  );
  if (sight.detail === undefined) {
    return {
      ...failure("route", `${hostname} runs a version without virtual IPs`),
      remedy: undefined,
    };
  }
  const ports = virtual?.terms.ports ?? [];
  if (protocol !== "icmp" && findServicePort(ports, { protocol, port }) === undefined) {
    return failure(
      "listener",
      `the service has no ${serviceWords(plan)}, only ${ports.map(formatServicePort).join(", ")}`,
    );
  }
  if (virtual?.backends.length === 0) return failure("listener", "no replica is ready");
  if (back.last?.hasArrived) return failure("refused", `${serviceWords(plan)} is refused there`);
  if (protocol !== "udp") return failure("unseen", "it does not reply");
  return {
    cause: "unseen",
    step: unknown("service", "no answer, and no refusal"),
    summary: `No reply from ${label}, which is normal for UDP. The trace cannot see which ` +
      "replica receives the probe.",
    isUncertain: true,
  };
}
