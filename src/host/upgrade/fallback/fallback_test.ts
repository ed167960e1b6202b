import assert from "node:assert/strict";
import { existsSync, readdirSync, rmSync } from "node:fs";
import { HandClock } from "../../../base/testing/clock.ts";
import { keepingLogger } from "../../../base/testing/logger.ts";
import { hashOf } from "../../../lib/releases/testing/signer.ts";
import { bootId, identifyProcess } from "../../../lib/sys/mod.ts";
import { Level, OWN_LEVEL } from "../../../protocol/mod.ts";
import { StateFiles } from "../../files/mod.ts";
import { judge } from "../judge.ts";
import { prepareReplacement } from "../rejected.ts";
import { RESTART_CODE, TrialLog } from "../trial.ts";
import { Fallback } from "./fallback.ts";
import { keepPrevious } from "./keep.ts";
import { startInstalled, startOnTrial, startPaceOf } from "./startup.ts";

const HOUR_MS = 3_600_000;
const [read, write] = [Deno.readTextFileSync, Deno.writeTextFileSync];
const programOf = (version) =>
  `#!/bin/sh\n# agent ${version} (${hashOf(version)}) for any Linux, in one file\n`;
const termsOf = (version) => ({ version, sha256: hashOf(programOf(version)), rolloutId: "one" });

/** A worker with 0.6.0, real files and the real script. Its programs do nothing. */
class Box {
  root = Deno.realPathSync(Deno.makeTempDirSync({ prefix: "fallback" }));
  stateDir = `${this.root}/it's state`;
  runDir = `${this.root}/run`;
  unitPath = `${this.root}/agent.service`;
  program = `${this.root}/agent`;
  bootId = "first";
  clock = new HandClock();
  logger = keepingLogger([]);
  told = [];
  notify = (state) => this.told.push(state);
  stop = (code) => this.told.push(code);
  systemd = {
    hasSystemd: () => false,
    isReadOnly: () => false,
    readUnit: () => read(this.unitPath),
    writeUnit: (text) => write(this.unitPath, text),
  };
  oldUnit = "# Written by `agent`: change it with `systemctl edit agent`, not here.\n" +
    `ExecStart=${this.program} run --state-dir "${this.stateDir}" --run-dir ${this.runDir}\n`;

  constructor() {
    for (const path of [this.stateDir, `${this.root}/bin`]) Deno.mkdirSync(path, { mode: 0o700 });
    for (const name of ["systemctl", "sync", "journalctl"]) this.fake(name, "");
    // A minimal BusyBox has no `head -c`.
    this.fake("head", "exit 1");
    write(this.unitPath, this.oldUnit);
    this.install("0.6.0");
  }

  static async upgraded() {
    const box = new Box();
    await box.upgrade("0.7.0");
    return box;
  }

  get version() {
    return /# agent (\S+)/.exec(read(this.program))[1];
  }

  get log() {
    return new TrialLog(new StateFiles(this.stateDir));
  }

  get fallback() {
    return new Fallback({ ...this, version: this.version });
  }

  /** Number of distinct files among the kept programs. */
  get keptPrograms() {
    const home = `${this.stateDir}/fallback`;
    const paths = readdirSync(home).map((name) => `${home}/${name}/program`).filter(existsSync);
    return new Set(paths.map((path) => Deno.statSync(path).ino)).size;
  }

  async withdraw(...versions) {
    const { fallback } = this;
    fallback.discardWithdrawn(versions);
    await fallback.returnToPrevious("It was withdrawn");
    await this.start();
  }

  fake(name, script) {
    write(`${this.root}/bin/${name}`, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  }

  install(version) {
    rmSync(this.program, { force: true });
    write(this.program, programOf(version), { mode: 0o755 });
    Deno.mkdirSync(`${this.stateDir}/runtime/${hashOf(version)}`, { recursive: true });
  }

  async upgrade(version) {
    const level = this.version === "0.6.0" ? Level.fleets : OWN_LEVEL;
    await keepPrevious(
      this,
      { path: this.program, version: this.version, level },
      termsOf(version),
    );
    this.log.setOpen(termsOf(version));
    this.install(version);
    await this.start();
  }

  start() {
    return startInstalled(this, { path: () => this.program, version: this.version });
  }

  boot() {
    this.bootId = crypto.randomUUID();
    rmSync(this.runDir, { recursive: true, force: true });
    this.hook("ExecStartPre");
  }

  /** Runs a line of the unit. Returns its error output. */
  hook(key, env = {}) {
    const [, line = ""] = new RegExp(`^${key}=-\\+(.*)`, "m").exec(read(this.unitPath)) ?? [];
    const { stderr } = new Deno.Command("/bin/sh", {
      args: ["-c", line.replaceAll("$$", "$")],
      env: { PATH: `${this.root}/bin:/usr/bin:/bin`, INVOCATION_ID: "1", EXIT_STATUS: "1", ...env },
    }).outputSync();
    return new TextDecoder().decode(stderr);
  }

  /** The agent ends with this result, and starts again after some seconds. */
  end(result, times, seconds = 10) {
    const path = `${this.runDir}/failures`;
    return Array.from({ length: times }, () => {
      this.hook("ExecStopPost", { SERVICE_RESULT: result });
      if (existsSync(path)) write(path, read(path).replace(/^-?\d+/gm, (at) => at - seconds));
      return this.hook("ExecStartPre");
    }).join("");
  }

  [Symbol.dispose]() {
    rmSync(this.root, { recursive: true });
  }
}

Deno.test("five crashes restore the program and its unit, and the host says why and refuses the file", async () => {
  using box = await Box.upgraded();
  assert.match(read(box.unitPath), /^LimitNOFILE/m, "the rollout has updated the unit");
  box.fake("journalctl", "echo error: Invalid URL http://shop:hunter2@proxy");
  box.end("exit-code", 4, 20);
  assert.equal(box.version, "0.7.0");
  assert.equal(box.end("exit-code", 1), "");
  assert.deepEqual([box.version, read(box.unitPath)], ["0.6.0", box.oldUnit]);
  assert.equal(
    box.fallback.lastFallback().reason,
    "Fell back to 0.6.0. The new program failed 5 times after its trial. " +
      "The last time, it exited with status 1. See `agent node logs`",
  );
  assert.throws(() => box.log.requireTries(termsOf("0.7.0").sha256), /does not retry/);
  assert.deepEqual(readdirSync(`${box.stateDir}/runtime`), [hashOf("0.6.0")]);
  assert.match(box.fallback.previous().obstacle, /no previous program/);
});

Deno.test("root runs no fallback script that another user can change", async (t) => {
  const cases = {
    "a shared directory": (home) => Deno.chmodSync(home, 0o1777),
    "a shared script": (home) => Deno.chmodSync(`${home}/guard`, 0o620),
    "a link": (home) => {
      Deno.renameSync(`${home}/guard`, `${home}/other`);
      Deno.symlinkSync("other", `${home}/guard`);
    },
    // Only root can give a file away.
    ...Deno.uid() === 0 && {
      "a foreign directory": (home) => Deno.chownSync(home, 1, 1),
      "a foreign script": (home) => Deno.chownSync(`${home}/guard`, 1, 1),
    },
  };
  for (const [name, change] of Object.entries(cases)) {
    await t.step(name, async () => {
      using box = await Box.upgraded();
      const [home, ran] = [`${box.stateDir}/fallback`, `${box.root}/ran`];
      write(`${home}/guard`, `: >${ran}`);
      box.hook("ExecStartPre");
      Deno.removeSync(ran);
      change(home);
      for (const key of ["ExecStartPre", "ExecStopPost"]) assert.match(box.hook(key), /Refusing/);
      await assert.rejects(box.fallback.returnToPrevious("Withdrawn"), /Refusing to run/);
      assert(!existsSync(ran));
    });
  }
});

Deno.test("a fallback installs nothing from a directory that was swapped in meanwhile", async () => {
  using box = await Box.upgraded();
  box.fake(
    "sync",
    `cd ${box.root}; [ ! -e moved ] || exit 0; mv "${box.stateDir}" moved; cp -r moved "${box.stateDir}"
    for file in "${box.stateDir}"/fallback/*/program; do echo "# planted" >"$file"; done`,
  );
  box.end("timeout", 2);
  assert.equal(box.version, "0.6.0");
});

Deno.test("a program that was copied into place makes the unit of 0.7.0 check the script", async () => {
  using box = new Box();
  const line = `-+/bin/sh -c 'test ! -e "$$0" || exec /bin/sh "$$0" "$$1"' ${box.root}/guard`;
  write(box.unitPath, `${box.oldUnit}ExecStartPre=${line} start\nExecStopPost=${line} stopped\n`);
  await box.start();
  write(`${box.root}/guard`, "");
  Deno.chmodSync(`${box.root}/guard`, 0o666);
  for (const key of ["ExecStartPre", "ExecStopPost"]) assert.match(box.hook(key), /Refusing/);
  assert(read(box.unitPath).startsWith(box.oldUnit));
});

Deno.test("no fallback follows from", async (t) => {
  const cases = {
    "power cuts": (box) => [1, 2, 3, 4, 5, 6].forEach(() => box.boot()),
    "restarts": (box) => box.end("success", 6),
    "rare crashes": (box) => box.end("signal", 6, 1000),
    "a burst of crashes": (box) => {
      Deno.mkdirSync(box.runDir);
      write(`${box.runDir}/failures`, `${Deno.osUptime()} crash it exited\n`.repeat(20));
      box.hook("ExecStartPre");
    },
    "one slow start in each boot": (box) =>
      [1, 2].forEach(() => (box.boot(), box.end("timeout", 1))),
    "trials that take the service down": async (box) => {
      for (const _ of [1, 2]) {
        await box.fallback.prepareFor(termsOf("0.8.0"), box.program);
        box.end("timeout", 1);
      }
    },
    "an agent that runs by hand": (box) => {
      using lock = Deno.createSync(`${box.stateDir}/lock`);
      lock.lockSync(true);
      box.end("exit-code", 5);
    },
  };
  for (const [name, happen] of Object.entries(cases)) {
    await t.step(name, async () => {
      using box = await Box.upgraded();
      await happen(box);
      assert.equal(box.version, "0.7.0");
      box.end("watchdog", 2);
      assert.equal(box.version, "0.6.0");
    });
  }
});

Deno.test("neither failures nor a withdrawal bring back a program that", async (t) => {
  const kept = (box) => `${box.stateDir}/fallback/${termsOf("0.7.0").sha256}`;
  const cases = [
    ["ignores pins that the host needs", /cleartext/, (box) => box.fallback.requirePins()],
    ["was withdrawn", /withdrawn/, (box) => box.fallback.discardWithdrawn(["0.6.0"])],
    ["may not read a manager's store", /manager/, (box) => Deno.mkdirSync(`${box.stateDir}/store`)],
    ["has an unreadable record", /no previous/, (box) => {
      const { fallback } = box;
      write(`${kept(box)}/point.json`, "{");
      fallback.requirePins();
    }],
    ["is damaged", /damaged/, (box) => write(`${kept(box)}/program`, programOf("0.6.1"))],
    [
      "would replace a file installed by hand",
      /No previous/,
      (box) => write(box.program, "#", { append: true }),
    ],
  ];
  for (const [name, message, happen] of cases) {
    await t.step(name, async () => {
      using box = await Box.upgraded();
      happen(box);
      box.end("watchdog", 2);
      assert.equal(box.version, "0.7.0");
      await assert.rejects(box.fallback.returnToPrevious("Withdrawn"), message);
    });
  }
});

Deno.test("without a boot, a withdrawal undoes one release, and failures undo all", async (t) => {
  const cases = [
    ["a withdrawal", "0.7.2", (box) => box.withdraw("0.7.3")],
    ["failures", "0.6.0", (box) => box.end("watchdog", 2)],
    ["failures after a withdrawal", "0.6.0", async (box) => {
      await box.withdraw("0.7.3");
      box.end("watchdog", 2);
    }],
    ["a withdrawal of both", "0.6.0", (box) => box.withdraw("0.7.2", "0.7.3")],
    ["failures when the oldest was withdrawn", "0.7.2", async (box) => {
      box.fallback.discardWithdrawn(["0.6.0"]);
      box.end("watchdog", 2);
      await box.start();
      box.end("watchdog", 2);
    }],
    ["a withdrawal after a failed trial", "0.7.2", async (box) => {
      await box.fallback.prepareFor(termsOf("0.7.4"), box.program);
      await box.start();
      await box.withdraw("0.7.3");
    }],
    ["an interrupted withdrawal", "0.7.2", (box) => {
      write(`${box.stateDir}/fallback/${termsOf("0.7.3").sha256}.undo/reason`, "It was withdrawn");
      box.boot();
    }],
  ];
  for (const [name, expected, happen] of cases) {
    await t.step(name, async () => {
      using box = await Box.upgraded();
      for (const version of ["0.7.1", "0.7.2", "0.7.3"]) await box.upgrade(version);
      assert.deepEqual([box.fallback.previous().version, box.keptPrograms], ["0.7.2", 2]);
      await happen(box);
      assert.equal(box.version, expected);
    });
  }
});

/** A box that runs 0.7.0, which has survived a boot, after it has left 0.7.1. */
async function afterWithdrawal() {
  const box = await Box.upgraded();
  box.boot();
  await box.upgrade("0.7.1");
  rmSync(`${box.stateDir}/fallback/${termsOf("0.7.1").sha256}/probation`);
  await box.withdraw("0.7.1");
  return box;
}

Deno.test("a withdrawn release strands no box when it returns", async (t) => {
  const ways = {
    "by a rename": (box) => box.install("0.7.1"),
    "by a copy in place": (box) => write(box.program, programOf("0.7.1")),
    "after the next rollout": async (box) => {
      await box.upgrade("0.7.2");
      assert.equal(box.keptPrograms, 1);
      box.install("0.7.1");
    },
    "by `install`, after 0.7.0 has deleted the restore point": async (box) => {
      rmSync(`${box.stateDir}/fallback`, { recursive: true });
      write(`${box.stateDir}/withdrawn-releases.json`, '{"v":1,"number":1,"versions":["0.7.1"]}');
      const source = `${box.root}/source`;
      write(source, programOf("0.7.1"));
      const prepare = (version) =>
        prepareReplacement(box, { source, version, target: box.program });
      assert.equal(await prepare("0.7.2"), null);
      assert.match(await prepare("0.7.1"), /0.7.1 was withdrawn.* returns to 0.7.0/);
      box.install("0.7.1");
      assert.match(await prepare("0.7.1"), /returns to 0.7.0/, "installed twice");
    },
  };
  for (const [name, arrive] of Object.entries(ways)) {
    await t.step(name, async () => {
      using box = await afterWithdrawal();
      await arrive(box);
      box.boot();
      box.end("exit-code", 5);
      assert.equal(box.version, "0.7.0");
    });
  }
});

Deno.test("a release that has failed its trial falls back when it is installed anyway", async () => {
  using box = await Box.upgraded();
  box.boot();
  await box.fallback.prepareFor(termsOf("0.7.1"), box.program);
  box.log.count(termsOf("0.7.1"), { kind: "failed", reason: "It crashed" });
  await box.start();
  const replacement = { source: box.program, version: "0.7.1", target: `${box.root}/private` };
  assert.match(await prepareReplacement(box, replacement), /has failed on this host/);
  box.install("0.7.1");
  box.end("watchdog", 2);
  assert.equal(box.version, "0.7.0");
});

Deno.test("a kill for lack of memory is named, although systemd reports only the signal", async () => {
  for (const [kills, cause] of [[1, /ran out of memory/], [0, /killed by SIGKILL/]]) {
    using box = await Box.upgraded();
    write(`${box.root}/memory.events`, `oom 3\noom_kill ${kills}\n`);
    const guard = `${box.stateDir}/fallback/guard`;
    write(guard, read(guard).replace("/sys/fs/cgroup", box.root));
    box.fake("sed", "");
    box.hook("ExecStopPost", { SERVICE_RESULT: "signal", EXIT_STATUS: "KILL" });
    assert.match(read(`${box.runDir}/failures`), cause);
  }
});

Deno.test("a worker keeps one program after a boot, also across a failed trial", async () => {
  using box = await Box.upgraded();
  await box.upgrade("0.7.1");
  box.boot();
  await box.fallback.prepareFor(termsOf("0.7.2"), box.program);
  await box.start();
  assert.equal(box.fallback.previous().version, "0.7.0");
  await box.upgrade("0.7.3");
  assert.equal(box.keptPrograms, 1);
  box.fallback.requirePins();
  await box.fallback.returnToPrevious("It was withdrawn");
  assert.deepEqual([box.version, box.told.at(-1)], ["0.7.1", RESTART_CODE]);
  assert.equal(box.log.last.reason, "Fell back to 0.7.1. It was withdrawn");
});

Deno.test("a discarded program does not return by way of a later release", async () => {
  using box = await Box.upgraded();
  await box.fallback.prepareFor(termsOf("0.7.1"), box.program);
  box.fallback.requirePins();
  box.install("0.7.1");
  await box.upgrade("0.7.2");
  box.end("watchdog", 2);
  assert.equal(box.version, "0.7.0");
});

Deno.test("after a trial under 0.6.0, a program that never starts again is replaced", async () => {
  using box = new Box();
  const options = { args: ["-c", "echo; read _"], stdin: "piped", stdout: "piped" };
  const env = { AGENT_EXECUTABLE: box.program };
  await using judge = new Deno.Command("/bin/sh", { ...options, env }).spawn();
  for await (const _ of judge.stdout) break;
  box.log.setOpen({ ...termsOf("0.7.0"), judge: { pid: judge.pid } });
  await startOnTrial(box, Level.fleets);
  await judge.stdin.close();
  box.install("0.7.0");
  box.boot();
  box.end("timeout", 2);
  assert.deepEqual([box.version, read(box.unitPath)], ["0.6.0", box.oldUnit]);
});

Deno.test("the next boot completes a fallback that was interrupted at any write", async () => {
  // The decision is on the disk from the second sync on.
  for (let nth = 2;; nth++) {
    using box = await Box.upgraded();
    box.fake("sync", `echo >>"$0.calls"; [ $(wc -l <"$0.calls") != ${nth} ] || kill -KILL $PPID`);
    box.end("timeout", 2);
    if (read(`${box.root}/bin/sync.calls`).length < nth) return assert.equal(nth, 9);
    box.boot();
    assert.deepEqual([box.version, read(box.unitPath)], ["0.6.0", box.oldUnit], `sync ${nth}`);
    assert.match(box.log.last.reason, /stopped responding/);
  }
});

Deno.test("on a full disk, the runtime of the failed program makes room for a fallback", async () => {
  using box = await Box.upgraded();
  box.fake("sync", `[ ! -e "${box.stateDir}/runtime/${hashOf("0.7.0")}" ]`);
  box.end("timeout", 2);
  assert.equal(box.version, "0.6.0");
});

Deno.test("only a program on probation must start promptly", async () => {
  const cases = [
    ["a worker", "prompt", () => {}],
    ["promoted during the trial", "slow", (box) => Deno.mkdirSync(`${box.stateDir}/store`)],
    ["previous program discarded", "slow", (box) => box.fallback.requirePins()],
    ["no restore point", "slow", (box) => rmSync(`${box.stateDir}/fallback`, { recursive: true })],
  ];
  for (const [name, expected, happen] of cases) {
    using box = await Box.upgraded();
    happen(box);
    assert.equal(startPaceOf(box, "0.7.0"), expected, name);
  }
});

Deno.test("probation ends for both restore points of a version", async () => {
  using box = await Box.upgraded();
  await box.upgrade("0.7.1");
  box.boot();
  (await box.start()).started();
  box.clock.pass(169 * HOUR_MS);
  box.end("watchdog", 2);
  assert.deepEqual([box.version, box.clock.timers], ["0.7.1", 0]);
});

Deno.test("probation lasts for a boot and a week, and the previous program stays after it", async () => {
  for (const [before, after] of [[200, 0], [100, 67]]) {
    using box = await Box.upgraded();
    const run = async (hours) => {
      const probation = await box.start();
      probation.started();
      box.clock.pass((hours + 0.5) * HOUR_MS);
      probation.close();
    };
    await run(before);
    box.boot();
    await run(after);
    await run(1);
    assert.equal(await box.start(), null);
    box.end("watchdog", 2);
    assert.deepEqual([box.version, box.fallback.previous().version], ["0.7.0", "0.6.0"]);
  }
});

Deno.test("the judge has a watchdog, and leaves it armed only after a passed trial", async () => {
  const failed = { kind: "failed", reason: "It crashed" };
  for (const [verdict, told] of [["passed", /=130000000$/], [failed, /=\d{16}$/]]) {
    using box = await Box.upgraded();
    await box.fallback.prepareFor(termsOf("0.7.1"), box.program);
    box.log.setOpen({ ...termsOf("0.7.1"), bootId: bootId(), judge: identifyProcess(Deno.pid) });
    box.told.length = 0;
    const code = await judge({ ...box, onBegin() {} }, () => {
      assert.deepEqual(box.told.slice(-2), ["WATCHDOG_USEC=130000000", "WATCHDOG=1"]);
      return Promise.resolve(verdict);
    });
    assert.equal(code, RESTART_CODE);
    assert.match(box.told.at(-1), told);
  }
});

const codesOf = (fallback) => fallback.faults().map(({ code }) => code);

/** Runs `work` while no file of the state directory can be deleted. */
function onReadOnlyDisk(work) {
  const { remove } = StateFiles.prototype;
  StateFiles.prototype.remove = () => assert.fail("Read-only file system");
  try {
    work();
  } finally {
    StateFiles.prototype.remove = remove;
  }
}

Deno.test("an unsafe program that cannot be deleted does not return when the disk recovers", async () => {
  for (const exclude of ["requirePins", "discardWithdrawn"]) {
    using box = await Box.upgraded();
    onReadOnlyDisk(() => {
      assert.throws(() => box.fallback[exclude](["0.6.0"]), /Cannot delete.*Read-only/);
      assert.deepEqual(codesOf(box.fallback), ["fallback-not-deleted"], "after a restart");
    });
    assert.match(box.end("watchdog", 2), /no longer safe/);
    assert.deepEqual(codesOf(box.fallback), [], "the next start deletes it");
    assert.match(box.fallback.previous().obstacle, /unsafe/);
    await box.upgrade("0.7.1");
    box.end("watchdog", 2);
    assert.equal(box.version, "0.7.0", "the veto is lifted");
  }
});

Deno.test("a unit without the fallback script is reported until it has been updated", async () => {
  using box = new Box();
  const { writeUnit } = box.systemd;
  box.systemd.writeUnit = () => assert.fail("Read-only file system");
  await box.upgrade("0.7.0");
  const { fallback } = box;
  assert.deepEqual(codesOf(fallback), ["fallback-not-armed"]);
  box.systemd.writeUnit = writeUnit;
  await box.start();
  assert.deepEqual(codesOf(fallback), []);
});

Deno.test("a rollout that kept no program is reported across restarts, until it is dismissed", async () => {
  for (const isRecorded of [true, false]) {
    using box = new Box();
    assert.deepEqual(codesOf(box.fallback), []);
    box.log.setOpen({ ...termsOf("0.7.0"), judge: { pid: 0 } });
    if (isRecorded) await startOnTrial(box, Level.fleets);
    box.install("0.7.0");
    await box.start();
    assert.deepEqual(codesOf(box.fallback), ["fallback-not-kept"]);
    box.log.forgetUpTo("0.7.0");
    const { fallback } = box;
    const [{ arguments: { reason, path } }] = fallback.faults();
    assert.match(reason, isRecorded ? /environ/ : /log/);
    rmSync(path);
    assert.deepEqual(codesOf(fallback), []);
  }
});

Deno.test("a fallback deletes the tunnels only if the previous program lacks devices", async () => {
  for (const previous of ["0.6.0", "0.7.0"]) {
    using box = await Box.upgraded();
    const [tunnel, unmounted] = [`${box.root}/agent-pos.devices`, `${box.root}/unmounted`];
    box.fake("umount", `cp "$2" ${unmounted}`);
    write(tunnel, "");
    if (previous === "0.7.0") {
      box.boot();
      await box.upgrade("0.7.1");
    }
    box.fallback.noteTunnels([tunnel]);
    box.end("watchdog", 2);
    const isKept = previous === "0.7.0";
    assert.deepEqual([box.version, existsSync(tunnel), existsSync(unmounted)], [
      previous,
      isKept,
      !isKept,
    ]);
  }
});
