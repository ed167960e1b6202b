/** Reads a file of Compose as Compose does, but without the override file that `agent apply` has written. */
import type { ParsedComposeFile } from "../../../spec/mod.ts";
import { CommandError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import type { Ports } from "../../ports.ts";
import { note } from "../../print.ts";

/** Compose 2, then the program of its own. */
const PROGRAMS = [["docker", "compose"], ["docker-compose"]] as const;
/** Compose adds the first of these override files that exists to a file with a usual name, also one with the other stem. */
const USUAL_OVERRIDES = ["compose", "docker-compose"].flatMap((
  stem,
) => [`${stem}.override.yml`, `${stem}.override.yaml`]);
const USUAL_NAME = /^(docker-)?compose\.ya?ml$/;

/** A Compose file, and the files beside it. */
export interface ComposeInput extends ParsedComposeFile {
  /** Null: the file has come from standard input. */
  readonly override: {
    /** Where the agent's own override file is, or would be. */
    readonly path: string;
    /** Null: there is no such file. */
    readonly content: string | null;
    /** The options with which Compose reads all files. None: it finds them by itself. */
    readonly options: readonly string[];
    /** Whether this machine has Compose 1, which replaces a whole network by that of an override file. */
    readonly hasOldCompose: boolean;
  } | null;
}

/** Lets Compose resolve variables and merges, where it is installed. @throws {CommandError} when it refuses the file */
export async function readComposeFile(
  ports: Ports,
  { path, content, project: given }: {
    readonly path: string;
    readonly content: string;
    readonly project: string | undefined;
  },
): Promise<ComposeInput> {
  const { parseComposeFile, readOverrideHead, requireSkippable } = await import(
    "../../../spec/mod.ts"
  );
  const { basename, dirname, join, resolve } = await import("node:path");
  const beside = (name: string): string | null => {
    try {
      return ports.process.readText(resolve(dirname(path), name));
    } catch {
      return null;
    }
  };
  const chosen = given ?? ports.process.environment().COMPOSE_PROJECT_NAME;
  if (path === "-") {
    return { ...parseComposeFile(content, { resolved: null, project: chosen }), override: null };
  }
  // Compose 1 does not print the name.
  const [, ofEnvFile] =
    /^(?:export +)?COMPOSE_PROJECT_NAME *= *["']?([\w.-]+)/m.exec(beside(".env") ?? "") ?? [];
  const isUsual = USUAL_NAME.test(basename(path));
  const isOfUser = (name: string): boolean => {
    const text = beside(name);
    return text !== null && readOverrideHead(text) === null;
  };
  const override = isUsual ? USUAL_OVERRIDES.find(isOfUser) : undefined;
  const files = [path, ...override ? [resolve(dirname(path), override)] : []];
  const named = (word: string): string =>
    basename(path).replace(
      /(\.(ya?ml|json))?$/,
      (end) => `.${word}${end === ".yml" ? end : ".yaml"}`,
    );
  const own = named(override !== undefined || isOfUser(named("override")) ? "agent" : "override");
  // Compose takes the name of the last file, too.
  const project = chosen ?? ofEnvFile ?? readOverrideHead(beside(own) ?? "")?.project;
  const [, written] = /^name:\s*["']?([\w-]+)["']?\s*(#.*)?$/m.exec(content) ?? [];
  if (
    (chosen ?? ofEnvFile) === undefined && written !== undefined && (project ?? written) !== written
  ) {
    throw new CommandError(
      EXIT_CODES.failed,
      `${path} sets the project name to ${written}, but ${own} sets it to ${project}. ` +
        "Choose one with --project",
    );
  }
  const source = { project, directory: basename(dirname(resolve(path))) };
  const parsed = (resolved: string | null, hasOldCompose: boolean = false): ComposeInput => ({
    ...parseComposeFile(content, { ...source, resolved }),
    override: {
      path: join(dirname(path), own),
      content: beside(own),
      options: isUsual && override === undefined
        ? []
        : [...files, own].flatMap((file) => ["-f", basename(file)]),
      hasOldCompose,
    },
  });
  for (const program of PROGRAMS) {
    const version = await ports.process.run([...program, "version"]);
    if (version?.ok !== true) continue;
    const options = [...project ? ["-p", project] : [], ...files.flatMap((file) => ["-f", file])];
    const ran = await ports.process.run([...program, ...options, "config"]);
    if (ran?.ok) return parsed(ran.stdout, /^docker-compose version 1\./.test(version.stdout));
    throw new CommandError(EXIT_CODES.failed, `Compose rejected ${path}: ${ran?.stderr.trim()}`);
  }
  if (override !== undefined) {
    requireSkippable(override, beside(override) ?? "");
    note(ports, `Ignoring ${override} because Compose is not installed.`);
  }
  return parsed(null);
}
