/** How people and the cluster tell apart hosts that come from one image. */
import { decodeBase64url, encodeBase32 } from "../../base/mod.ts";
import { MAX_SITE_NAME } from "../places.ts";

/** Number of characters of a fingerprint: 80 bits. Nobody finds a second key for it. */
const FINGERPRINT_LENGTH = 16;
/** Minimum number of them in a name. */
const SUFFIX_LENGTH = 6;

/** A key as people compare it: `4f2a-7cbq-kz3m-w6hd`. @param spkiHash base64url */
export function fingerprintOf(spkiHash: string): string {
  return charactersOf(spkiHash).replace(/.{4}(?=.)/g, "$&-");
}

/** A name for the spoke or the node of a host with this key, such as `box-4f2a7c`. It is longer if that is taken. */
export function enrolledName(
  hostname: string,
  spkiHash: string,
  isTaken: (name: string) => boolean,
): string {
  const [label = ""] = hostname.toLowerCase().split(".");
  const words = label.slice(0, MAX_SITE_NAME - FINGERPRINT_LENGTH - 1).match(/[a-z0-9]+/g);
  const characters = charactersOf(spkiHash);
  for (let length = SUFFIX_LENGTH;; length++) {
    const name = [...words ?? ["box"], characters.slice(0, length)].join("-");
    if (length === FINGERPRINT_LENGTH || !isTaken(name)) return name;
  }
}

function charactersOf(spkiHash: string): string {
  return encodeBase32(decodeBase64url(spkiHash)).slice(0, FINGERPRINT_LENGTH);
}

/** The warning of a command that makes a hub while the cluster has spokes. */
export function hubWarning(site: string): string {
  return `Warning: the new site ${site} is a hub, so its hosts can see every spoke. ` +
    `If this is intended, confirm it on a manager: agent site update ${site} --hub. ` +
    "Otherwise, run that command with --spoke.";
}
