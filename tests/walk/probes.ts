import type { Party } from "./model.ts";

/** `probe.py`, on every machine. */
export const PROBE = "/usr/bin/python3 -S /etc/probe.py";
/** The answer to a probe that was dropped or refused. */
export const SILENCE = "silence";
/** UDP probes and streams within an encrypted network carry it, and so do their answers. */
export const SECRET = "the-combination-of-the-safe";

/** A real packet, or a look at an interface, and what the manual says about its answer. */
export interface Probe {
  readonly from: Party;
  readonly kind: "tcp" | "udp" | "A" | "AAAA" | "mtu";
  /** An address; for `mtu`, an interface. */
  readonly to: string;
  readonly port?: number;
  /** The name of a DNS query, or the payload of a datagram. */
  readonly text?: string;
  /** Each of these answers is right. */
  readonly right: readonly string[];
}

/** Sends all probes at once, and describes those with a wrong answer. */
export async function wrongAnswers(probes: readonly Probe[], timeoutMs: number): Promise<string[]> {
  const byHost = [...Map.groupBy(probes, ({ from }) => from.host)];
  const wrong = await Promise.all(byHost.map(async ([host, own]) => {
    const rows = own.map(({ from, kind, to, port, text = "" }) => [from.pid, kind, to, port, text]);
    await Deno.writeTextFile(
      host.lab.path("/run/probes"),
      JSON.stringify([timeoutMs / 1000, rows]),
    );
    const answers: string[] = JSON.parse(await host.sh(`exec ${PROBE} ask /run/probes`));
    return own.flatMap((probe, index) =>
      probe.right.includes(answers[index])
        ? []
        : `${describe(probe)}: ${answers[index]}, and not ${probe.right.join(" or ")}`
    );
  }));
  return wrong.flat();
}

function describe({ from, kind, to, port, text }: Probe): string {
  if (kind === "mtu") return `the MTU of ${to} in ${from.id}`;
  return port === 53 ? `${from.id} resolves ${kind} ${text}` : `${from.id} → ${to} ${port}/${kind}`;
}
