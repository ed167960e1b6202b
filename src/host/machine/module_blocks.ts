/** Finds the configuration that keeps the kernel from loading a module. See modprobe.d(5) and kernel-parameters.txt. */
import { existsSync } from "node:fs";
import type { ModuleBlock } from "../../kernel/mod.ts";

/** In order of precedence: a file hides those of the same name in later directories. */
const DIRECTORIES = ["/etc", "/run", "/usr/local/lib", "/usr/lib", "/lib"].map((parent) =>
  `${parent}/modprobe.d`
);

/** The kernel enforces the first parameter, and modprobe the second. */
const BLACKLIST_PARAMETERS = /(?<=^|\s)(?:module_blacklist|modprobe\.blacklist)=(\S+)/g;

/**
 * Lists what blocks these modules. A module that is already loaded is left out, because its block has no effect until a reboot.
 *
 * @param root the directory that contains `etc`, `proc` and `sys`, without a trailing slash
 */
export function findModuleBlocks(modules: readonly string[], root: string = ""): ModuleBlock[] {
  const sources = [
    ...configurationFiles(root).map((path) => ({
      source: path,
      blocked: blockedByFile(readOrEmpty(root + path)),
    })),
    {
      source: "the kernel command line",
      blocked: [...readOrEmpty(`${root}/proc/cmdline`).matchAll(BLACKLIST_PARAMETERS)]
        .flatMap(([, list = ""]) => list.split(",")),
    },
  ];
  const wanted = modules.filter((name) => !existsSync(`${root}/sys/module/${canonical(name)}`));
  return sources.flatMap(({ source, blocked }) =>
    wanted.filter((module) => blocked.map(canonical).includes(canonical(module)))
      .map((module) => ({ module, source }))
  );
}

/** Dashes and underscores are interchangeable in module names. */
function canonical(name: string): string {
  return name.replaceAll("-", "_");
}

function configurationFiles(root: string): string[] {
  const paths = new Map<string, string>();
  for (const directory of DIRECTORIES) {
    for (const name of listOrEmpty(root + directory)) {
      if (name.endsWith(".conf") && !paths.has(name)) paths.set(name, `${directory}/${name}`);
    }
  }
  return [...paths.values()];
}

/**
 * The kernel requests a module by an alias, so `blacklist` is enough to block it. An `install` command replaces the loading,
 * unless it loads the module itself.
 */
function blockedByFile(text: string): string[] {
  return text.replaceAll("\\\n", " ").split("\n").flatMap((line) => {
    const [verb, module = "", ...words] = line.trim().split(/\s+/);
    const command = words.join(" ");
    const isBlock = verb === "blacklist" || (verb === "alias" && command === "off") ||
      (verb === "install" && !/\b(modprobe|insmod)\b/.test(command));
    return isBlock ? [module] : [];
  });
}

// The result only improves a message, so a file that cannot be read counts as empty.

function readOrEmpty(path: string): string {
  try {
    return Deno.readTextFileSync(path);
  } catch {
    return "";
  }
}

function listOrEmpty(directory: string): string[] {
  try {
    return [...Deno.readDirSync(directory)].map(({ name }) => name).sort();
  } catch {
    return [];
  }
}
