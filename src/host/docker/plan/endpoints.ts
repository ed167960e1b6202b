/** Names endpoints after their containers, and ends the attachments and kept places whose containers are gone. */
import type { KnownFault } from "../../../model/mod.ts";
import { endpointsOf, isCalled, isRunning, nameOf } from "../engine/objects.ts";
import { dockerIdOf } from "../host.ts";
import { composeServiceOf, endpointNames, hasNames, hasOwnAliases } from "../names/identity.ts";
import { startingTogether } from "../record/boot.ts";
import {
  findClusterMembers,
  memberAddressFaults,
  storageOf,
  type StoringContainer,
} from "./member_addresses.ts";
import { namedContainer, nameWarnings } from "./name_warnings.ts";
import type { DockerAction, DockerScene } from "./scene.ts";

/** What to change among the endpoints, and what their owners should know. */
export interface EndpointsPlan {
  readonly actions: readonly DockerAction[];
  /** Names that may surprise, one line each. */
  readonly warnings: readonly string[];
  /** Members of clustered applications that would get new addresses at a boot. */
  readonly memberFaults: readonly KnownFault[];
}

/** Compares Docker's attachments with its containers. */
export function planEndpoints(scene: DockerScene): EndpointsPlan {
  const owners = new Map(
    scene.containers.filter(isRunning).flatMap((container) =>
      endpointsOf(container).map(([key, settings]) =>
        [settings.EndpointID, { container, key, settings }] as const
      )
    ).filter(([endpointId]) => endpointId !== ""),
  );
  const actions: DockerAction[] = [];
  const warnings: string[] = [];
  const storing: StoringContainer[] = [];
  for (const attachment of scene.attachments) {
    // A restarted agent knows the interfaces only when it has heard from a leader.
    const [own] = attachment.interfaces;
    if (own === undefined) continue;
    const found = owners.get(dockerIdOf(attachment));
    if (found === undefined) {
      actions.push({ kind: "release", attachment });
      continue;
    }
    const { container, key } = found;
    const owner = nameOf(container);
    const { aliases } = scene.record.containers.get(container.Id)?.networks
      .find(({ name }) => name === key) ?? {};
    const service = composeServiceOf(container.Config.Labels) ?? "";
    const given = found.settings.Aliases ?? [];
    // A person who connects the container with aliases means just those.
    const Aliases = aliases === undefined || hasOwnAliases(container, given)
      ? given
      : [...aliases ?? [service], ...given];
    const settings = { ...found.settings, Aliases };
    const names = endpointNames(owner, container, settings);
    if (!hasNames(attachment, names)) actions.push({ kind: "rename", attachment, owner, names });
    const network = scene.projected(own.networkId);
    if (network === undefined) continue;
    const { endpointId } = own;
    warnings.push(
      ...nameWarnings(owner, namedContainer(names, container, settings), endpointId, network),
    );
    storing.push({ ...storageOf(container, settings), name: owner, endpointId, network });
  }
  const { link, keptContainers } = scene.cluster;
  const names = (link === "leader" && scene.isComplete ? keptContainers : [])
    .filter((name) => !scene.containers.some((one) => isCalled(one, name)));
  if (names.length > 0) actions.push({ kind: "end-places", names });
  const unnamed = scene.host.namesContainers ? [] : startingTogether(scene.record);
  const memberFaults = memberAddressFaults(findClusterMembers(storing), unnamed);
  return { actions, warnings: warnings.sort(), memberFaults };
}
