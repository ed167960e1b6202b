/** The faults of shared labels, and of the discovery sockets that serve them. */
import { sentence } from "../wording.ts";
import type { FaultRows } from "./row.ts";

const SHARED_NAMES =
  "The names of Compose projects, routers, services and middlewares count across all hosts.";

/** Their rows. */
export const LISTING_FAULTS = {
  "container-not-listed": {
    notice: ({ host, subject, network, reason }) => ({
      subject: "workloads",
      tone: "bad",
      title: `Proxies on ${network} do not see the container ${subject} on ${host}`,
      text: `${sentence(reason)} Remove labels or exposed ports, or share fewer prefixes.`,
      command: `agent network inspect ${network}`,
    }),
  },
  "label-prefix-mistyped": {
    notice: ({ host, subject, network, prefix }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The container ${subject} on ${host} shares no label with the prefix ${prefix}`,
      text: "It has a label with a very similar prefix, which clients of the discovery socket do " +
        `not see. Check the spelling of its labels, and of --share-labels on ${network}.`,
      command: `agent network inspect ${network}`,
    }),
  },
  "listing-socket-mounted": {
    notice: ({ host, subject, directory }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The container ${subject} on ${host} mounts the discovery socket as a file`,
      text: "Such a mount stops working when the agent restarts, and the container then misses " +
        `all changes. Mount the directory ${directory} instead.`,
    }),
  },
  "listing-not-served": {
    notice: ({ host, subject, network }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The container ${subject} on ${host} cannot list the containers of ${network}`,
      text: "It mounts that network's discovery directory, which has no socket. The network " +
        `must exist and have --share-labels, and ${host} must be a hub host that has a workload on the network ` +
        "and the node labels in --label-readers.",
      command: `agent network inspect ${network}`,
    }),
  },
  "listing-failed": {
    notice: ({ host, subject, reason }) => ({
      subject: "workloads",
      tone: "bad",
      title: `The discovery socket of ${subject} is not working on ${host}`,
      text: `${sentence(reason)} The agent will retry.`,
    }),
  },
  "listing-incomplete": {
    notice: ({ host, subject, network, containers, reason }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The container ${subject} on ${host} does not see ${containers} on ${network}`,
      text: sentence(reason),
      command: `agent network inspect ${network}`,
    }),
  },
  "listing-directory-shared": {
    notice: ({ host, subject, directory, owner }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The containers ${owner} and ${subject} on ${host} both mount ${directory}`,
      text:
        `Its socket lists the networks of ${owner}, and ${subject} is on different ones. Give each container a directory of its own.`,
    }),
  },
  "labels-not-shared": {
    notice: ({ host, subject, prefix, reason }) => ({
      subject: "workloads",
      tone: "warn",
      title: `Proxies do not see the ${prefix} labels of the container ${subject} on ${host}`,
      text: sentence(reason),
    }),
  },
  "labels-differ": {
    isNote: true,
    notice: ({ containers }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The shared labels of ${containers} differ`,
      text:
        "A proxy takes these containers for one application, or gets two definitions of one name from them. That is normal during an update, " +
        "but Traefik drops a router or a middleware for as long as its definitions differ. " +
        `If they are different applications, rename one, or the name that they share. ${SHARED_NAMES}`,
    }),
  },
  "labels-conflict": {
    notice: ({ host, containers }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The shared labels of ${containers} have differed for over ten minutes`,
      text:
        `A proxy on ${host} takes these containers for one application, or gets two definitions of one name from them. It may mix their requests or drop their routers. ` +
        `Finish the update, or rename one application or the name that they share. ${SHARED_NAMES}`,
    }),
  },
} satisfies Partial<FaultRows>;
