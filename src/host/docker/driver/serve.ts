/** Serves the driver, and answers its questions from the record and the view. */
import {
  type Clock,
  type Id,
  keepServing,
  type LastingServer,
  type Logger,
} from "../../../base/mod.ts";
import type { JoinableNetwork } from "../../../model/mod.ts";
import { DataRoot } from "../engine/data_root.ts";
import { dockerdRuns, engine } from "../engine/engine.ts";
import { endpointsOf } from "../engine/objects.ts";
import type { DockerHost } from "../host.ts";
import type { ClusterNetwork } from "../plan/docker_networks.ts";
import { startingAtBoot } from "../record/boot.ts";
import type { ContainerRecord } from "../record/record.ts";
import type { ContainerView } from "../view.ts";
import { HostsFiles } from "../workarounds/hosts_files.ts";
import { StartingContainers } from "../workarounds/starting.ts";
import { AddressTurns } from "./address_turns.ts";
import { type DriverListener, driverMethods } from "./driver.ts";
import type { Pools } from "./pools.ts";
import { servePlugin } from "./protocol.ts";
import type { SubnetMatches } from "./subnet_matches.ts";

/** What the driver works with. */
export interface DockerDriverOptions
  extends Pick<DriverListener, "onChange" | "onRefused" | "onDeleted" | "harmOf"> {
  readonly host: DockerHost;
  readonly view: ContainerView;
  readonly record: ContainerRecord;
  readonly pools: Pools;
  readonly matches: SubnetMatches;
  /** The networks that this host may join, as far as it knows. */
  readonly joinable: () => readonly JoinableNetwork[];
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Answers dockerd until the server is shut down. */
export function serveDriver(options: DockerDriverOptions): LastingServer {
  const { host, view, record, pools, matches, clock } = options;
  const starting = new StartingContainers({
    ...options,
    // The driver has just listed the networks, to confirm the gateway's bridge.
    dockerd: { ...engine, runs: dockerdRuns, networks: () => Promise.resolve([...view.networks]) },
    atBoot: (id) => startingAtBoot(record.content).filter(({ networkId }) => networkId === id),
    onStart: (container) => {
      record.expect(container, view.networks);
      view.inspect(container.Id);
    },
  });
  const networkOf = (id: Id): ClusterNetwork =>
    options.joinable().find((one) => one.id === id) ?? host.network(id) ??
      { id, name: record.content.clusterNetworks.get(id)?.name ?? id };
  const listener: DriverListener = {
    ...options,
    onCreated: (dockerId, network) => matches.add(dockerId, network),
    nameOf: (id) => networkOf(id).name,
    isInternal: (dockerId) => view.networks.some(({ Id, Internal }) => Id === dockerId && Internal),
    formerAddress: (name, id) => record.formerAddress(name, id),
    addressOf: (endpointId) =>
      endpointsOf(view.withEndpoint(endpointId))
        .find(([, { EndpointID }]) => EndpointID === endpointId)?.[1].IPAddress ?? undefined,
    requireAccepted: (dockerId) => matches.requireAccepted(dockerId),
    findStarting: (id, told, ip) => starting.find(networkOf(id), told, ip),
    identifyStarting: (id, told) => starting.identify(networkOf(id), told),
  };
  const dataRoot = new DataRoot();
  const hostsFiles = new HostsFiles(clock, () => dataRoot.find());
  const methods = driverMethods(host, listener, pools, new AddressTurns(clock), hostsFiles);
  return keepServing(clock, () => servePlugin(methods));
}
