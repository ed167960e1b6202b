import type { Settings } from "../../../../model/mod.ts";
import { DEFAULT_SETTINGS, siteMtuBytesOf, spokeAddressesOf } from "../../../../protocol/mod.ts";
import { clusterClient } from "../../api/cluster_client.ts";
import { command, group, severalArguments, type Value } from "../../command.ts";
import { spellDurationMs } from "../../duration.ts";
import { EXIT_CODES } from "../../exit.ts";
import { choice, client, duration, integer, text } from "../../options.ts";
import { print } from "../../print.ts";
import { formatTable } from "../../table.ts";

const addresses: Value<readonly string[]> = {
  metavar: "ADDRESS,…",
  read: (given) => given === "none" ? [] : given.split(/[\s,]+/).filter((one) => one !== ""),
};

/** Each setting as people name and type it. */
const SETTINGS: {
  readonly [Key in keyof Settings]-?: readonly [name: string, value: Value<Settings[Key]>];
} = {
  keyRotationIntervalMs: ["key-rotation-interval", duration],
  epochLimitMs: ["epoch-limit", duration],
  certificateValidityMs: ["certificate-validity", duration],
  managerTiming: ["manager-timing", choice("TIMING", ["local", "wide-area"])],
  addressPool: ["address-pool", text("CIDR")],
  subnetPrefixLength: ["subnet-prefix-length", integer("BITS", 1)],
  workerSubnetPercent: ["worker-subnet-percent", integer("PERCENT", 1)],
  minUnderlayMtuBytes: ["min-underlay-mtu", integer("BYTES", 1)],
  siteMtuBytes: ["site-mtu", integer("BYTES", 1)],
  plainVxlanPort: ["plain-vxlan-port", integer("PORT", 1)],
  encryptedVxlanPortBase: ["encrypted-vxlan-port-base", integer("PORT", 1)],
  controlPort: ["control-port", integer("PORT", 1)],
  workAlone: ["work-alone", choice("SWITCH", ["on", "off"])],
  podLinkLocal: ["pod-link-local", addresses],
  openMetadata: ["open-metadata", addresses],
  spokeAddresses: ["spoke-addresses", integer("COUNT", 1)],
  cipher: ["cipher", choice("CIPHER", ["aes-gcm", "auto"])],
  copyDscp: ["copy-dscp", choice("SWITCH", ["on", "off"])],
};

const DEFAULTS: Settings = {
  ...DEFAULT_SETTINGS,
  siteMtuBytes: siteMtuBytesOf({}),
  workAlone: "on",
  podLinkLocal: [],
  openMetadata: [],
  spokeAddresses: spokeAddressesOf({}),
  cipher: "aes-gcm",
  copyDscp: "on",
};

const KEYS = Object.keys(SETTINGS) as readonly (keyof Settings)[];

const assignment: Value<Partial<Settings>> = {
  metavar: "NAME=VALUE",
  read: (given) => {
    const [, name, value] = /^([^=]*)(?:=(.*))?$/s.exec(given) ?? [];
    const key = KEYS.find((key) => name === SETTINGS[key][0] || name === key);
    if (key === undefined) {
      throw new SyntaxError(
        `"${name}" is not one of ${KEYS.map((key) => SETTINGS[key][0]).join(", ")}`,
      );
    }
    if (value === undefined) throw new SyntaxError(`write ${name}=${SETTINGS[key][1].metavar}`);
    return { [key]: value === "default" ? DEFAULTS[key] : SETTINGS[key][1].read(value) };
  },
};

const ls = command("ls", {
  brief: "List settings and their defaults.",
  examples: ["agent settings ls"],
  parameters: client,
  run: async (ports, { runDir, format }) => {
    const cluster = await (await clusterClient(ports, runDir)).cluster();
    print(ports, format, cluster, () => formatSettings(cluster.settings));
    return EXIT_CODES.ok;
  },
});

const set = command("set", {
  brief: "Change one or more settings atomically.",
  examples: [
    "agent settings set key-rotation-interval=1h",
    "agent settings set manager-timing=wide-area epoch-limit=default",
  ],
  parameters: {
    ...client,
    changes: severalArguments(
      assignment,
      "Setting name, as shown by `agent settings ls`, and its new value. Use `default` to " +
        "reset it.",
    ),
  },
  run: async (ports, { runDir, format, changes }) => {
    const agent = await clusterClient(ports, runDir);
    const cluster = await agent.updateSettings(Object.assign({}, ...changes));
    print(ports, format, cluster, () => formatSettings(cluster.settings));
    return EXIT_CODES.ok;
  },
});

/** `agent settings …` */
export const settings = group("settings", {
  brief: "Show and change cluster settings.",
  examples: ["agent settings ls"],
  commands: [ls, set],
});

function formatSettings(present: Settings): string {
  const rows = KEYS.map((key) => {
    const [name, value] = SETTINGS[key];
    const shown = (all: Settings): string =>
      value === duration ? spellDurationMs(Number(all[key])) : `${all[key]}` || "none";
    return [name, shown({ ...DEFAULTS, ...present }), shown(DEFAULTS)];
  });
  return formatTable(["SETTING", "VALUE", "DEFAULT"], rows);
}
