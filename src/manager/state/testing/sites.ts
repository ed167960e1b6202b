import assert from "node:assert/strict";
import { StateConversation } from "./conversation.ts";

/** Says these lines. Each of them must succeed. */
export function sayAll(talk: StateConversation, ...lines: readonly string[]): void {
  for (const line of lines) assert.match(talk.say(line), / rev \d/, line);
}

/** A cluster at the level of sites after these commands. It begins with host1 and host2, in one site. */
export function oneSite(...lines: readonly string[]): StateConversation {
  const talk = new StateConversation();
  sayAll(talk, "init host1 level=5", "token token uses=100", "join host2 level=5", ...lines);
  return talk;
}

/** As {@linkcode oneSite}, with host3 in the site `home`, and the transit keys `transit`. */
export function twoSites(...lines: readonly string[]): StateConversation {
  return oneSite("join host3 level=5 site=home", "transit open transit", ...lines);
}
