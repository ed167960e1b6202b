import assert from "node:assert/strict";
import { newId } from "../../../base/mod.ts";
import { DataLostError } from "../errors.ts";
import { Floor } from "./floor.ts";

const incarnation = newId({ bytes: (length) => new Uint8Array(length).fill(7), below: () => 0 });

async function withPath(body: (path: string) => void): Promise<void> {
  const directory = await Deno.makeTempDir();
  try {
    body(`${directory}/floor`);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

function damage(path: string, offset: number): void {
  const bytes = Deno.readFileSync(path);
  bytes[offset] = (bytes[offset] ?? 0) ^ 1;
  Deno.writeFileSync(path, bytes);
}

Deno.test("a floor keeps its last serial and the incarnation", () =>
  withPath((path) => {
    const floor = Floor.create(path, incarnation);
    for (let serial = 1; serial <= 5; serial++) floor.raise(serial);
    floor.close();
    const again = Floor.open(path);
    assert.equal(again.serial, 5);
    assert.equal(again.incarnation, incarnation);
    again.close();
    assert.throws(() => Floor.create(path, incarnation), Deno.errors.AlreadyExists);
  }));

Deno.test("after a torn write, the previous serial remains", () =>
  withPath((path) => {
    const floor = Floor.create(path, incarnation);
    floor.raise(1);
    floor.raise(2);
    floor.close();
    damage(path, 4096 + 36); // the second raise is the third record: slot 1
    const again = Floor.open(path);
    assert.equal(again.serial, 1);
    again.close();
  }));

Deno.test("a floor with two damaged slots is data loss, not an empty store", () =>
  withPath((path) => {
    const floor = Floor.create(path, incarnation);
    floor.raise(1);
    floor.close();
    damage(path, 36);
    damage(path, 4096 + 36);
    assert.throws(() => Floor.open(path), DataLostError);
  }));
