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

const named = argument(siteName, "Site name, as shown by `agent site ls`.");

const create = command("create", {
  brief: "Create an empty site.",
  description:
    "Creates a spoke or a confirmed hub. The site exists until you run `agent site rm`, " +
    "even if it has no hosts.",
  examples: ["agent site create shop7 --spoke", "agent site create office --hub"],
  parameters: {
    ...client,
    name: argument(siteName, "Site name."),
    spoke: flag("--spoke", "Create a spoke, which sees only itself and the hubs."),
    hub: flag("--hub", "Create a hub, which sees all sites."),
  },
  run: async (ports, { runDir, format, name, ...kind }) => {
    const isSpoke = isSpokeAsked(kind);
    const view = await (await clusterClient(ports, runDir)).createSite({ name, isSpoke });
    print(ports, format, view, () => formatKind(view));
    return EXIT_CODES.ok;
  },
});

const ls = command("ls", {
  brief: "List sites, or hosts awaiting approval.",
  examples: ["agent site ls", "agent site ls --new"],
  parameters: { ...client, isNew: flag("--new", "List hosts awaiting approval.") },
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
      note(ports, `Hosts waiting for approval: ${waiting.length}. See agent site ls --new.`);
    }
    return EXIT_CODES.ok;
  },
});

const inspect = command("inspect", {
  brief: "Show a site and its hosts, tokens, routes and rules.",
  examples: ["agent site inspect shop7"],
  parameters: { ...client, name: named },
  run: async (ports, { runDir, format, name }) => {
    const view = await (await clusterClient(ports, runDir)).site(name);
    print(ports, format, view, () => formatSite(view));
    return EXIT_CODES.ok;
  },
});

const approve = command("approve", {
  brief: "Approve a host's request to join a new or existing spoke.",
  description:
    "Admits the host, and consumes one use of its token. First compare the fingerprint with " +
    "the one shown on the host, because anyone with the image can ask to join. If the spoke " +
    "already has hosts, one of them must be able to reach the new host.",
  examples: [
    "agent site approve 4f2a-7cbq-kz3m-w6hd --name shop7 --label role=shop",
    "agent site approve 4f2a-7cbq-kz3m-w6hd --site shop7",
  ],
  parameters: {
    ...client,
    host: argument(
      text("HOST"),
      "Fingerprint shown on the host. You can also pass the site name from `agent site ls " +
        "--new`, but that does not verify the host's identity.",
    ),
    name: option("--name", siteName, "Name of the new spoke (default: the listed name)."),
    site: option("--site", siteName, "Add the host to this existing spoke."),
    hostname: option(
      "--hostname",
      text("NAME"),
      "Node name (default: the hostname, or the spoke's name if the hostname is taken).",
    ),
    labels: labelOptions(
      "--label",
      "Set a label on the node. Rules and --allow-label trust this label.",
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
    print(
      ports,
      format,
      view,
      () => `${view.hostname} is now a member of the spoke ${view.site}\n`,
    );
    if (view.fingerprint !== undefined && view.fingerprint !== host) {
      note(
        ports,
        `Approved the key ${view.fingerprint}. Check that the host shows this fingerprint.`,
      );
    }
    return EXIT_CODES.ok;
  },
});

const rename = command("rename", {
  brief: "Rename a site.",
  description:
    "Also updates the tokens, rules and DNS records that refer to the site. Its workloads " +
    "keep their addresses and connections.",
  examples: ["agent site rename box-4f2a7c shop7"],
  parameters: { ...client, site: named, name: argument(siteName, "New name of the site.") },
  run: async (ports, { runDir, format, site, name }) => {
    const view = await (await clusterClient(ports, runDir)).renameSite(site, name);
    print(ports, format, view, () => formatKind(view));
    if (view.isSpoke) {
      note(
        ports,
        `From the hubs, this site's workloads are now named NAME.${name}.NETWORK. ` +
          "Update your rule files to match.",
      );
    }
    return EXIT_CODES.ok;
  },
});

const rm = command("rm", {
  brief: "Remove sites.",
  description:
    "If a site still has hosts, routes, tokens, rules or DNS records, the command lists them and fails.",
  examples: ["agent site rm shop7", "agent site rm shop7 --force"],
  parameters: {
    ...client,
    names: severalArguments(siteName, "Site names."),
    force: flag(
      "--force",
      "Also remove the site's workers, routes, tokens, rules and DNS records.",
    ),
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
        note(
          ports,
          `Images that contain the token ${id} and have not booted yet need a new token.`,
        );
      }
      noteOpenTokens(ports, `the hosts of ${name}`, await tokensAdmitting(agent, nodes));
    });
  },
});

const update = command("update", {
  brief: "Convert a site to a spoke or a hub, or confirm a hub.",
  description:
    "A spoke sees only itself and the hubs. Every site that is not a spoke is a hub.\n\n" +
    "When a site becomes a spoke, its workloads keep running, but can no longer reach other " +
    "spokes. Hubs then resolve them as NAME.SITE.NETWORK, and rules match them as " +
    "spoke:NAME.",
  examples: ["agent site update shop7 --spoke", "agent site update shop7 --hub"],
  parameters: {
    ...client,
    name: named,
    spoke: flag("--spoke", "Convert the site to a spoke."),
    hub: flag("--hub", "Make the site a confirmed hub, which persists even without hosts."),
    force: flag(
      "--force",
      "Continue even if a rule would stop matching one of the site's workloads.",
    ),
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
  brief: "Manage sites and approve new hosts.",
  examples: ["agent site ls"],
  commands: [create, ls, inspect, approve, update, rename, rm],
});

function isSpokeAsked({ spoke, hub }: { readonly spoke: boolean; readonly hub: boolean }): boolean {
  if (spoke === hub) throw new CommandError(EXIT_CODES.usage, "Specify either --spoke or --hub");
  return spoke;
}

function formatKind({ name, isSpoke }: SiteView): string {
  return `${name} is a ${isSpoke ? "spoke" : "hub"}\n`;
}
