import { messageOf, present, type Slicer } from "../../base/mod.ts";
import {
  type Connection,
  createLink,
  deleteFlow,
  dumpFlows,
  filterDump,
  type Request,
} from "../../lib/netlink/mod.ts";
import type { Host } from "../access/mod.ts";
import type { FarSide } from "../far/mod.ts";
import type { Family } from "./families/family.ts";
import type { Firewalls } from "./firewalls.ts";
import { isEnded } from "./flows.ts";
import { HOST_LINK } from "./names.ts";
import type { Places } from "./places.ts";
import type { Setting } from "./settings.ts";
import { type EndedFlows, formatStep, type Step, type StepPlace } from "./step.ts";

/** What {@linkcode applySteps} works with. */
export interface ApplyOptions {
  readonly family: Family;
  readonly host: Host;
  readonly places: Places;
  readonly far: FarSide;
  readonly firewalls: Firewalls;
  readonly slicer: Slicer;
  /** Called with a line for each change that was made. */
  readonly onDone: (line: string) => void;
}

/**
 * Does the steps in their order.
 *
 * @returns why a step failed, and none after it was done; null: all were done
 */
export async function applySteps(
  steps: readonly Step[],
  options: ApplyOptions,
): Promise<string | null> {
  for (const step of steps) {
    const [line = ""] = formatStep(step);
    if (step.kind === "refuse") return step.reason;
    try {
      // The kernel does a request faster than a different thread could take it over.
      if (step.kind === "request") options.places.at(step.place).connection.request(step.request);
      else await options.slicer.offThread(() => applyStep(step, options));
    } catch (error) {
      return `${line} failed: ${messageOf(error)}`;
    }
    options.onDone(line);
    await options.slicer.pause();
  }
  return null;
}

async function applyStep(
  step: Exclude<Step, { kind: "refuse" | "request" }>,
  { host, places, far, firewalls, slicer, family }: ApplyOptions,
): Promise<void> {
  const write = (place: StepPlace, [name, value]: Setting) => {
    const { namespace } = places.at(place);
    // A kernel without IPv6 has no settings of it.
    if (host.readSysctls(namespace, [name]).size > 0) host.writeSysctl(namespace, name, value);
  };
  switch (step.kind) {
    case "make-gateway":
      return places.makeGateway();
    case "remove-gateway":
      return await places.removeGateway();
    case "make-tunnel": {
      const namespaceFd = places.at("gateway").namespace.fd;
      const { connection } = step.from === "host" ? places.host : present(far.open, "The far side");
      return await connection.requestOffThread(createLink({ ...step.link, namespaceFd }));
    }
    case "setting":
      return write(step.place, [step.name, step.value]);
    case "host-settings":
      return step.settings.forEach((setting) => write("host", setting));
    case "deletion":
      return await deleteUnlessGone(places.at(step.place).connection, step.request);
    case "rules":
      try {
        return await places.tablesAt(step.place).commit(step.requests);
      } catch (error) {
        // Without its rules, the gateway would connect workloads of different networks.
        if (step.place === "gateway") write(step.place, [family.forwarding, "0"]);
        throw error;
      }
    case "foreign-rules":
      return await firewalls.change(places.rulesAt("host"), step);
    case "firewalld":
      return firewalls.firewalldFor(HOST_LINK).start(step.change);
    case "end-flows":
      return await endFlows(places.rulesAt(step.place), family, step.flows, slicer);
  }
}

async function deleteUnlessGone(connection: Connection, request: Request): Promise<void> {
  const [error] = await connection.batchOffThread([request]);
  const isGone = error?.code === "ENODEV" || error?.code === "ESRCH" || error?.code === "ENOENT";
  if (error !== null && error !== undefined && !isGone) throw error;
}

async function endFlows(
  connection: Connection,
  { version }: Family,
  ended: EndedFlows,
  slicer: Slicer,
): Promise<void> {
  const all = dumpFlows({ family: version, protocol: ended.protocol });
  const asked = filterDump(all, (flow) => isEnded(flow, ended));
  const flows = await connection.dumpInParts(asked, () => slicer.pause());
  for (const error of connection.batch(flows.map(deleteFlow))) {
    // ENOENT: the flow has just ended by itself.
    if (error !== null && error.code !== "ENOENT") throw error;
  }
}
