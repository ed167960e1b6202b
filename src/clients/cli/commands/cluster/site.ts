import { clusterClient } from "../../api/cluster_client.ts";
import { argument, command, flag, group } from "../../command.ts";
import { CommandError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client } from "../../options.ts";
import { siteName } from "../../place_options.ts";
import { print } from "../../print.ts";

const update = command("update", {
  brief: "Make a site a spoke, or a hub again.",
  description:
    "A spoke knows only itself and the hubs, which are all other sites. Its workloads keep running, but no packet passes to other spokes any more. The hubs then know its workloads as NAME.SITE.NETWORK, and rules as spoke:NAME.",
  examples: ["agent site update shop7 --spoke", "agent site update shop7 --hub"],
  parameters: {
    ...client,
    name: argument(siteName, "The site, as agent node ls shows it."),
    spoke: flag("--spoke", "Make it a spoke."),
    hub: flag("--hub", "Make it a hub."),
    force: flag("--force", "Also if a rule then no longer covers one of its workloads."),
  },
  run: async (ports, { runDir, format, name, spoke, hub, force }) => {
    if (spoke === hub) throw new CommandError(EXIT_CODES.usage, "Give either --spoke or --hub");
    const agent = await clusterClient(ports, runDir);
    const view = await agent.convertSite(name, { isSpoke: spoke, ...(force && { force }) });
    print(ports, format, view, () => `${view.name} is a ${view.isSpoke ? "spoke" : "hub"}\n`);
    return EXIT_CODES.ok;
  },
});

/** `agent site …` */
export const site = group("site", {
  brief: "Make a site a spoke or a hub.",
  examples: ["agent site update shop7 --spoke"],
  commands: [update],
});
