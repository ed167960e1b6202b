import assert from "node:assert/strict";
import { Level } from "../../../protocol/mod.ts";
import { idOf, StateConversation } from "../testing/conversation.ts";
import { sayAll } from "../testing/fleet.ts";
import { projected } from "../testing/projection.ts";

const LEVEL = `level=${Level.spokes}`;

Deno.test("a holder's stance changes only with an epoch, unless its host loses the cipher", () => {
  const talk = new StateConversation();
  const after = (...lines) => {
    sayAll(talk, ...lines);
    const { holders } = projected(talk, "host1").networks[0].encryption;
    const { chacha = [] } = holders.find(({ nodeId }) => nodeId === idOf("host2"));
    return chacha.map(({ from, stance }) => `${stance}@${from}`).join(" ");
  };
  const says = (stance) => `describe host2 ${LEVEL} chacha=${stance}`;
  sayAll(
    talk,
    `init host1 ${LEVEL}`,
    "token token",
    `join host2 ${LEVEL}`,
    "network shop encrypted=one",
  );
  assert.equal(after(says("wanted"), "endpoint shop/a@host1 shop/b@host2", "rotate shop 2"), "");
  assert.equal(after("set cipher=auto"), "");
  assert.equal(after("rotate shop 3"), "wanted@3");
  assert.equal(after(says("able"), "drop b", "endpoint shop/c@host2"), "wanted@3");
  assert.equal(after("rotate shop 4"), "able@4 wanted@3");
  assert.equal(after("set cipher=aes-gcm", "retire shop 1 2 3", "rotate shop 5"), "none@5 able@4");
  assert.equal(after(`describe host2 level=${Level.services}`), "");
});

Deno.test("a cluster of 0.4.0 takes neither the setting nor a stance", () => {
  const talk = new StateConversation();
  sayAll(talk, `init host1 level=${Level.services}`);
  assert.match(talk.say("set cipher=auto"), /is not valid at the level/);
  assert.match(talk.say(`describe host1 ${LEVEL} chacha=able`), /is not valid at the level/);
});
