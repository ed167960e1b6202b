import assert from "node:assert/strict";
import { pastedSecret } from "./pasted.ts";

const TOKEN = "AGTKN-1-abcd2345-efgh67";

for (
  const [what, text] of Object.entries({
    "as it is": TOKEN,
    "wrapped": "AGTKN-1-abcd\r\n2345-\r\n  efgh67\r\n",
    "quoted in a reply": "> > AGTKN-1-abcd23\n> > 45-efgh67",
    "in quoted-printable": "AGTKN-1-abcd=\r\n2345-efgh67",
    "continued as in a shell": "AGTKN-1-abcd\\\n2345-efgh67",
    "from a word processor":
      "\ufeff\u201cAGTKN\u20111\u2013abcd\u00ad2345-efgh\u200b67\u201d.\u00a0",
    "in its command": `agent join 192.0.2.1:7443 --token ${TOKEN}\n`,
  })
) Deno.test(`a pasted secret: ${what}`, () => assert.equal(pastedSecret(text), TOKEN));

Deno.test("a pasted secret: a changed character stays, so that it is refused", () => {
  assert.equal(pastedSecret("AGTKN-1-abc!2345-efgh67"), "AGTKN-1-abc!2345-efgh67");
});
