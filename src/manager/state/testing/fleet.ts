import assert from "node:assert/strict";
import { OWN_LEVEL } from "../../../protocol/mod.ts";
import { StateConversation } from "./conversation.ts";

/** The facts of a box, as words of a line. All shops have the same LAN. */
export function boxFacts(box: string): string {
  const address = `192.168.1.${box.endsWith("a") ? 2 : 3}`;
  return `level=${OWN_LEVEL} vtep=${address} control=${address}:7443`;
}

/** The lines by which a shop joins as a spoke, with the boxes `SHOPa` and `SHOPb`. */
export function shopLines(shop: string): string[] {
  return [
    `token ${shop} spoke=${shop}`,
    ...["a", "b"].map((letter) => shop + letter).flatMap((box) => [
      `join ${box} token=${shop} site=${shop} labels=role:shop ${boxFacts(box)}`,
      `publish ${box}`,
    ]),
  ];
}

/** Says lines that must succeed. */
export function sayAll(talk: StateConversation, ...lines: readonly string[]): void {
  for (const line of lines) assert.match(talk.say(line), / rev /, line);
}

/** The hubs `cloud1` and `cloud2`, the spokes `shop1` and `shop2`, and the networks `pos` (encrypted) and `plain` for all of them. */
export function fleetAfter(...lines: readonly string[]): StateConversation {
  const talk = new StateConversation();
  sayAll(
    talk,
    `init cloud1 level=${OWN_LEVEL}`,
    "token token",
    `join cloud2 level=${OWN_LEVEL}`,
    "publish cloud1",
    "publish cloud2",
    ...["shop1", "shop2"].flatMap(shopLines),
    "transit open transit",
    "network pos encrypted=yes allow=cloud1,cloud2 having=role:shop",
    "network plain subnet=10.99.0.0/28 allow=cloud1,cloud2 having=role:shop",
    ...lines,
  );
  return talk;
}
