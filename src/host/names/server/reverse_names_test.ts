import assert from "node:assert/strict";
import { TYPES } from "../testing/messages.ts";
import { answerQuestion } from "./answer.ts";
import { NamedNetwork } from "./directory.ts";

/** A network whose endpoints have the addresses 10.64.0.2, 10.64.0.3 and so on. */
function networkOf(...endpoints) {
  return new NamedNetwork(
    {
      id: "shop",
      name: "shop",
      subnet: "10.64.0.0/24",
      endpoints: endpoints.map((one, at) => ({ id: `${at}`, ip: `10.64.0.${at + 2}`, ...one })),
    },
    { goneForMs: () => null, hadSpoke: () => false },
    { readinessOf: () => undefined, lacksVirtualIps: false },
  );
}

const addressesOf = (network, name) =>
  answerQuestion({ name, type: TYPES.A, recordClass: 1 }, [network], { below: () => 0 })
    ?.records.map(({ data }) => data.join("."));

const ID = "0123456789ab";
const ofCompose = (...hostname) => ({
  name: "mq-rabbit-1",
  aliases: ["mq-rabbit-1", "rabbit", ID, ...hostname],
});
const inSpoke = (spoke, givenNames) => ({ name: null, aliases: [], spoke, givenNames });

Deno.test("a replica's reverse name is its hostname if that is set and unique, and leads back to it alone", () => {
  const byHand = (name, ...aliases) => ({ name, aliases });
  for (
    const [expected, ...endpoints] of [
      ["mq1.shop", ofCompose("mq1"), ofCompose("mq2")],
      ["mq1.shop", ofCompose("mq1")],
      ["mq1.example.com", ofCompose("mq1.example.com"), ofCompose("mq2.example.com")],
      ["mq1.shop", byHand("one", "rabbit", ID, "mq1"), byHand("two", "rabbit")],
      ["mq1.east.shop", inSpoke("east", ofCompose("mq1")), inSpoke("east", ofCompose("mq2"))],
      ["10-64-0-2.shop", ofCompose("mq"), ofCompose("mq")],
      ["10-64-0-2.shop", ofCompose(), ofCompose()],
      ["10-64-0-2.shop", ofCompose("ba9876543210"), ofCompose()],
      ["10-64-0-2.shop", { name: "db", aliases: ["db", "only-mine", ID] }, byHand("db", "db")],
      ["mq-rabbit-1.shop", ofCompose()],
      ["web.shop", byHand("web", ID, "not-a-replica")],
    ]
  ) {
    const network = networkOf(...endpoints);
    assert.equal(network.reverseNameOf("10.64.0.2"), expected);
    for (const name of [expected, "10-64-0-2.shop"]) {
      assert.deepEqual(addressesOf(network, name), ["10.64.0.2"], name);
    }
  }
});
