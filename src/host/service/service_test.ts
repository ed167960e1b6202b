// uses: systemd-analyze
import assert from "node:assert/strict";
import { InstalledService } from "./installed_service.ts";
import { PendingService } from "./pending_service.ts";
import { Service, type ServiceMachine } from "./service.ts";
import { isUnitOf, parseUnit, READY_STATUS, unitText } from "./service_unit.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };
const DIRECTORIES = { stateDir: "/var/lib/agent", runDir: "/run/agent" };
const COMMAND = ["/usr/local/bin/agent"];

/** A simulated systemd that records its commands. `answers` are chosen by a command's first word. */
class NotedSystemd implements ServiceMachine {
  unit: string | null = null;
  suspension: string | null = null;
  readonly told: string[] = [];
  readonly #answers: Readonly<Record<string, { status: number; text: string }>>;
  readonly #there: "systemd" | "no systemd";

  constructor(
    answers: Readonly<Record<string, { status: number; text: string }>> = {},
    there: "systemd" | "no systemd" = "systemd",
  ) {
    this.#answers = { show: { status: 0, text: `${READY_STATUS}\n` }, ...answers };
    this.#there = there;
  }

  hasSystemd(): boolean {
    return this.#there === "systemd";
  }

  preinstalled = null;
  isReadOnly = () => false;
  isPreinstalled = () => this.preinstalled !== null;
  setPreinstalled = (text) => this.preinstalled = text;

  readUnit(): string | null {
    return this.unit;
  }

  writeUnit(text: string): void {
    this.unit = text;
    this.told.push("write");
  }

  syncEnabled(): void {
    this.told.push("sync");
  }

  removeUnit(): void {
    this.unit = null;
    this.told.push("unlink");
  }

  isSuspended(): boolean {
    return this.suspension !== null;
  }

  setSuspension(text: string | null): void {
    this.suspension = text;
  }

  systemctl(...args: readonly string[]) {
    this.told.push(args.join(" "));
    return Promise.resolve(this.#answers[args[0] ?? ""] ?? { status: 0, text: "" });
  }

  readyDeadlineMs(): number {
    return 30_000;
  }

  pause(): Promise<void> {
    return Promise.resolve();
  }
}

const SHOW = "show --property=StatusText --value agent.service";
const TAKEN_AWAY = [
  "disable --now agent.service",
  "unlink",
  "daemon-reload",
  "reset-failed agent.service",
];

Deno.test("a service is installed, enabled and started, in this order", sanitized, async () => {
  const machine = new NotedSystemd();
  const service = new Service(machine, DIRECTORIES);
  assert(service.isPossible());
  await service.install(COMMAND);
  await service.start();
  const began = [
    "write",
    "daemon-reload",
    "enable agent.service",
    "sync",
    "start agent.service",
    SHOW,
  ];
  assert.deepEqual(machine.told, began);
  machine.told.length = 0;
  await service.remove();
  assert.deepEqual(machine.told, ["disable --now agent.service", ...TAKEN_AWAY]);
  assert.equal(machine.unit, null);
});

Deno.test("a new member keeps its service if the agent fails or is not ready in time", async () => {
  for (const [status, text] of [[1, "UDP port 19999 is taken"], [0, "Waits for a manager"]]) {
    const machine = new NotedSystemd({ start: { status, text: "" }, show: { status: 0, text } });
    const service = new Service(machine, DIRECTORIES);
    await service.install(COMMAND);
    await assert.rejects(service.start(), new RegExp(`^ServiceError: ${text}.*keeps trying`));
    assert.ok(service.isInstalled());
    assert.doesNotMatch(machine.told.join(), /disable|stop/);
  }
});

function pendingOn(machine, disk = new Map()) {
  return new PendingService(new Service(machine, DIRECTORIES), {
    read: (name) => disk.get(name) ?? null,
    write: (name, bytes) => disk.set(name, bytes),
    remove: (name) => disk.delete(name),
  });
}

Deno.test("a failed join removes the service that it has installed", async () => {
  const [machine, disk] = [new NotedSystemd(), new Map()];
  const pending = pendingOn(machine, disk);
  await pending.install(COMMAND);
  assert.ok(machine.unit.includes(`\nConditionPathExists=|!/var/lib/agent/${[...disk.keys()]}\n`));
  await pending.undo();
  assert.deepEqual([machine.unit, disk.size], [null, 0]);
});

Deno.test("a read-only image must include the unit, and keeps it after a failed join", async () => {
  const machine = new NotedSystemd();
  machine.writeUnit = () => assert.fail("Read-only file system");
  machine.isReadOnly = () => true;
  await assert.rejects(pendingOn(machine).install(COMMAND), /read-only.*agent install --service/);
  machine.unit = `${unitText(COMMAND, DIRECTORIES)}# of another version\n`;
  await assert.rejects(pendingOn(machine).install(["/tmp/agent"]), /with \/usr\/local\/bin\/agent/);
  const pending = pendingOn(machine);
  await pending.install(COMMAND);
  await pending.undo();
  assert.notEqual(machine.unit, null);
});

Deno.test("leaving stops the service of a read-only image, and keeps its unit", async () => {
  const machine = new NotedSystemd();
  Object.assign(machine, { unit: unitText(COMMAND, DIRECTORIES), isReadOnly: () => true });
  await new Service(machine, DIRECTORIES).remove();
  assert.deepEqual(machine.told, ["stop agent.service"]);
});

Deno.test("an image gets its service without a running systemd, but not over another unit", async () => {
  const machine = new NotedSystemd({}, "no systemd");
  const service = new Service(machine, DIRECTORIES);
  service.checkPreinstall();
  await service.preinstall(COMMAND);
  assert.deepEqual(machine.told, ["write", "enable agent.service", "sync"]);
  assert.match(machine.preinstalled, /^ConditionPathExists=\/var\/lib\/agent\/node.json$/m);
  assert(await service.removePreinstalled());
  assert.deepEqual([machine.unit, machine.preinstalled], [null, null]);
  machine.unit = "[Service]\n";
  assert.throws(() => service.checkPreinstall(), /different agent.service/);
});

Deno.test("an error of systemd is reported in systemd's words", sanitized, async () => {
  const enable = { status: 1, text: "Unit is masked." };
  const starting = new Service(new NotedSystemd({ enable }), DIRECTORIES).install(COMMAND);
  await assert.rejects(
    starting,
    /`systemctl enable agent.service`.*--no-service.*Unit is masked/,
  );
});

Deno.test(
  "without systemd, or with a unit that is not ours, nothing is changed",
  sanitized,
  async () => {
    assert(!new Service(new NotedSystemd({}, "no systemd"), DIRECTORIES).isPossible());
    const units = [
      "[Service]\nExecStart=/opt/other/agent\n",
      unitText(COMMAND, { stateDir: "/srv/second", runDir: "/run/second" }),
    ];
    for (const unit of units) {
      const machine = new NotedSystemd();
      machine.unit = unit;
      const service = new Service(machine, DIRECTORIES);
      assert(!service.isPossible());
      await service.remove();
      assert.equal(machine.unit, unit);
      assert.deepEqual(machine.told, []);
    }
  },
);

const COMMANDS: readonly (readonly [command: readonly string[], line: string])[] = [
  [["/opt/agent"], "/opt/agent run --state-dir /var/lib/agent --run-dir /run/agent"],
  [["/opt/my agent"], '"/opt/my agent" run --state-dir'],
  [["/opt/50%/agent"], "/opt/50%%/agent run"],
  [["/bin/sh", 'a"b\\c'], '/bin/sh "a\\"b\\\\c" run'],
  [["/bin/sh", "$HOME"], "/bin/sh $$HOME run"],
  [["/opt/$cheap/agent"], "/opt/$cheap/agent run"],
];

for (const [command, line] of COMMANDS) {
  Deno.test(`systemd reads ${JSON.stringify(command)} as it is`, () => {
    const text = unitText(command, DIRECTORIES);
    assert(text.includes(`\nExecStart=${line}`), text);
    assert(isUnitOf(text, DIRECTORIES));
  });
}

Deno.test("systemd accepts the unit without a warning", async () => {
  const directory = Deno.makeTempDirSync();
  try {
    const program = `${directory}/my agent`;
    Deno.writeTextFileSync(program, "#!/bin/sh\n", { mode: 0o755 });
    const path = `${directory}/agent.service`;
    Deno.writeTextFileSync(path, unitText([program, "50%", "$HOME", "a\rb\nc"], DIRECTORIES));
    const verify = new Deno.Command("systemd-analyze", {
      args: ["verify", "--man=no", "--recursive-errors=no", path],
    });
    const { code, stderr } = await verify.output();
    assert.equal(new TextDecoder().decode(stderr), "");
    assert.equal(code, 0);
  } finally {
    Deno.removeSync(directory, { recursive: true });
  }
});

Deno.test("the program and the directories of a unit are read as they were written", () => {
  for (const name of ["plain", "my dir", "50%", "$HOME", "$$%%", 'a"b\\n', "a\rb\nc\td"]) {
    const directories = { stateDir: `/var/${name}`, runDir: `/run/${name}` };
    const command = parseUnit(unitText([`/opt/${name}`], directories));
    assert.deepEqual([command?.program, command?.directories], [`/opt/${name}`, directories]);
  }
});

/** The unit of an older version, to which a person has added an option. */
const OLD_UNIT = unitText(COMMAND, DIRECTORIES).replace(/^LimitNOFILE=.*\n/m, "")
  .replace(/^ExecStart=.*/m, "$& --metrics ${ADDRESS}");

Deno.test("a refreshed unit is that of this version, with the same arguments", async () => {
  const machine = new NotedSystemd();
  machine.unit = OLD_UNIT;
  assert.equal(await InstalledService.find(machine)?.refresh("/usr/bin/agent"), true);
  assert.match(machine.unit, /^LimitNOFILE=524288$/m);
  assert.match(machine.unit, /^ExecStart=\/usr\/bin\/agent run .* --metrics \$\{ADDRESS\}$/m);
  assert.deepEqual(machine.told, ["write", "daemon-reload"]);
  assert.equal(await InstalledService.find(machine)?.refresh("/usr/bin/agent"), false);
});

Deno.test("a unit that a person has written is not the installed service", () => {
  const machine = new NotedSystemd();
  machine.unit = OLD_UNIT.slice(OLD_UNIT.indexOf("[Unit]"));
  assert.equal(InstalledService.find(machine), null);
});

Deno.test("a stopped service is wanted only if the removal of its package has stopped it", async () => {
  const machine = new NotedSystemd({
    "is-active": { status: 3, text: "inactive\n" },
    "is-enabled": { status: 0, text: "enabled\n" },
  });
  machine.unit = OLD_UNIT;
  const service = InstalledService.find(machine);
  assert.equal(await service?.isWanted(), false);
  await service?.suspend();
  assert.match(machine.suspension ?? "", /^ConditionFileIsExecutable=\/usr\/local\/bin\/agent$/m);
  assert.equal(await service?.isWanted(), true);
  await service?.refresh("/usr/bin/agent");
  assert.equal(machine.suspension, null);
});

Deno.test("a restart that fails gives the agent's reason", async () => {
  const machine = new NotedSystemd({
    restart: { status: 1, text: "" },
    show: { status: 0, text: "The disk is full\n" },
  });
  machine.unit = OLD_UNIT;
  await assert.rejects(async () => await InstalledService.find(machine)?.restart(), /disk is full/);
});

Deno.test(
  "the service of a member stays as it is, even if it does not start again",
  sanitized,
  async () => {
    const machine = new NotedSystemd({
      start: { status: 1, text: "" },
      show: { status: 0, text: "Damaged" },
    });
    const service = new Service(machine, DIRECTORIES);
    assert.equal(service.isInstalled(), false);
    machine.unit = unitText(COMMAND, DIRECTORIES);
    assert.equal(service.isInstalled(), true);
    await assert.rejects(service.resume(), /^ServiceError: Damaged/);
    assert.deepEqual(machine.told, ["start agent.service", SHOW]);
  },
);
