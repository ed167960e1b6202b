/** Reads a Compose or stack file, as it is written or as `docker compose config` prints it. */
import { isObject, type Json, quote } from "../../base/mod.ts";
import { ApiProblem, checkBody } from "../../protocol/http/mod.ts";
import { specFile } from "../../protocol/schema/spec.ts";
import { findClash } from "./clashes.ts";
import { type ComposeProject, composeProject } from "./compose_networks.ts";
import {
  asksForProtection,
  findIgnoredProtection,
  findUnknownNetworkField,
} from "./compose_protection.ts";
import { composeFile } from "./compose_shapes.ts";
import type { ParsedSpecFile } from "./spec_file.ts";
import { SpecFileError, YamlDocuments } from "./yaml_document.ts";

/** Where a field of a specification comes from, if that has a different name. */
const SOURCES: Readonly<Record<string, string>> = {
  subnet: "ipam/config",
  subnet6: "ipam/config",
  ipRange: "ipam/config",
  ipv6: "enable_ipv6",
  encrypted: "driver_opts",
  mtuBytes: "driver_opts",
};

/** A Compose file as one of specifications. */
export interface ParsedComposeFile extends ParsedSpecFile {
  readonly compose: ComposeProject;
}

/** What the caller knows of a project beside its file. */
export interface ComposeSource {
  /** What Compose has made of the file; null: it was not asked. */
  readonly resolved: string | null;
  /** The name that the user has chosen. */
  readonly project?: string | undefined;
  /** The name of the file's directory. */
  readonly directory?: string | undefined;
}

/** Whether it is one. A file of specifications has none of these fields at its top, and a list of networks. */
export function isComposeFile(text: string): boolean {
  const plain = text.replace(/^\ufeff+/, "");
  if (!/^\s*\{/.test(plain)) {
    return /^["']?(services|include)["']?\s*:/m.test(plain) ||
      /^networks:\s*(#.*\s*)*^ +[\w"'][^\s:]*:/m.test(plain);
  }
  try {
    const json: unknown = JSON.parse(plain);
    return isObject(json) && (isObject(json.services) || isObject(json.networks));
  } catch {
    return false;
  }
}

/** @throws {SpecFileError} at the first fault */
export function parseComposeFile(text: string, source: ComposeSource): ParsedComposeFile {
  const written = read(text);
  const [json = null, ...more] = (source.resolved === null ? written : read(source.resolved))
    .toJson({});
  if (more.length > 0) {
    throw new SpecFileError(
      null,
      `Compose is required to merge multiple documents. ${ASK_COMPOSE}`,
    );
  }
  if (source.resolved === null) requireResolved(json, written);
  // Compose leaves fields that it does not use out of its output, so the original is checked too.
  const refusal = findIgnoredProtection(json) ??
    (source.resolved === null
      ? findUnknownNetworkField(json)
      : documentsOf(text)?.map(findIgnoredProtection).find(Boolean));
  if (refusal !== undefined) {
    throw new SpecFileError(written.lineOf(0, `/${refusal.path.join("/")}`), refusal.message);
  }
  const parsed = composeFile.safeParse(json);
  if (!parsed.success) {
    const path = parsed.error.issues[0]?.path.map(String) ?? [];
    throw new SpecFileError(
      written.lineOf(0, `/${path.join("/")}`),
      `${quote(path.join("."))} has a value that Compose does not allow`,
    );
  }
  const project = (source.project || parsed.data.name || source.directory)?.toLowerCase().replace(
    /[^\w-]/g,
    "",
  ).replace(/^[-_]+/, "");
  if (!project) {
    throw new SpecFileError(
      null,
      "The file's network names depend on the project name. Add --project NAME",
    );
  }
  const compose = composeProject(parsed.data, project);
  const lineOf = (pointer: string): number | null => {
    const [, , index, field = ""] = pointer.split("/");
    return written.lineOf(
      0,
      `/networks/${compose.networks[Number(index)]?.key}/${SOURCES[field] ?? field}`,
    );
  };
  try {
    const { networks } = checkBody(specFile, {
      networks: compose.networks.map(({ spec }) => spec),
    });
    const clash = findClash(networks);
    if (clash === null) return { networks, lineOf, compose };
    throw new SpecFileError(lineOf(clash.at), `${clash.message} in line ${lineOf(clash.otherAt)}`);
  } catch (error) {
    if (!(error instanceof ApiProblem)) throw error;
    throw new SpecFileError(
      lineOf(error.field ?? ""),
      error.message.replace(/^"networks\W+\d+\W+/, '"'),
    );
  }
}

/** Checks an override file that cannot be merged, because Compose is missing. @throws {SpecFileError} if it may protect a network */
export function requireSkippable(name: string, text: string): void {
  if (documentsOf(text)?.some(asksForProtection) === false) return;
  throw new SpecFileError(
    null,
    `${name} may contain network security settings, and Compose is required to merge it. ${ASK_COMPOSE}`,
  );
}

function read(text: string): YamlDocuments {
  return new YamlDocuments(text.replace(/^\ufeff+/, ""), "compose");
}

/** Null if the text is unreadable. Compose accepts some YAML that this reader does not. */
function documentsOf(text: string): Json[] | null {
  try {
    return read(text).toJson({});
  } catch (error) {
    if (error instanceof SpecFileError) return null;
    throw error;
  }
}

const ASK_COMPOSE =
  "Install Compose on this machine, or run: docker compose config | agent apply -";

/** Variables and other files could change the networks. */
function requireResolved(json: Json, written: YamlDocuments): void {
  if (!isObject(json)) return;
  const hasVariable = (value: Json | undefined): boolean =>
    /\$[{\w]/.test(JSON.stringify(value ?? null).replaceAll("$$", ""));
  const services = Object.entries(isObject(json.services) ? json.services : {});
  const [open] = [
    ...["name", "networks"].filter((field) => hasVariable(json[field])),
    ...json.include === undefined ? [] : ["include"],
    ...services.flatMap(([name, one]) =>
      isObject(one) && one.extends ? [`services/${name}/extends`] : []
    ),
  ];
  if (open === undefined) return;
  throw new SpecFileError(
    written.lineOf(0, `/${open}`),
    `Compose is required to resolve variables and references to other files. ${ASK_COMPOSE}`,
  );
}
