import { messageOf } from "../../base/mod.ts";
import { applyXfrm } from "./apply.ts";
import type { Guard } from "./guard/guard.ts";
import type { HostSettings } from "./guard/settings.ts";
import { type InstallContext, installSas } from "./install.ts";
import type { SaOperation } from "./operation.ts";
import type { XfrmOperation } from "./requests.ts";
import type { Group } from "./round.ts";

/** What {@linkcode applyGroup} works with. */
export interface GroupContext extends InstallContext {
  readonly guard: Guard;
  readonly settings: HostSettings;
}

/**
 * Does the operations of a group. It tries all, even after a failure.
 *
 * @returns why some were not done
 */
export async function applyGroup(context: GroupContext, group: Group): Promise<readonly string[]> {
  const { live, slicer, guard, settings } = context;
  const xfrm: XfrmOperation[] = [];
  const sas: SaOperation[] = [];
  const failures: string[] = [];
  for (const operation of group) {
    switch (operation.kind) {
      case "add-sa":
      case "fill-sa":
        sas.push(operation);
        break;
      case "set-guard": {
        const failure = await guard.apply(operation, slicer);
        if (failure !== null) failures.push(failure);
        break;
      }
      case "set-host-setting":
      case "restore-host-setting":
        try {
          settings.apply(operation);
        } catch (error) {
          failures.push(messageOf(error));
        }
        break;
      default:
        xfrm.push(operation);
    }
  }
  if (xfrm.length > 0) failures.push(...await applyXfrm(live, slicer, xfrm));
  if (sas.length > 0) failures.push(...await installSas(context, sas));
  return failures;
}
