/**
 * Files with the specifications of networks, in YAML or JSON, and those of Compose. Only `agent apply` and `agent export` load this folder, because of
 * its parser. It makes every check that needs no cluster, and knows the line of each field.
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
