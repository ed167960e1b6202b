const MODULES = ["esp4_offload", "esp6_offload"] as const;

/** A line of `modules.builtin`. */
const BUILT_IN = /\/esp[46]_offload\.ko$/m;

/** A line of `/proc/kallsyms`. That of a loaded module would end with the module's name. A compiler may add a suffix. */
const SYMBOL = / esp[46]_gso_segment(\.\S+)?\n/;

/** Finds out whether the kernel has the offload of ESP. What it cannot rule out counts as present. */
export class EspOffload {
  readonly #root: string;
  readonly #release: string;
  /** Null until a file has told. */
  #isBuiltIn: boolean | null = null;

  /** @param root the directory that has `sys`, `proc` and `lib`, without a slash at its end */
  constructor(release: string, root: string = "") {
    this.#root = root;
    this.#release = release;
  }

  /** A module is in sysfs before its code runs, and until its code has ended. One that is built in is not there. */
  async isPresent(): Promise<boolean> {
    this.#isBuiltIn ??= await this.#findBuiltIn();
    const modules = `${this.#root}/sys/module`;
    return this.#isBuiltIn !== false || find(modules) !== "present" ||
      MODULES.some((name) => find(`${modules}/${name}`) !== "absent");
  }

  /** A container may lack the list of modules. The kernel's symbols take about 100 ms to read. */
  async #findBuiltIn(): Promise<boolean | null> {
    return await hasLine(`${this.#root}/lib/modules/${this.#release}/modules.builtin`, BUILT_IN) ??
      await hasLine(`${this.#root}/proc/kallsyms`, SYMBOL);
  }
}

function find(path: string): "present" | "absent" | "unknown" {
  try {
    Deno.statSync(path);
    return "present";
  } catch (error) {
    return error instanceof Deno.errors.NotFound ? "absent" : "unknown";
  }
}

/** Null when the file cannot be read, or is empty, as one that a container's runtime has masked. */
async function hasLine(path: string, line: RegExp): Promise<boolean | null> {
  try {
    const text = await Deno.readTextFile(path);
    return text === "" ? null : line.test(text);
  } catch {
    return null;
  }
}
