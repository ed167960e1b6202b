import assert from "node:assert/strict";
import type { MemberEpochs } from "../../model/mod.ts";
import {
  cutOffMembers,
  epochInTheWay,
  type EpochState,
  nextEpoch,
  outboundEpoch,
  retiringEpochs,
} from "./mod.ts";

/** `a:3,2/2 b:?`: node a has 3 and 2 installed and sends with 2 at the oldest, b has not reported. */
function members(text: string): MemberEpochs[] {
  return text.split(" ").filter(Boolean).map((member) => {
    const [nodeId = "", told = ""] = member.split(":");
    if (told === "?") return { nodeId, report: null };
    const [installed = "", sending = ""] = told.split("/");
    return {
      nodeId,
      report: {
        installed: numbers(installed),
        oldestSending: sending === "-" ? null : Number(sending),
      },
    };
  });
}

function numbers(text: string): number[] {
  return text.split(",").filter((part) => part !== "" && part !== "-").map(Number);
}

/** `3,2@50,1@10`: epoch 3 is the newest and began at 50, epoch 2 at 10. */
function epochs(text: string): EpochState[] {
  return text.split(",").filter((part) => part !== "-").map((part, place) => {
    const [epoch = 0, supersededMs = 0] = part.split("@").map(Number);
    return { epoch, supersededMs: place === 0 ? null : supersededMs };
  });
}

/** Lines of a table, its head left out, cut at two spaces or more. */
function rows(table: string): string[][] {
  return table.trim().split("\n").slice(1).map((line) => line.trim().split(/\s{2,}/));
}

Deno.test("the next epoch begins without waiting for any host, and has a tag that no live epoch has", () => {
  const table = `
    live                next
    -                   1
    1                   2
    6,5,4,3,2           7
    7,6,5,4,3           8
    7,6,5,4,3,1         9
    14,13,8             16
    14,13,12,11,10,8    16
    20,19,18,17,16,14   22
    14,9,8              17
  `;
  for (const [live = "", expected] of rows(table)) {
    assert.equal(String(nextEpoch(epochs(live))), expected, live);
  }
  assert.throws(() => nextEpoch(epochs("1,2")), /newest first/);
  assert.throws(() => nextEpoch(epochs("7,6,5,4,3,2,1")), /there is a tag/);
});

Deno.test("with six live epochs one is retired: the oldest that no host needs, or else the oldest", () => {
  const table = `
    live           members                              ends
    5,4,3,2,1      a:1/1                                -
    6,5,4,3,2,1    -                                    1
    6,5,4,3,2,1    a:1,2,3,4,5,6/6 b:?                  1
    6,5,4,3,2,1    a:1,2,3,4,5,6/1 b:1/1                2
    6,5,4,3,2,1    a:1,2,3,4,5,6/1 b:1,2/1              3
    6,5,4,3,2,1    a:1,2,3,4,5,6/6 b:1,2/-              1
    6,5,4,3,2,1    a:1/1 b:1,2/2 c:3/3 d:4/4 e:5/5      1
    9,8,6,5,4,3    a:1,2/2 b:3,4/3                      5
    9000,8999,8997,8996,8995,3  a:3/3                   8995
  `;
  for (const [live = "", who = "", expected] of rows(table)) {
    const ends = epochInTheWay(epochs(live), members(who === "-" ? "" : who));
    assert.equal(String(ends ?? "-"), expected, `${live} ${who}`);
  }
});

Deno.test("a sender uses the newest live epoch that both ends have", () => {
  const table = `
    live   own    peer     out
    3,2,1  3,2,1  1        1
    3,2,1  3,2,1  1,2      2
    3,2,1  2,1    1,2,3    2
    3,2,1  3,2,1  1,2,3    3
    3      3,2    2        null
    3      3,2    2,3      3
    3,2    -      2,3      null
    3,2    3      -        null
    4      4,9    4,9      4
  `;
  for (const [live = "", own = "", peer = "", expected] of rows(table)) {
    assert.equal(
      String(outboundEpoch(numbers(live), numbers(own), numbers(peer))),
      expected,
      `${live} ${own} ${peer}`,
    );
  }
});

Deno.test("an epoch is retired when all hosts send with newer ones, or after its time limit; the newest stays", () => {
  const limitMs = 100;
  const table = `
    live            now  members               retiring
    1               999  a:1/1                 -
    2,1@10          20   a:1,2/1 b:1,2/2       -
    2,1@10          20   a:1,2/2 b:1,2/2       1
    2,1@10          20   a:1,2/2 b:1,2/-       1
    2,1@10          20   a:1,2/2 b:?           -
    2,1@10          109  a:1,2/2 b:?           -
    2,1@10          110  a:1,2/2 b:?           1
    2,1@10          20   -                     1
    3,2@50,1@10     60   a:1,2,3/2 b:1,2,3/3   1
    3,2@50,1@10     60   a:1,2,3/3 b:1,2,3/3   1,2
    3,2@50,1@10     115  a:1,2,3/1             1
    3,2@50,1@10     150  a:1,2,3/1             1,2
    9,1@10          110  a:1,9/1               1
  `;
  for (const [live = "", now = "", who = "", expected] of rows(table)) {
    const retiring = retiringEpochs(epochs(live), members(who === "-" ? "" : who), {
      nowMs: Number(now),
      limitMs,
    });
    assert.equal(retiring.join(",") || "-", expected, `${live} ${now} ${who}`);
  }
});

Deno.test("a member is cut off when its last epoch is retired", () => {
  const table = `
    before  now  members                        cut off
    2,1     2    a:1,2/2 b:1/1 c:?              b
    2       3,2  a:2/2 b:1/1                    -
    2       3    a:2,3/3 b:1/1 c:2/2 d:2/-      c
  `;
  for (const [before = "", now = "", who = "", expected] of rows(table)) {
    const cutOff = cutOffMembers(epochs(before), epochs(now), members(who));
    assert.equal(cutOff.join(",") || "-", expected, `${before} ${now} ${who}`);
  }
});
