// needs: slow
// uses: git
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cleanCommit, Passes, RECORD } from "./passes.ts";

const JOBS = [{ name: "one", parts: ["a"] }, { name: "two", parts: ["b", "c"] }];

/** A repository with one commit, made on this day of January 2020. */
function repository(day = 1) {
  const checkout = Deno.makeTempDirSync();
  const write = (path, text) => Deno.writeTextFileSync(`${checkout}/${path}`, text);
  const git = (...args) =>
    execFileSync("git", ["-c", "user.name=Test", "-c", "user.email=test@example.org", ...args], {
      cwd: checkout,
      env: { PATH: Deno.env.get("PATH"), GIT_COMMITTER_DATE: `2020-01-0${day}T12:00:00+02:00` },
    }).toString().trim();
  Deno.mkdirSync(`${checkout}/scripts/runner`, { recursive: true });
  write(RECORD, '{ "deleted": "2019-01-01T00:00:00Z 0123456789ab" }');
  write(".gitignore", "/dist/");
  write("main.ts", "");
  git("init", "--quiet", "--initial-branch=main");
  git("add", ".");
  git("commit", "--message=first");
  return {
    checkout,
    git,
    write,
    commit: `2020-01-0${day}T10:00:00Z ${git("rev-parse", "--short=12", "HEAD")}`,
    run: () => new Passes({ checkout, dist: `${checkout}/dist` }, JOBS),
    [Symbol.dispose]: () => Deno.removeSync(checkout, { recursive: true }),
  };
}

Deno.test("a job is credited when all its parts have passed, and the checkout stays clean", () => {
  using repo = repository();
  const passes = repo.run();
  passes.note(["a", "b"]);
  assert.deepEqual(JOBS.map(({ name }) => repo.run().read().get(name)), [repo.commit, undefined]);
  passes.note(["c"]);
  assert.equal(repo.run().read().get("two"), repo.commit);
  assert.equal(repo.git("status", "--porcelain"), "");
});

Deno.test("no pass is credited if the source differs from the commit at the start or later", () => {
  using repo = repository();
  const assertIgnored = (passes) => {
    passes.note(["a"]);
    assert.equal(passes.read().get("one"), undefined);
  };
  for (const path of ["main.ts", "untracked.ts"]) {
    const beforeEdit = repo.run();
    repo.write(path, "edited");
    const afterEdit = repo.run();
    assertIgnored(beforeEdit);
    repo.git("add", ".");
    repo.git("reset", "--hard");
    [beforeEdit, afterEdit].forEach(assertIgnored);
  }
  const beforeCommit = repo.run();
  repo.git("commit", "--allow-empty", "--message=second");
  assertIgnored(beforeCommit);
  assert.equal(cleanCommit(`${repo.checkout}/scripts`), undefined);
});

Deno.test("saving keeps the newest pass of all clones, and later passes still count", () => {
  using older = repository(1), repo = repository(2), newer = repository(3);
  for (const one of [older, repo]) one.run().note(["a", "b", "c"]);
  assert.throws(() => repo.run().save([newer.checkout]), /no passes to import/);
  newer.run().note(["a"]);
  assert.equal(repo.run().save([newer.checkout, older.checkout]), 2);
  const record = JSON.parse(Deno.readTextFileSync(`${repo.checkout}/${RECORD}`));
  assert.deepEqual(record, { one: newer.commit, two: repo.commit });
  assert.equal(repo.run().commit, repo.commit);
});
