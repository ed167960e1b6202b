import type { Steps } from "../walk.ts";
import { endpointSteps } from "./endpoints.ts";
import { networkSteps } from "./networks.ts";
import { serviceSteps } from "./services.ts";

/** All that users do while a leader answers. Some hosts may be away. */
export const commands = {
  ...networkSteps,
  ...endpointSteps,
  ...serviceSteps,
  rotateRoot: { weight: 1, run: (walk) => walk.manage("ca rotate") },
  renewCertificates: { weight: 1, run: (walk) => walk.manage("ca renew") },
} satisfies Steps;
