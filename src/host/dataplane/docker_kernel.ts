import {
  findDroppingChain,
  hasDockerMasquerade,
  type Host,
  lacksForwarding,
  listBridges,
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
    watch: (onChange) => watchDockerEgress(host, onChange),
  };
}
