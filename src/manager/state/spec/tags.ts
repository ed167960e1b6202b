/**
 * The lists of a network have no revision. Their `ETag` is a digest of what they contain, so it follows every change,
 * also the removal of a host. Log entries have these digests: what goes into one is a part of the format.
 */
import {
  canonicalJson,
  encodeUtf8,
  type Id,
  isObject,
  type Json,
  sha256,
} from "../../../base/mod.ts";
import type { Network, TagCondition } from "../../../model/mod.ts";
import { isManagedRoute } from "../../../protocol/mod.ts";
import { type Check, integer } from "../check.ts";
import { reject } from "../rejected.ts";
import type { Tables } from "../tables.ts";

/** A part of a network that has a tag. */
export type TaggedPart = "rules" | "routes" | "services" | "records" | "spec";

const CONTENTS: Readonly<Record<TaggedPart, (tables: Tables, network: Network) => object>> = {
  rules: (
    { rules },
    { id, defaultAction, egress, ingress },
  ) => [defaultAction, egress, ingress, rules.of(id).map((rule) => rule.id)],
  routes: ({ routes }, { id }) => routes.ofNetwork(id).filter((route) => !isManagedRoute(route)),
  services: ({ services }, { id }) => Object.fromEntries(services.of(id)),
  records: (_, { records = [] }) => records,
  spec: (
    tables,
    network,
  ) => [
    network.revision,
    ...[CONTENTS.rules, CONTENTS.routes, CONTENTS.services].map((of) => of(tables, network)),
  ],
};

const tag: Check<number> = integer(0, Number.MAX_SAFE_INTEGER);

/** 48 bits, so that it is written like a revision. It is never 0. */
export function tagOf(tables: Tables, network: Network, part: TaggedPart): number {
  const contents = [network.id, CONTENTS[part](tables, network)] as Json;
  const digest = sha256(encodeUtf8(canonicalJson(contents)));
  return digest.subarray(0, 6).reduce((sum, byte) => sum * 256 + byte, 0) + 1;
}

/** The check of a body that may also have `ifTag`. */
export function withTag<Body>(check: Check<Body>): Check<Body & TagCondition> {
  return (value, at) => {
    const { ifTag, ...rest } = isObject(value) ? value : { ifTag: undefined };
    return {
      ...check(isObject(value) ? rest : value, at),
      ...(ifTag !== undefined && { ifTag: tag(ifTag, `${at}/ifTag`) }),
    };
  };
}

/** Makes a command conditional on the tag of the part that it changes. */
export function conditional<Body extends TagCondition & { readonly networkId: Id }, Result>(
  part: TaggedPart,
  decide: (tables: Tables, body: Body) => Result,
): (tables: Tables, body: Body) => Result {
  return (tables, asked) => {
    const network = tables.networks.get(asked.networkId);
    if (network && asked.ifTag !== undefined && asked.ifTag !== tagOf(tables, network, part)) {
      reject(
        "revision-mismatch",
        `The ${part} of ${network.name} have changed, or the ETag belongs to another resource. ` +
          "Read them again and repeat the change",
      );
    }
    const body = { ...asked };
    Reflect.deleteProperty(body, "ifTag");
    return decide(tables, body);
  };
}
