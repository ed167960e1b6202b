/** Compares what the source's resolver gives with what the cluster knows. */
import type { TraceStep } from "../../model/mod.ts";
import { bad, ok, type TraceFinding, unknown, warn } from "./finding.ts";
import { type TracePlan, whereIs } from "./plan.ts";
import { type Sights, whyUntried } from "./way.ts";

/** Maximum number of addresses in a line. */
const SHOWN = 4;

/** Null: the target was not given by a name of DNS. */
export function judgeLookup(plan: TracePlan, sights: Sights): TraceStep | TraceFinding | null {
  const { from, name, network } = plan;
  if (name === null) return null;
  const lookup = sights.sender.detail?.lookup ?? null;
  const asked = name.text;
  if (lookup === null || lookup.by === "nothing") {
    const why = lookup?.problem ?? whyUntried(plan, sights) ??
      "the trace does not use a host's resolver";
    return unknown("lookup", `${asked} was not resolved ${whereIs(from)}: ${why}`);
  }
  const failure = (file: string, text: string): TraceFinding => ({
    cause: "name",
    step: bad("lookup", text),
    summary: `The address ${plan.to.address} works, but ${from.label} cannot resolve ${asked} to ` +
      `it: ${text}.`,
    remedy: { where: whereIs(from), command: `cat /etc/${file}` },
  });
  if (lookup.by === "nsswitch") {
    return failure("nsswitch.conf", "its nsswitch.conf does not list dns for hosts");
  }
  if (lookup.by === "permission") {
    const remedy = { where: whereIs(from), command: "ls -lL /etc/resolv.conf" };
    return {
      ...failure("resolv.conf", "one of its processes is not permitted to read its resolv.conf"),
      remedy,
    };
  }
  if (lookup.by === "host") {
    return unknown(
      "lookup",
      `${from.label} has its host's resolv.conf, so it may not find ${asked}; only the address was tried`,
    );
  }
  const [file, giver, silent] = lookup.by === "dns"
    ? ["resolv.conf", `its name server ${lookup.server}`, lookup.silentServers.join(" and ")]
    : ["hosts", "its /etc/hosts", ""];
  const { addresses } = lookup;
  if (addresses.length === 0) {
    if (silent === "") return failure(file, `${giver} returns no address for ${asked}`);
    return failure(file, `its name server ${silent} does not answer in time`);
  }
  const gives = (some: readonly string[]) =>
    `${giver} returns ${some.slice(0, SHOWN).join(", ")}${
      some.length > SHOWN ? ", …" : ""
    } for ${asked}`;
  const wrong = addresses.filter((one) => !name.addresses.includes(one));
  if (wrong.some((one) => !name.elsewhere.includes(one))) return failure(file, gives(wrong));
  if (wrong.length > 0) {
    return warn("lookup", `${gives(wrong)}, which is not on ${network.name} and was not tried`);
  }
  const text = `${whereIs(from)}, ${gives(addresses)}`;
  return silent === ""
    ? ok(lookup, "lookup", text)
    : warn("lookup", `${text}, after waiting for ${silent}`);
}
