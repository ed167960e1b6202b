import assert from "node:assert/strict";
import { IpAddress } from "../../base/mod.ts";
import { coversName, endMatcherOf, formatRuleEnd, parseRuleEnd } from "../mod.ts";

Deno.test("an outside end has one spelling", () => {
  for (
    const [given, spelled] of Object.entries({
      "ANY": "any",
      "192.0.2.1": "192.0.2.1/32",
      "2001:DB8:0::/32": "2001:db8::/32",
      "API.Example.com.": "api.example.com",
      "*.example.com": "*.example.com",
      "1.example.com": "1.example.com",
    })
  ) assert.equal(formatRuleEnd(parseRuleEnd(`outside:${given}`), String), `outside:${spelled}`);
});

Deno.test("a URL or a misplaced * is refused with what to type", () => {
  for (
    const [given, advice] of Object.entries({
      "https://api.example.com/v1": "write outside:api.example.com --port 443",
      "example.com:8080": "write outside:example.com --port 8080",
      "192.0.2.1:53": "write outside:192.0.2.1 --port 53",
      "api.*.example.com": "write outside:*.example.com",
      "*example.com": "write outside:*.example.com",
      "*": "or outside:any",
      "*.": "or outside:any",
      "nas": "without a domain, write outside:nas.",
      "bücher.example": "write outside:xn--bcher-kva.example",
      "192.0.2.1/24": "write 192.0.2.0/24",
      "a.com,b.com": "a separate rule for each name",
      "": "outside:api.example.com",
    })
  ) {
    assert.throws(
      () => parseRuleEnd(`outside:${given}`),
      ({ message }) => message.includes(advice),
    );
  }
});

Deno.test("a pattern covers whole labels at any depth, and not its domain", () => {
  const names = [
    "a.example.com",
    "a.b.example.com",
    "example.com",
    "badexample.com",
    "a\\046example.com",
  ];
  assert.deepEqual(names.filter((name) => coversName("*.example.com", name)), names.slice(0, 2));
});

Deno.test("no end stands for both sides of the border", () => {
  const ends = ["any", "0.0.0.0/0", "a.com", "outside:any", "outside:0.0.0.0/0", "outside:a.com"];
  const fitting = (isOutside: boolean) =>
    ends.filter((end) =>
      endMatcherOf(parseRuleEnd(end))({
        address: IpAddress.parse("192.0.2.1"),
        names: ["a.com"],
        isOutside,
      })
    );
  assert.deepEqual([fitting(false), fitting(true)], [ends.slice(0, 3), ends.slice(3)]);
});
