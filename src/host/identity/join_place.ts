/** The place that a joining host asks for, and what it tells the person about the one that it gets. */
import { hostOf, type IpFamily, isObject } from "../../base/mod.ts";
import type { JoinReply, JoinRequest, NodeFacts } from "../../model/mod.ts";
import { CARRIER_PORT, Level, ownSiteCommand, scopeOf, siteOf } from "../../protocol/mod.ts";
import { JoinError } from "../../protocol/trust/mod.ts";

/** Has only the fields that a person has given: a leader below the level of sites refuses each of them. */
export type AskedPlace = Pick<JoinRequest, "site" | "newSite" | "publicAddresses">;

/** The leader's probe has not reached this host as it would reach one of its site. */
export interface MissedProbe {
  /** The whole refusal. */
  readonly detail: string;
  /** Its first sentence. */
  readonly reason: string;
  /** The leader's site. */
  readonly site: string;
  /** Whether no open port would help: a NAT seems to be in between, or the two have different address families. */
  readonly isApart: boolean;
}

/** @throws {JoinError} when the cluster is too old for this place */
export function requireLevelFor(place: AskedPlace, level: number): void {
  if (Object.keys(place).length === 0 || level >= Level.sites) return;
  throw new JoinError(
    "refused",
    `A site or a public address needs ${levelsOf(level)}. Upgrade its managers, or join without ` +
      "--site and --public",
  );
}

/** The site that the token demands; null when the answer is not that refusal. */
export function tokenSiteIn(problem: unknown): string | null {
  const site = isObject(problem) && isObject(problem.details) ? problem.details.tokenSite : null;
  return typeof site === "string" ? site : null;
}

/** Null when the answer is not that refusal. */
export function missedProbeIn(problem: unknown): MissedProbe | null {
  if (!isObject(problem) || problem.code !== "address-unreachable") return null;
  const { detail, details } = problem;
  const { reason = detail, site, isTranslated } = isObject(details) ? details : { reason: detail };
  return {
    detail: `${detail}`,
    reason: `${reason}`,
    site: `${site}`,
    isApart: !!isTranslated,
  };
}

/**
 * Null unless the answer is that the leader's site has the other address family, and this host has to do without that.
 * One that has a way out in both was only given the wrong address of the manager, and stays refused.
 */
export async function missedFamilyIn(
  problem: unknown,
  canChoose: (family: IpFamily) => Promise<boolean>,
): Promise<MissedProbe | null> {
  const { site, family } = isObject(problem) && isObject(problem.details)
    ? problem.details
    : { site: null, family: null };
  if ((family !== 4 && family !== 6) || await canChoose(family)) return null;
  const reason =
    `The site ${site} carries its networks over IPv${family}, but this host reaches its ` +
    `manager over IPv${family === 4 ? 6 : 4}`;
  return { detail: reason, reason, site: `${site}`, isApart: true };
}

/** @throws {JoinError} when this host can have no site of its own, or the cluster no second one */
export function requireOwnSite({ detail }: MissedProbe, level: number, encryption: string): void {
  if (level >= Level.sites && encryption === "ok") return;
  const lack = level < Level.sites
    ? `${levelsOf(level)}. Upgrade its managers`
    : `IPsec, because all traffic between sites is encrypted. Encryption status: ${encryption}`;
  throw new JoinError(
    "refused",
    `The cluster rejected this host: ${detail}. A site of its own would need ${lack}`,
  );
}

/** Tells a person why this host has a site of its own, and what may be better. */
export function notesOnOwnSite(missed: MissedProbe, site: string, hostname: string): string[] {
  return [
    `This host has a site of its own, ${site}. ${missed.isApart ? missed.reason : missed.detail}.`,
    `All its traffic to other sites is encrypted and uses UDP port ${CARRIER_PORT}. ` +
    (missed.isApart
      ? `Hosts that share a trusted network with it can join with --site ${site}.`
      : `If it shares a trusted network with the site ${missed.site}, fix the cause, then ` +
        `run \`agent node update ${hostname} --site ${missed.site}\` on a manager.`),
  ];
}

/** A leader of 0.7.0 sends no warnings. It has put the host into its own site, so the managers' addresses are a good guess. */
export function publicSiteWarnings(reply: JoinReply, facts: NodeFacts): string[] {
  const { nodeId: id, managers } = reply;
  const isPublic = (address: string): boolean => scopeOf(address) === "public";
  const hasPublicPeer = managers.some((one) => one.id !== id && isPublic(hostOf(one.address)));
  if (!isPublic(facts.vtepAddress) || !hasPublicPeer) return [];
  return [
    "Traffic on plain networks is not encrypted between this host's public address and the other " +
    `hosts of the site ${siteOf(reply)}. Create networks with --encrypted, or run on a manager: ` +
    ownSiteCommand({ id, facts }, [siteOf(reply)]),
  ];
}

function levelsOf(level: number): string {
  return `format level ${Level.sites}, but the cluster is at level ${level}`;
}
