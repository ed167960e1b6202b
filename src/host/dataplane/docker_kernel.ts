import {
  findDroppingChain,
  hasDockerMasquerade,
  type Host,
  lacksForwarding,
  listBridges,
  readContainerPorts,
  restoreCutOffPorts,
  watchDockerEgress,
} from "../../kernel/mod.ts";
import type { DockerKernel } from "../mod.ts";

/** Reads the kernel at each call. */
export function dockerKernelOf(host: Host): DockerKernel {
  return {
    listBridges: () => listBridges(host),
    hasMasquerade: (bridge) => hasDockerMasquerade(host, bridge),
    lacksForwarding: (bridge) => lacksForwarding(host, bridge),
    findDroppingChain: (bridge) => findDroppingChain(host, bridge),
    readPorts: (paths) => readContainerPorts(host, paths),
    restorePorts: (path) => restoreCutOffPorts(host, path),
    watch: (onChange) => watchDockerEgress(host, onChange),
  };
}
