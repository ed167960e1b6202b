/**
 * Parses network specifications in YAML or JSON, and Compose files. It runs every check that needs no cluster, and
 * records each field's line number for error messages. The YAML parser is large, so only `agent apply` and
 * `agent export` load this folder. Start with `spec_file.ts`.
 *
 * ```ts
 * import { parseSpecFile } from "./mod.ts";
 *
 * parseSpecFile("networks:\n  - name: shop\n").lineOf("/networks/0/name"); // 2
 * ```
 *
 * @module
 */
export {
  isComposeFile,
  parseComposeFile,
  type ParsedComposeFile,
  requireSkippable,
} from "./compose_file.ts";
export type { ComposeProject } from "./compose_networks.ts";
export {
  formatSpecFile,
  type ParsedSpecFile,
  parseSpecFile,
  type Respell,
  specFileSchema,
} from "./spec_file.ts";
export { SpecFileError } from "./yaml_document.ts";
export { type ComposeEdit, setting } from "./compose_edits.ts";
export { formatOverride, readOverrideHead } from "./compose_override.ts";
export { withPorts } from "./compose_services.ts";
