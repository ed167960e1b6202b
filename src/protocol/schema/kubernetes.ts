/** Shapes of a host that is a node of Kubernetes. */
import * as z from "zod";
import type { KubernetesRequest, KubernetesStatus } from "../../model/mod.ts";
import { name } from "./parts.ts";
import { modelShape, named, shape } from "./shape.ts";

const directory = z.string().max(1024).regex(/^\/\P{Cc}*$/u, {
  error: "The directory must be an absolute path",
});

export const kubernetesRequest: z.ZodType<KubernetesRequest> = named(
  "KubernetesRequest",
  modelShape("KubernetesRequest", {
    network: name,
    configDirectory: directory.optional(),
    pluginDirectory: directory.optional(),
    force: z.boolean().optional(),
  }),
);

export const kubernetesStatus: z.ZodType<KubernetesStatus> = named(
  "KubernetesStatus",
  modelShape("KubernetesStatus", {
    network: name.nullable(),
    prefix: z.string().nullable(),
    configuration: z.string().nullable(),
    policyProgram: z.string().nullable().optional(),
    problems: z.array(z.string()),
  }),
);

export const disableQuery = shape({
  force: [
    z.enum(["true", "false"]).optional(),
    "If true, continue even if pods are running. They lose their interfaces.",
  ],
});
