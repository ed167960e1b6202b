/** The kinds of fault, and how they become the lines of `agent status` and `agent doctor`. */
import { messageOf } from "../../../base/mod.ts";
import type { DockerFault } from "../../../model/mod.ts";
import { nameOf } from "../engine/objects.ts";
import { hasCode } from "../host.ts";
import type { DockerAction } from "./scene.ts";

/** Maximum number of containers that one line names. */
const MAX_NAMED = 10;

/** A released code keeps its meaning. docs/attach/docker.md lists them. */
export type DockerFaultCode =
  | "plugin-failed"
  | "no-leader"
  | "resolver-failed"
  | `dockerd-${"stopped" | "failed" | "needs-forwarding"}`
  | `gateway-${"driver" | "defaults"}`
  | `network-${"not-found" | "conflict" | "mismatch" | "overlap" | "in-use" | "refused"}`
  | `endpoint-${"name-taken" | "stale" | "refused"}`
  | `container-network-${"missing" | "dropped" | "deleted" | "forbidden" | "unknown" | "refused"}`
  | `container-${"start-failed" | "address-changed" | "cut-off"}`
  | `container-no-${"gateway" | "egress" | "aliases"}`
  | "sidecar-detached";

/** A difference that no action removes, with what to do about it. */
export interface PlanFault {
  readonly code: DockerFaultCode;
  /** If present, `text` continues the phrase "The container NAME:". */
  readonly container?: string;
  readonly text: string;
}

/** The fault of an action that has failed. Null: the plan or the host's status reports the cause already. */
export function faultOfFailure(action: DockerAction, error: unknown): PlanFault | null {
  const reason = messageOf(error);
  switch (action.kind) {
    case "create-network":
    case "delete-network": {
      const verb = action.kind === "create-network" ? "create" : "delete";
      const text = `Docker failed to ${verb} the network ${action.network}: ${reason}`;
      return { code: "network-refused", text };
    }
    case "connect":
    case "disconnect":
    case "forget": {
      const verb = action.kind === "connect" ? "reconnected to" : "disconnected from";
      const text = `cannot be ${verb} ${action.network}. The agent keeps trying, so fix the ` +
        `cause, or recreate the container. Details: ${reason}`;
      return { code: "container-network-refused", container: nameOf(action.container), text };
    }
    case "rename":
      if (hasCode(error, "not-found") || hasCode(error, "unavailable")) return null;
      return hasCode(error, "name-taken")
        ? {
          code: "endpoint-name-taken",
          text: `The container ${action.owner} cannot use one of its names until that name is ` +
            `free or the container is renamed. ${reason}`,
        }
        : {
          code: "endpoint-refused",
          text: `The cluster refuses the names of the container ${action.owner}: ${reason}`,
        };
    case "release":
      return hasCode(error, "in-use") ? { code: "endpoint-stale", text: reason } : null;
    default:
      return null;
  }
}

/** One line for each fault. Containers with the same fault share a line, and each is in only its first. */
export function summarize(faults: readonly PlanFault[]): readonly DockerFault[] {
  const first = new Map<string | PlanFault, PlanFault>();
  for (const fault of faults) first.getOrInsert(fault.container ?? fault, fault);
  return [...Map.groupBy(first.values(), ({ text }) => text)].map(([text, same]) => {
    const containers = same.flatMap(({ container }) => container ?? []).sort();
    const more = containers.length > MAX_NAMED ? ` and ${containers.length - MAX_NAMED} more` : "";
    const names = containers.slice(0, MAX_NAMED).join(", ") + more;
    const subject = containers.length > 1 ? "The containers" : "The container";
    const problem = containers.length === 0 ? text : `${subject} ${names}: ${text}`;
    return { code: same[0]?.code ?? "", containers, problem };
  });
}
