import type { SiteView } from "../../../../protocol/schema/mod.ts";
import { clusterClient } from "../../api/cluster_client.ts";
import { argument, command, flag, group, option, severalArguments } from "../../command.ts";
import { CommandError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, labelOptions, text } from "../../options.ts";
import { requireAtMostOne, siteName } from "../../place_options.ts";
import { note, print } from "../../print.ts";
import { removeEach } from "../../remove.ts";
import { noteOpenTokens, tokensAdmitting } from "./admitting_tokens.ts";
import { formatSite, formatSites, formatWaitingHosts } from "./site_text.ts";

const named = argument(siteName, "The site, as agent site ls shows it.");

const create = command("create", {
  brief: "Make a site that has no hosts yet.",
  description:
    "Makes a spoke, or a confirmed hub. Both stay until agent site rm, also without hosts.",
  examples: ["agent site create shop7 --spoke", "agent site create office --hub"],
  parameters: {
    ...client,
    name: argument(siteName, "Its name."),
    spoke: flag("--spoke", "It knows only itself and the hubs."),
    hub: flag("--hub", "It knows all sites."),
  },
  run: async (ports, { runDir, format, name, ...kind }) => {
    const isSpoke = isSpokeAsked(kind);
    const view = await (await clusterClient(ports, runDir)).createSite({ name, isSpoke });
    print(ports, format, view, () => formatKind(view));
    return EXIT_CODES.ok;
  },
});

const ls = command("ls", {
  brief: "List the sites, or the hosts that wait for an approval.",
  examples: ["agent site ls", "agent site ls --new"],
  parameters: { ...client, isNew: flag("--new", "List the hosts that wait for an approval.") },
  run: async (ports, { runDir, format, isNew }) => {
    const agent = await clusterClient(ports, runDir);
    const waiting = isNew || format === "text" ? await agent.waitingHosts() : [];
    if (isNew) {
      print(ports, format, { items: waiting, next: null }, () => formatWaitingHosts(waiting));
      return EXIT_CODES.ok;
    }
    const sites = await agent.sites();
    print(ports, format, { items: sites, next: null }, () => formatSites(sites));
    if (waiting.length > 0) {
      note(ports, `Hosts that wait for an approval: ${waiting.length}. See agent site ls --new.`);
    }
    return EXIT_CODES.ok;
  },
});

const inspect = command("inspect", {
  brief: "Show a site, with its hosts, tokens, routes and rules.",
  examples: ["agent site inspect shop7"],
  parameters: { ...client, name: named },
  run: async (ports, { runDir, format, name }) => {
    const view = await (await clusterClient(ports, runDir)).site(name);
    print(ports, format, view, () => formatSite(view));
    return EXIT_CODES.ok;
  },
});

const approve = command("approve", {
  brief: "Let a waiting host join, in a new spoke or in one that exists.",
  description:
    "Makes a waiting host a member, and spends one use of its token. Compare its fingerprint with the one that the box shows: anybody who has the image can wait. A spoke that has hosts takes it only if one of them reaches it.",
  examples: [
    "agent site approve box-4f2a7c --name shop7 --label role=shop",
    "agent site approve 4f2a-7cbq-kz3m-w6hd --site shop7",
  ],
  parameters: {
    ...client,
    host: argument(
      text("HOST"),
      "Its fingerprint or its site, as agent site ls --new shows them.",
    ),
    name: option("--name", siteName, "The name of its new spoke; by default as listed."),
    site: option("--site", siteName, "A spoke that exists."),
    hostname: option(
      "--hostname",
      text("NAME"),
      "The name of its node; by default its hostname, or the spoke's name if that is taken.",
    ),
    labels: labelOptions(
      "--label",
      "A label for its node, which rules and --allow-label trust; can be given several times.",
    ),
  },
  run: async (ports, { runDir, format, host, name, site, hostname, labels }) => {
    requireAtMostOne({ "--name": name, "--site": site });
    const agent = await clusterClient(ports, runDir);
    const view = await agent.approveHost(host, {
      site: name ?? site,
      ...(name !== undefined && { newSite: true }),
      hostname,
      labels,
    });
    print(ports, format, view, () => `${view.hostname} is a host of the spoke ${view.site}\n`);
    return EXIT_CODES.ok;
  },
});

const rename = command("rename", {
  brief: "Give a site a different name.",
  description:
    "Renames a site, also in its tokens and in the rules that name it. Its workloads keep their addresses and connections.",
  examples: ["agent site rename box-4f2a7c shop7"],
  parameters: { ...client, site: named, name: argument(siteName, "Its new name.") },
  run: async (ports, { runDir, format, site, name }) => {
    const view = await (await clusterClient(ports, runDir)).renameSite(site, name);
    print(ports, format, view, () => formatKind(view));
    if (view.isSpoke) {
      note(
        ports,
        `The hubs know its workloads as NAME.${name}.NETWORK now. Change your files of rules, too.`,
      );
    }
    return EXIT_CODES.ok;
  },
});

const rm = command("rm", {
  brief: "Remove sites.",
  description:
    "Removes sites. It refuses one that has hosts, routes, tokens or rules, and names them.",
  examples: ["agent site rm shop7", "agent site rm shop7 --force"],
  parameters: {
    ...client,
    names: severalArguments(siteName, "The sites."),
    force: flag("--force", "Remove its workers, routes, tokens and rules, too."),
  },
  run: async (ports, { runDir, format, names, force }) => {
    const agent = await clusterClient(ports, runDir);
    return removeEach(ports, format, names, async (name) => {
      const nodes = force ? (await agent.nodes()).filter(({ site }) => site === name) : [];
      const ofImages = force
        ? (await agent.tokens()).filter(({ site, needsApproval }) => site === name && needsApproval)
        : [];
      await agent.deleteSite(name, { force });
      for (const { id } of ofImages) {
        note(ports, `Images with the token ${id} that have not booted yet need a new one.`);
      }
      noteOpenTokens(ports, `the hosts of ${name}`, await tokensAdmitting(agent, nodes));
    });
  },
});

const update = command("update", {
  brief: "Make a site a spoke or a hub, or confirm a hub.",
  description:
    "A spoke knows only itself and the hubs, which are all other sites. Its workloads keep running, but no packet passes to other spokes any more. The hubs then know its workloads as NAME.SITE.NETWORK, and rules as spoke:NAME.",
  examples: ["agent site update shop7 --spoke", "agent site update shop7 --hub"],
  parameters: {
    ...client,
    name: named,
    spoke: flag("--spoke", "Make it a spoke."),
    hub: flag("--hub", "Make it a hub, which stays also without hosts."),
    force: flag("--force", "Also if a rule then no longer covers one of its workloads."),
  },
  run: async (ports, { runDir, format, name, force, ...kind }) => {
    const isSpoke = isSpokeAsked(kind);
    const agent = await clusterClient(ports, runDir);
    const view = await agent.convertSite(name, { isSpoke, ...(force && { force }) });
    print(ports, format, view, () => formatKind(view));
    return EXIT_CODES.ok;
  },
});

/** `agent site …` */
export const site = group("site", {
  brief: "Show and change sites, and approve new hosts.",
  examples: ["agent site ls"],
  commands: [create, ls, inspect, approve, update, rename, rm],
});

function isSpokeAsked({ spoke, hub }: { readonly spoke: boolean; readonly hub: boolean }): boolean {
  if (spoke === hub) throw new CommandError(EXIT_CODES.usage, "Give either --spoke or --hub");
  return spoke;
}

function formatKind({ name, isSpoke }: SiteView): string {
  return `${name} is a ${isSpoke ? "spoke" : "hub"}\n`;
}
