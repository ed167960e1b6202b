/** Warns of what may make a real client fail although the probe passes. */
import { Cidr, IpAddress } from "../../base/mod.ts";
import type { TraceStep } from "../../model/mod.ts";
import { subnetAt } from "../mod.ts";
import { warn } from "./finding.ts";
import type { TracePlan } from "./plan.ts";
import type { Sights } from "./way.ts";

/** For the first address of a trace. */
export function judgeClient(plan: TracePlan, { sender }: Sights): readonly TraceStep[] {
  const { from, to, name, network } = plan;
  const { proxyVariable = null, unanswered = [] } = sender.detail?.client ?? {};
  const running = new Set(
    [...network.endpoints.filter(({ isKept }) => !isKept), ...network.services ?? []].map((
      { ip },
    ) => ip),
  );
  const gone = unanswered.filter((one) =>
    Cidr.parse(subnetAt(network, one)).contains(IpAddress.parse(one)) && !running.has(one) &&
    one !== `${to.address}`
  );
  const asked = name?.text ?? `${to.address}`;
  return [
    ...proxyVariable === null ? [] : [
      warn(
        "client",
        `${from.label} has ${proxyVariable}, so its HTTP requests for ${asked} go to a proxy: add ${asked} to no_proxy`,
      ),
    ],
    ...gone.length === 0 ? [] : [
      warn(
        "client",
        `${from.label} tried ${gone.join(", ")}, where no workload is running: a program ` +
          "may have cached an old address",
      ),
    ],
  ];
}
