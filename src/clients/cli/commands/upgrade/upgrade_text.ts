import { listed, progressOf } from "../../../../health/mod.ts";
import type { RolloutView, UpgradeView, WithdrawalView } from "../../../../protocol/schema/mod.ts";
import { formatTable } from "../../table.ts";

/** The output of `agent upgrade status`. */
export function formatUpgrade(
  { rollout, earlier = [], withdrawals = [], keys }: UpgradeView,
): string {
  const isWithdrawn = withdrawals.some(({ version }) => version === rollout?.version);
  return [
    ...rollout === null ? ["There is no rollout.\n"] : isWithdrawn ? [] : [formatRollout(rollout)],
    ...withdrawals.filter(({ version, hosts }, at) =>
      hosts.length > 0 || version === rollout?.version || at === withdrawals.length - 1
    ).map(formatWithdrawal),
    ...earlier.map((one) => `Kept for ${lateHostsOf(one)}:\n${formatRollout(one)}`),
    keys.length === 0 ? "No host has a release key. See agent upgrade trust --help\n" : formatTable(
      ["RELEASE KEY", "HOSTS"],
      keys.map(({ fingerprint, hostnames }) => [fingerprint, listed(hostnames)]),
    ),
  ].join("\n");
}

/** For example, `late hosts with fleet=pos`. */
export function lateHostsOf({ labels }: RolloutView): string {
  const pairs = Object.entries(labels).map(([key, value]) => `${key}=${value}`).sort();
  return pairs.length === 0 ? "late hosts" : `late hosts with ${pairs.join(",")}`;
}

/** A withdrawal, and the hosts that still run its version. */
export function formatWithdrawal({ version, number, hosts }: WithdrawalView): string {
  const heading = `Version ${version} is withdrawn (withdrawal ${number}).`;
  if (hosts.length === 0) return `${heading} No host runs it.\n`;
  const rows = hosts.map(({ hostname, state, detail }) => [hostname, state, detail]);
  return `${heading} These hosts still run it:\n\n${
    formatTable(["HOST", "STATE", "DETAIL"], rows)
  }`;
}

/** The versions that hosts run after a withdrawal, one on each line. */
export function formatReturned(
  hosts: readonly { readonly hostname: string; readonly agentVersion: string }[],
): string {
  return [...Map.groupBy(hosts, ({ agentVersion }) => agentVersion)].map(([version, all]) =>
    `Returned to ${version}: ${all.map(({ hostname }) => hostname).join(", ")}\n`
  ).join("");
}

/** A table of a rollout's hosts. */
export function formatHosts(hosts: RolloutView["hosts"]): string {
  return formatTable(
    ["HOST", "VERSION", "STATE", "WAVE", "DETAIL"],
    hosts.map((
      { hostname, agentVersion, state, wave, detail },
    ) => [hostname, agentVersion, state, `${wave ?? "-"}`, detail]),
  );
}

function formatRollout(rollout: RolloutView): string {
  const shown = rollout.hosts.filter(({ state, isSilent }) => state !== "upgraded" || isSilent);
  return `${progressOf(rollout)}\n${shown.length > 0 ? `\n${formatHosts(shown)}` : ""}`;
}
