/** The options with which a network shares the labels of its containers. */
import { quote } from "../../../../base/mod.ts";
import { LABEL_PREFIX_RULE, LISTING_SYNTAX } from "../../../../protocol/mod.ts";
import type { NetworkRequest, NetworkView } from "../../../../protocol/schema/mod.ts";
import { map, repeatedOption, type Results, type Value } from "../../command.ts";
import { label } from "../../options.ts";

const prefixes: Value<readonly string[]> = {
  metavar: "PREFIX",
  read: (text) =>
    text.split(",").map((part) => {
      const prefix = part.trim().toLowerCase();
      if (LISTING_SYNTAX.prefix.test(prefix)) return prefix;
      throw new SyntaxError(`${quote(part)} is not ${LABEL_PREFIX_RULE}`);
    }),
};

const reader: Value<string> = {
  ...label,
  read: (text) => text === "any" ? text : label.read(text).join("="),
};

/** The list as the cluster stores it; undefined: the option was not given. @param empty the word for an empty list */
function listOf(given: readonly string[], empty: string): readonly string[] | undefined {
  if (given.length === 0) return undefined;
  if (!given.includes(empty)) return [...new Set(given)].sort();
  if (given.length === 1) return [];
  throw new SyntaxError(`${empty} cannot be combined with other values`);
}

/** For creating and updating networks. */
export const labelSharingOptions = {
  shareLabels: map(
    repeatedOption(
      "--share-labels",
      prefixes,
      "List the containers of all hosts, with the labels that have this prefix, at " +
        "/run/agent/discovery/NETWORK/docker.sock. Replaces the network's prefixes. Use `none` " +
        "to stop.",
    ),
    (lists) => listOf(lists.flat(), "none"),
  ),
  labelReaders: map(
    repeatedOption(
      "--label-readers",
      reader,
      "Send shared labels only to hosts with this node label. Replaces the required labels " +
        "(default for a new network: `any`, every hub host on the network).",
    ),
    (pairs) => listOf(pairs, "any"),
  ),
};

/** Only what the options name: an older leader refuses these fields. */
export function labelSharingOf(
  { shareLabels, labelReaders }: Results<typeof labelSharingOptions>,
): Pick<NetworkRequest, "shareLabels" | "labelReaders"> {
  return { ...(shareLabels && { shareLabels }), ...(labelReaders && { labelReaders }) };
}

/** The lines of `agent network inspect`. */
export function labelSharingFacts(
  { shareLabels, labelReaders, labelsIgnoredBy }: NetworkView,
): readonly (readonly [string, string])[] {
  if ((shareLabels ?? labelReaders) === undefined) return [];
  return [
    ["Shared labels", shareLabels?.join(", ") ?? "none"],
    ["Label readers", labelReaders?.join(", ") ?? "every hub host on the network"],
    ...(labelsIgnoredBy ? [["Not listed", labelsIgnoredBy.join(", ")] as const] : []),
  ];
}
