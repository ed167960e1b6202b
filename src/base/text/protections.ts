/**
 * Recognizes options that ask to protect a network, even if they are misspelled.
 *
 * The agent's own formats reject every unknown field. Compose, Docker, Podman and CNI pass along fields that are meant for
 * other programs, so their readers must tolerate those. They use this module to find the ones that are unsafe to ignore.
 */
import { isObject } from "../json.ts";
import { closestTo } from "./closest.ts";

/** A protective setting, by its name in the API. */
export type Protection =
  | "encrypted"
  | "internal"
  | "defaultAction"
  | "egress"
  | "ingress"
  | "rules"
  | "allowedNodes"
  | "banned"
  | "guardsBridges"
  | "rotationIntervalMs";

/** Other names that people use for each setting, in lower case and without separators. */
const SYNONYMS: Readonly<Record<Protection, readonly string[]>> = {
  encrypted: ["encrypt", "encryption", "secure", "secured", "ipsec"],
  internal: ["isolate", "isolated", "private"],
  defaultAction: ["default", "defaultdeny", "defaultpolicy", "deny", "policy"],
  egress: ["noegress"],
  ingress: ["noingress"],
  rules: ["rule", "acl", "allow", "firewall"],
  allowedNodes: ["allownode", "allowlabel", "allowedlabels"],
  banned: ["ban", "bans"],
  guardsBridges: [],
  rotationIntervalMs: ["rotationinterval"],
};

const BY_NAME = new Map<string, Protection>(
  (Object.keys(SYNONYMS) as Protection[]).flatMap((protection) =>
    [protection.toLowerCase(), ...SYNONYMS[protection]].map((name) => [name, protection] as const)
  ),
);
/** The names whose typos count. The other synonyms are too close to unrelated words. */
const FUZZY_NAMES = [
  ...Object.keys(SYNONYMS).map((name) => name.toLowerCase()),
  "encrypt",
  "encryption",
  "default",
];
/** Real options that look like such typos. */
const UNRELATED = [
  "external",
  "interval",
  "routes",
  "role",
  "roles",
  "files",
  "values",
  "defaults",
  "banner",
];

/** An option that asks for protection. */
export interface ProtectiveOption {
  /** As the user wrote it. */
  readonly key: string;
  /** The setting that it probably means. */
  readonly protection: Protection;
}

/** The protection that an option's name refers to. A namespace such as `com.docker.network.` is ignored. */
export function protectionNamedBy(key: string): Protection | undefined {
  const name = key.toLowerCase().replace(/[=:].*/s, "").replace(/.*\./s, "").replace(/[^a-z]/g, "")
    .replace(/^enable|enabled$/, "");
  if (UNRELATED.includes(name)) return undefined;
  return BY_NAME.get(name) ?? BY_NAME.get(closestTo(name, FUZZY_NAMES) ?? "");
}

/** The entries of an object that ask for protection. `encrypted: false` and `egress: allow` do not. */
export function protectiveOptions(options: unknown): ProtectiveOption[] {
  return Object.entries(isObject(options) ? options : {}).flatMap(([key, value]) => {
    const protection = protectionNamedBy(key);
    if (protection === undefined) return [];
    const off = isVerifiable(protection) ? /^(false|no|off|0)$/i : /^(allow|any)$/i;
    return typeof value !== "object" && off.test(String(value)) ? [] : [{ key, protection }];
  });
}

/** The protections that any host can verify. */
export interface NetworkProtections {
  /** Whether traffic between hosts is encrypted. */
  readonly encrypted: boolean;
  /** Whether workloads have no egress. */
  readonly internal: boolean;
}

/** The first option that the network is not known to satisfy. */
export function findUnmet(
  options: readonly ProtectiveOption[],
  network: NetworkProtections | undefined,
): ProtectiveOption | undefined {
  return options.find(({ protection }) => !(isVerifiable(protection) && network?.[protection]));
}

/** How to give an existing network a protection that an option asked for in vain. */
export function howToProtect(network: string, protection: Protection): string {
  switch (protection) {
    case "encrypted":
      return `To encrypt ${network}, run on a manager: agent network update ${network} --encrypted --wait`;
    case "internal":
      return "An existing network cannot be made internal. " +
        "Create a new one on a manager: agent network create NAME --internal";
    default:
      return `Remove the option, and set "${protection}" for ${network} with \`agent apply\` on a manager`;
  }
}

/** Whether any host can tell if a network has this protection. */
export function isVerifiable(protection: Protection): protection is keyof NetworkProtections {
  return protection === "encrypted" || protection === "internal";
}
