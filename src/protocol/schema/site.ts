import * as z from "zod";
import { named, shape } from "./shape.ts";

const IS_SPOKE = "A spoke knows only itself and the hubs, which are all other sites.";

/** A change of a site. */
export const siteConversion = named(
  "SiteConversion",
  shape({
    isSpoke: [z.boolean(), IS_SPOKE],
    force: [
      z.boolean().optional(),
      "Change it also if a rule then no longer covers one of its workloads.",
    ],
  }),
);
export type SiteConversion = z.output<typeof siteConversion>;

/** A site after a change. */
export const siteView = named(
  "Site",
  shape({ name: [z.string(), "The `site` of its nodes."], isSpoke: [z.boolean(), IS_SPOKE] }),
);
export type SiteView = z.output<typeof siteView>;
