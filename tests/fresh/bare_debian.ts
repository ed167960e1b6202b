// uses: bare-debian
/**
 * A newcomer's machine: a Debian with only Node.js and npm, and a copy of this tree without its history. It shares this
 * machine's kernel, its network and its way to the registries.
 *
 * @module
 */
import assert from "node:assert/strict";
import { appendFileSync } from "node:fs";
import { mustRun, root } from "../../scripts/packing/commands.ts";
import { type CommandOutput, Namespaces, ownPid } from "../lab/namespaces.ts";

/** People have such folders. */
const TREE = "/srv/Téléchargements/agent (1)";
/** Gets the time of each command that has passed. */
const TIMES = `${root}/dist/fresh-times.txt`;
const AUTHORITIES = "/etc/ssl/certs/ca-certificates.crt";

/** The command that follows it runs as a plain user. */
export const AS_USER = "HOME=/home/user setpriv --reuid user --regid user --init-groups";

/** The kernel allows no user namespace after a chroot, so this changes the root of the mount namespace. */
const bootScript = (directory: string): string => `
${ownPid}
mount --bind ${directory} ${directory}
mount -o remount,bind,exec,suid ${directory}
cd ${directory}
mount -t proc proc proc
mount --rbind /sys sys
mount --rbind /dev dev
pivot_root . mnt
cd /
umount -l /mnt`;

export class BareDebian implements Disposable {
  readonly #name: string;
  readonly #directory: string = Deno.makeTempDirSync();
  readonly #environment: string[] = [
    ...["HOME=/root", "PATH=/usr/local/bin:/usr/bin:/bin", "NODE_EXTRA_CA_CERTS=/etc/registry.crt"],
    ...Object.entries(Deno.env.toObject()).map((pair) => pair.join("="))
      .filter((pair) => /^((https?|no)_proxy|npm_config_registry)=/i.test(pair)),
  ];

  private constructor(name: string) {
    this.#name = name;
  }

  static async make(release: "bookworm" | "trixie", name: string): Promise<BareDebian> {
    const machine = new BareDebian(name);
    const archive = (await mustRun(["scripts/setup", "--bare-debian", release])).trim();
    const script = `
      tar -C "$1" -xf "$2"
      cp --remove-destination /etc/resolv.conf /etc/hosts "$1/etc"
      cp "\${NODE_EXTRA_CA_CERTS:-${AUTHORITIES}}" "$1/etc/registry.crt"
      echo "registry=$(npm config get registry)" | tee "$1/root/.npmrc" >"$1/etc/skel/.npmrc"
      chroot "$1" useradd --create-home user
      mkdir -p "$1$3"
      tar --exclude=./.git --exclude=./dist --owner=0 --group=0 -c . | tar -C "$1$3" -x`;
    await mustRun(["sh", "-ec", script, "sh", machine.#directory, archive, TREE]);
    return machine;
  }

  /** Runs a line of the shell in the tree. Both outputs are in `stdout`. */
  async run(line: string): Promise<CommandOutput> {
    const namespaces = await this.#boot();
    try {
      return await namespaces.output(this.#command(line), { cwd: TREE });
    } finally {
      await namespaces.end();
    }
  }

  /** Runs the demo or the tests, of which nothing may fail or be unable to run. */
  async passes(line: string): Promise<void> {
    const beganMs = performance.now();
    const { status, stdout, stderr } = await this.run(line);
    const last = stdout.trimEnd().split("\n").at(-1) ?? "";
    assert.equal(status, 0, stdout + stderr);
    assert.match(last, /^[1-9]\d* (checks )?passed, 0 failed$/);
    assert.doesNotMatch(stdout, /^Could not run here/m);
    assert(!stdout.includes("\x1b"), `a log has no colour codes:\n${stdout}`);
    const seconds = Math.round((performance.now() - beganMs) / 1000);
    appendFileSync(TIMES, `${this.#name}: ${line}: ${last}, ${seconds} s\n`);
  }

  /** Starts a line, and kills all processes at once when `condition`, a line of the shell, succeeds. */
  async interrupt(line: string, condition: string): Promise<void> {
    const namespaces = await this.#boot();
    try {
      const command = namespaces.output(this.#command(line), { cwd: TREE });
      const watch = `until ${condition}; do sleep 0.02; done; kill -KILL -1`;
      namespaces.spawn(this.#command(watch), { cwd: TREE, output: "null" });
      const { status, stdout } = await command;
      assert.equal(status, 137, `it has ended before "${condition}":\n${stdout}`);
    } finally {
      await namespaces.end();
    }
  }

  #boot(): Promise<Namespaces> {
    const unshare = ["unshare", "--mount", "--pid", "--fork", "--kill-child=KILL"];
    return Namespaces.open(this.#name, unshare, bootScript(this.#directory));
  }

  #command(line: string): string[] {
    return ["env", "-i", ...this.#environment, "bash", "-c", `exec 2>&1; ${line}`];
  }

  [Symbol.dispose](): void {
    Deno.removeSync(this.#directory, { recursive: true });
  }
}
