/** What `agent apply` does beyond its usual steps, for a file of Compose. */
import { clusterNameOf, DOCKER_DRIVER } from "../../../../protocol/mod.ts";
import type { ComposeProject, ParsedComposeFile } from "../../../spec/mod.ts";
import type { AgentClient } from "../../api/client.ts";
import { CommandError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import type { Ports } from "../../ports.ts";
import { note } from "../../print.ts";

/** Compose 2, then the program of its own. */
const PROGRAMS = [["docker", "compose"], ["docker-compose"]] as const;
/** Compose adds `compose.override.yaml` to a file with one of these names. */
const USUAL_NAME = /^((?:docker-)?compose)\.ya?ml$/;

/** What a user has to know after a Compose file was applied. */
export interface ComposeAdvice {
  /** What has to change in the file. */
  readonly edits: readonly string[];
  readonly ignored: readonly string[];
}

/** Lets Compose resolve variables and merges, where it is installed. @throws {CommandError} when it refuses the file */
export async function readComposeFile(
  ports: Ports,
  { path, content, project: given }: {
    readonly path: string;
    readonly content: string;
    readonly project: string | undefined;
  },
): Promise<ParsedComposeFile> {
  const { parseComposeFile } = await import("../../../spec/mod.ts");
  const { basename, dirname, resolve } = await import("node:path");
  const beside = (name: string): string | null => {
    try {
      return ports.process.readText(resolve(dirname(path), name));
    } catch {
      return null;
    }
  };
  const project = given ?? ports.process.environment().COMPOSE_PROJECT_NAME;
  if (path === "-") return parseComposeFile(content, { resolved: null, project });
  // Compose 1 does not print the name.
  const [, ofEnvFile] =
    /^(?:export +)?COMPOSE_PROJECT_NAME *= *["']?([\w.-]+)/m.exec(beside(".env") ?? "") ?? [];
  const source = { project: project ?? ofEnvFile, directory: basename(dirname(resolve(path))) };
  const [, stem] = USUAL_NAME.exec(basename(path)) ?? [];
  const override = ["yml", "yaml"].map((ending) => `${stem}.override.${ending}`).find((name) =>
    stem && beside(name) !== null
  );
  const files = [path, ...override ? [resolve(dirname(path), override)] : []];
  for (const program of PROGRAMS) {
    if ((await ports.process.run([...program, "version"]))?.ok !== true) continue;
    const options = [...project ? ["-p", project] : [], ...files.flatMap((file) => ["-f", file])];
    const ran = await ports.process.run([...program, ...options, "config"]);
    if (ran?.ok) return parseComposeFile(content, { ...source, resolved: ran.stdout });
    throw new CommandError(EXIT_CODES.failed, `Compose refuses ${path}: ${ran?.stderr.trim()}`);
  }
  if (override !== undefined) {
    note(ports, `${override} is left out, because Compose is not installed.`);
  }
  return parseComposeFile(content, { ...source, resolved: null });
}

/** After a dry run, a new network has no subnet yet. */
export async function adviseOn(
  agent: AgentClient,
  { networks, external, ignored }: ComposeProject,
): Promise<ComposeAdvice> {
  const all = await agent.networks();
  const [edits, notes] = [
    networks.flatMap(({ spec, editsFor }) =>
      editsFor(all.find(({ name }) => name === spec.name) ?? spec)
    ),
    [...ignored],
  ];
  for (const [key, name] of external) {
    const found = all.find((one) => one.name === clusterNameOf(name));
    if (found === undefined) {
      notes.push(
        `networks.${key} is external, and the cluster has no ${name}. To span hosts, run: agent network create ${
          clusterNameOf(name)
        }`,
      );
    } else if (found.compose) {
      edits.push(
        `networks.${key}: { name: ${name}, driver: ${DOCKER_DRIVER}, ipam: { driver: ${DOCKER_DRIVER}, config: [{ subnet: ${found.subnet} }] } }. ` +
          "Compose makes that network, so a host without its project lacks it",
      );
    } else if (found.name !== name) edits.push(`networks.${key}.name: ${found.name}`);
  }
  return { edits, ignored: notes };
}

/** For people. */
export function formatAdvice({ edits, ignored }: ComposeAdvice): string {
  const list = (heading: string, lines: readonly string[]): string =>
    lines.length === 0 ? "" : `\n${heading}\n${lines.map((line) => `  ${line}\n`).join("")}`;
  return list("Before `docker compose up`, the file needs these edits:", edits) +
    list("Please note:", ignored);
}
