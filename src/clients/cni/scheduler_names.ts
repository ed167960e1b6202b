/**
 * The names that a scheduler's `CNI_ARGS` give. Its own names are unique only within a job or a namespace, so a
 * workload gets aliases that have these in front. They have no dots: a pod `web` in the namespace `dev` must not hide
 * the public `web.dev`.
 *
 * @module
 */
import { isEndpointName, sha256 } from "../../base/mod.ts";

/** Maximum length of a DNS label (RFC 1035 section 2.3.4). */
const MAX_LABEL_CHARACTERS = 63;
/** Number of hex digits at the end of a label that was cut. */
const DIGEST_CHARACTERS = 8;

/** What Nomad appends to the id of a job for each run of it. */
const RUN_OF_JOB = /\/(periodic|dispatch)-[^/]*$/;

/** `NAMESPACE-POD` for Kubernetes. `JOB-GROUP` for Nomad, and `NAMESPACE-JOB-GROUP` outside its default namespace. */
export function qualifiedAliases(
  args: ReadonlyMap<string | undefined, string | undefined>,
): string[] {
  const [job, group] = [
    args.get("NOMAD_JOB_ID")?.replace(RUN_OF_JOB, ""),
    args.get("NOMAD_GROUP_NAME"),
  ];
  const namespace = args.get("NOMAD_NAMESPACE");
  return [
    [args.get("K8S_POD_NAMESPACE"), args.get("K8S_POD_NAME")],
    [job, group],
    [namespace === "default" ? undefined : namespace, job, group],
  ].filter((parts) => !parts.includes(undefined)).map((parts) => labelOf(parts.join("-")))
    .filter(isEndpointName);
}

function labelOf(text: string): string {
  const label = text.toLowerCase().replace(/[^a-z0-9_-]/g, "-").replace(/^[_-]+|[_-]+$/g, "");
  if (label.length <= MAX_LABEL_CHARACTERS) return label;
  const digest = sha256(new TextEncoder().encode(label)).toHex().slice(0, DIGEST_CHARACTERS);
  return `${label.slice(0, MAX_LABEL_CHARACTERS - DIGEST_CHARACTERS - 1)}-${digest}`;
}
