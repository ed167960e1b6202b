/** The format of Prometheus's discovery by HTTP: https://prometheus.io/docs/prometheus/latest/http_sd/ */
import * as z from "zod";
import { alias, reference } from "./parts.ts";
import { named, shape } from "./shape.ts";

export const targetQuery = shape({
  network: [reference.optional(), "Return only workloads on the network with this ID or name."],
  name: [alias.optional(), "Return only workloads with this name or alias."],
  port: [
    z.string().regex(/^[1-9]\d{0,4}$/, { error: "A port must be a number from 1 to 65535" })
      .refine((text) => Number(text) <= 65535, { error: "A port must be a number from 1 to 65535" })
      .optional(),
    "Port to add to each target's address. If omitted, the scheme's default port applies.",
  ],
});

export const targetGroups = z.array(named(
  "TargetGroup",
  shape({
    targets: [z.array(z.string()), "The IPv4 address of one endpoint, with the port."],
    labels: [
      z.record(z.string(), z.string()),
      "Labels with the prefix `__meta_agent_`: `network`, `name`, `aliases`, `node`, " +
      "`site`, `kind`, `endpoint_id` and `ip6`. Each alias is surrounded by commas. The kind " +
      "is `workload` or `host`.",
    ],
  }),
));
