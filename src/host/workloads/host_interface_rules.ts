/** How a host's own interface is named, and which ports it has. Pure. */
import { type Id, isEndpointName } from "../../base/mod.ts";
import type { OpenPorts } from "../../model/mod.ts";
import { HOST_LINK_PREFIX } from "../../protocol/mod.ts";

/** Maximum length of the name of a link: IFNAMSIZ − 1. */
const MAX_LINK_NAME = 15;
/** How many characters of a network's id tell long names apart. */
const ID_CHARACTERS = 4;

/** `ag-shop`. A long name is cut, and gets the beginning of the id after an underscore, which no network's name has. */
export function linkNameOf({ id, name }: { readonly id: Id; readonly name: string }): string {
  const whole = `${HOST_LINK_PREFIX}${name}`;
  if (whole.length <= MAX_LINK_NAME) return whole;
  return `${whole.slice(0, MAX_LINK_NAME - ID_CHARACTERS - 1)}_${id.slice(0, ID_CHARACTERS)}`;
}

/** The name of an endpoint for a hostname: `web-01` for `Web 01.example.com`. Null when nothing usable is left. */
export function nameOfHost(hostname: string): string | null {
  const [label = ""] = hostname.toLowerCase().split(".");
  const name = label.replace(/[^a-z0-9_-]+/g, "-").slice(0, 63).replace(/^[_-]+|[_-]+$/g, "");
  return isEndpointName(name) ? name : null;
}

/** The same ports in order, with ranges joined that overlap or touch. */
export function joinRanges(ranges: readonly OpenPorts[]): OpenPorts[] {
  const ordered = ranges.toSorted((left, right) =>
    left.protocol.localeCompare(right.protocol) || left.first - right.first
  );
  const joined: OpenPorts[] = [];
  for (const { protocol, first, last } of ordered) {
    const before = joined.at(-1);
    if (before?.protocol !== protocol || first > before.last + 1) {
      joined.push({ protocol, first, last });
    } else joined[joined.length - 1] = { ...before, last: Math.max(before.last, last) };
  }
  return joined;
}
