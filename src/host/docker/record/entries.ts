/** The entries of the record. Their schemas also define the file, so a released field keeps its meaning. */
import * as z from "zod";
import { dockerNetwork, endpointSettings } from "../engine/objects.ts";

const wantedNetwork = z.object({
  /** Docker's name of the network. */
  name: z.string(),
  /** The cluster network to which it leads. Absent: it is one of Docker's own, or that is not known yet. */
  networkId: z.string().optional(),
  /** A Compose file gives the container this network, so it stays wanted when Compose disconnects it. */
  isDeclared: z.boolean().optional(),
  /** Its aliases in that file. Null: Compose had dropped them before the agent saw the container. */
  aliases: z.array(z.string()).readonly().nullable().optional(),
  /** The error of the failed start in which dockerd has dropped the network. */
  droppedBy: z.string().optional(),
  /** Present while the agent owes the container this connection. */
  reconnection: z.object({
    /** A disconnect erases them in Docker. */
    settings: endpointSettings,
    /** The address that the running container had. */
    ip: z.string().optional(),
    /** The agent has disconnected the network itself, or is about to. */
    isDisconnected: z.boolean().optional(),
  }).optional(),
  /** The container was reconnected with a different address, during the run that began at `startedAt`. */
  moved: z.object({ from: z.string(), startedAt: z.string().optional() }).optional(),
});

const recordedContainer = z.object({
  name: z.string(),
  /** Whether containers of other hosts may have the same name. */
  isShared: z.boolean(),
  /** Whether dockerd will start it at its own next start. dockerd answers no request until it has done so. */
  startsAtBoot: z.boolean(),
  /** Its `NetworkMode`, if that is a withdrawn network, or the ID of a replaced one. See `planPlaceholders`. */
  lostMode: z.string().optional(),
  networks: z.array(wantedNetwork).readonly(),
});

const recordedNetwork = z.object({
  /** Docker does not show to which cluster network it leads, and a later one can have the same name and subnet. */
  networkId: z.string(),
  /** As Docker last listed it. */
  copy: dockerNetwork,
  /** A prune or the agent has deleted it, and not its user. So it returns. */
  isWanted: z.boolean().optional(),
});

const formerNetwork = z.object({ name: z.string(), encrypted: z.boolean() });

/** The content of the file. */
export const savedRecord = z.object({
  v: z.literal(1),
  containers: z.record(z.string(), recordedContainer),
  dockerNetworks: z.record(z.string(), recordedNetwork),
  clusterNetworks: z.record(z.string(), formerNetwork),
  isRejoining: z.boolean(),
  /** The digest of the files of 0.9.0 that were last imported. */
  imported: z.string().optional(),
});

/** One network that a container should have. */
export type WantedNetwork = Readonly<z.infer<typeof wantedNetwork>>;
/** A container that uses a cluster network, with all the networks that its user gave it. */
export type RecordedContainer = Readonly<z.infer<typeof recordedContainer>>;
/** A Docker network with the agent's driver that Compose or a person has created. */
export type RecordedNetwork = Readonly<z.infer<typeof recordedNetwork>>;
/** A cluster network as this host last saw it. */
export type FormerNetwork = Readonly<z.infer<typeof formerNetwork>>;

/** What is wanted. */
export interface RecordContent {
  /** By the container's full ID. */
  readonly containers: ReadonlyMap<string, RecordedContainer>;
  /** By the ID of the Docker network. */
  readonly dockerNetworks: ReadonlyMap<string, RecordedNetwork>;
  /** The networks to which the entries refer, by ID. */
  readonly clusterNetworks: ReadonlyMap<string, FormerNetwork>;
  /** The host has rejoined, and has not seen all its containers since. */
  readonly isRejoining: boolean;
}
