/**
 * Finds the state directory of a command without `--state-dir`. scripts/packing/stub.sh applies the same rule to find the runtime:
 *
 * 1. the default directory, if it holds a membership;
 * 2. the target of the first link of {@linkcode LINKS};
 * 3. the default directory.
 *
 * Root runs programs from there. So no environment variable selects it, and only root may be able to change a link or its target.
 */
import type { Directories } from "../../model/mod.ts";
import { isReadOnly } from "./mounts.ts";
import { entryAt, parentOf, targetOf, weakPartOf } from "./ownership.ts";

/** Default directories of an agent. */
export const DEFAULT_DIRECTORIES: Directories = {
  stateDir: "/var/lib/agent",
  runDir: "/run/agent",
};

/** The directories that may hold a link, in order of precedence. */
const LINKS = {
  /** For a read-only /var. The agent creates it again after each boot. */
  boot: DEFAULT_DIRECTORIES.runDir,
  /** Lasts until `agent leave`. */
  membership: DEFAULT_DIRECTORIES.stateDir,
  /** Lasts until `agent uninstall`. An image can carry it. */
  installation: "/etc/agent",
} as const;
const LINK_NAME = "state-dir";

/** The parts of a machine that tests replace. */
export interface LocationMachine {
  /** Prefix of all paths. */
  readonly root: string;
  /** The only trusted user. */
  readonly uid: number;
  readonly isReadOnly: (path: string) => boolean;
}

/** The links that name this host's state directory. Arguments are absolute, normalized paths. */
export class StateLocation {
  readonly #machine: LocationMachine;
  readonly #default: string;

  /** Reads nothing yet. */
  constructor(machine: LocationMachine = { root: "", uid: 0, isReadOnly }) {
    this.#machine = machine;
    this.#default = machine.root + DEFAULT_DIRECTORIES.stateDir;
  }

  /** The state directory, which may not exist yet. @throws if another user could have chosen it */
  find(): string {
    if (Deno.uid() !== this.#machine.uid || isMember(this.#default)) return this.#default;
    for (const link of Object.values(LINKS).map((place) => this.#linkIn(place))) {
      const target = targetOf(link);
      if (target === null) continue;
      const weak = this.#weakPartOf(link);
      if (weak === null) return target;
      throw new Error(
        `Refusing to follow ${link}, because users other than root can change ${weak}. ` +
          "Correct its owner and mode, or remove the link",
      );
    }
    return this.#default;
  }

  /** Changes nothing. @throws if later commands must not use this directory */
  check(stateDir: string): void {
    const current = this.find();
    if (current === stateDir) return;
    if (isMember(current) && !isSameDirectory(current, stateDir)) {
      throw new Error(
        `This host already has a membership in ${current}. Run \`agent leave\` first`,
      );
    }
    const weak = this.#weakPartOf(stateDir);
    if (weak === null) return;
    throw new Error(
      `Users other than root can change ${weak}. Correct its owner and mode, or use a different --state-dir`,
    );
  }

  /** Makes later commands use this directory. Returns the links that it wrote. @throws as {@linkcode check} */
  select(stateDir: string, scope: "membership" | "installation"): readonly string[] {
    if (scope === "membership" && isSameDirectory(this.find(), stateDir)) return [];
    this.check(stateDir);
    const links = Object.values(LINKS).map((place) => this.#linkIn(place));
    const usable = links.slice(0, links.indexOf(this.#linkIn(LINKS[scope])) + 1)
      .filter((link) => !this.#machine.isReadOnly(parentOf(link)))
      .filter((link) => this.#weakPartOf(parentOf(link)) === null);
    const link = usable.pop();
    if (link !== undefined) {
      writeLink(link, stateDir);
      // These would take precedence.
      usable.forEach(removeLink);
      if (isSameDirectory(this.find(), stateDir)) return [link];
    }
    throw new Error(
      `Cannot record the state directory. Make ${this.#default} writable, for root only`,
    );
  }

  /** Removes the links of a membership in this directory, which has ended. */
  release(stateDir: string): void {
    for (const link of [LINKS.boot, LINKS.membership].map((place) => this.#linkIn(place))) {
      const isOwn = isSameDirectory(link, stateDir);
      if (isOwn && !this.#machine.isReadOnly(parentOf(link))) removeLink(link);
    }
  }

  /** Removes the link of an installation, unless a membership needs it. Returns the links that it removed. */
  uninstall(): readonly string[] {
    const link = this.#linkIn(LINKS.installation);
    const stays = Deno.uid() !== this.#machine.uid || targetOf(link) === null || isMember(link) ||
      this.#machine.isReadOnly(parentOf(link));
    if (stays) return [];
    removeLink(link);
    return [link];
  }

  #linkIn(place: string): string {
    return `${this.#machine.root}${place}/${LINK_NAME}`;
  }

  /** The first entry on the way to a path that another user could change, or null. */
  #weakPartOf(path: string): string | null {
    const { root, uid } = this.#machine;
    return weakPartOf(path, { root, isTrusted: (owner) => owner === uid });
  }
}

function isMember(stateDir: string): boolean {
  return entryAt(`${stateDir}/node.json`) !== null;
}

function isSameDirectory(one: string, other: string): boolean {
  try {
    return one === other || Deno.realPathSync(one) === Deno.realPathSync(other);
  } catch {
    return false;
  }
}

/** Replaces the link atomically and durably. */
function writeLink(link: string, target: string): void {
  const [directory, draft] = [parentOf(link), `${link}.new`];
  Deno.mkdirSync(parentOf(directory), { recursive: true, mode: 0o755 });
  Deno.mkdirSync(directory, { recursive: true, mode: 0o700 });
  if (entryAt(draft) !== null) Deno.removeSync(draft);
  Deno.symlinkSync(target, draft);
  Deno.renameSync(draft, link);
  for (const path of [directory, parentOf(directory)]) {
    const file = Deno.openSync(path);
    try {
      file.syncSync();
    } finally {
      file.close();
    }
  }
}

function removeLink(link: string): void {
  if (targetOf(link) === null) return;
  Deno.removeSync(link);
  try {
    if (targetOf(parentOf(link)) === null) Deno.removeSync(parentOf(link));
  } catch {
    // The directory has other files, or is a mount point.
  }
}
