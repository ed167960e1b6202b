/** Which hosts a rollout is for. */
import type { NewRollout, Node } from "../../../model/mod.ts";

/** Whether a node has the labels of a rollout. */
export function isChosen({ labels }: NewRollout, node: Pick<Node, "labels">): boolean {
  return Object.entries(labels).every(([key, value]) => node.labels[key] === value);
}

/** Whether the labels of `wide` select every host that those of `narrow` select. */
export function coversRollout(wide: NewRollout, narrow: NewRollout): boolean {
  return isChosen(wide, narrow);
}
