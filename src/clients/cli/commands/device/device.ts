import { DEVICES, staleFileWarnings } from "../../../../protocol/mod.ts";
import { clusterClient } from "../../api/cluster_client.ts";
import {
  argument,
  command,
  flag,
  group,
  option,
  optionalArgument,
  severalArguments,
} from "../../command.ts";
import { CommandError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, duration, reference, text } from "../../options.ts";
import { note, print } from "../../print.ts";
import { removeEach } from "../../remove.ts";
import { disable, enable } from "./access.ts";
import { block } from "./block.ts";
import { formatAccess, formatDevice, formatDevices } from "./device_text.ts";
import { fileOptions, issueFile } from "./issue_file.ts";

const network = argument(reference("NETWORK"), "Network name or ID.");
const name = argument(text("NAME"), "Device name.");

const add = command("add", {
  brief: "Add a device, and write its WireGuard file or QR code.",
  description:
    "Generates a key pair and a pre-shared key. The cluster never sees the private key, so the file cannot be " +
    "shown again. It is readable only by you, and never overwrites an existing file.\n\n" +
    "Rules match the device with --from device:NAME, device:GROUP or device:any.",
  examples: [
    "agent device add pos alice --group support",
    "agent device add pos bob --qr --expires 8h",
  ],
  parameters: {
    ...client,
    network,
    name,
    group: option(
      "--group",
      text("GROUP"),
      `Group for rules; cannot be changed later (default: ${DEVICES.defaultGroup}).`,
    ),
    lifetimeMs: option("--expires", duration, "Time until access ends (default: 90d)."),
    noDns: flag(
      "--no-dns",
      "Keep the device's own name servers. The network's names will not resolve.",
    ),
    ...fileOptions,
  },
  run: async (ports, { runDir, network, name, group, lifetimeMs, noDns, ...options }) => {
    const agent = await clusterClient(ports, runDir);
    const access = await agent.deviceAccess(network);
    await issueFile(
      ports,
      { access },
      options,
      (publicKey, presharedKey) =>
        agent.addDevice(network, {
          name,
          group,
          lifetimeMs,
          dns: !noDns,
          publicKey,
          presharedKey: access.canDeclinePresharedKey ? presharedKey : presharedKey ?? undefined,
        }),
    );
    return EXIT_CODES.ok;
  },
});

const renew = command("renew", {
  brief: "Extend a device's access, or issue it a new file.",
  description:
    "Restarts the device's lifetime, and lifts a block or a suspension. Its file keeps working unless you " +
    "replace the key. To update a stale file without a new key, pass the current one to --public-key.",
  examples: [
    "agent device renew pos alice",
    "agent device renew pos bob --new-key --keep-expiry --qr",
  ],
  parameters: {
    ...client,
    network,
    name,
    lifetimeMs: option(
      "--expires",
      duration,
      "Time until access ends (default: the same as last time).",
    ),
    keepExpiry: flag(
      "--keep-expiry",
      "Keep the device's end date instead of restarting its lifetime.",
    ),
    newKey: flag("--new-key", "Issue a new file. The old one stops working."),
    ...fileOptions,
  },
  run: async (ports, { runDir, network, name, lifetimeMs, keepExpiry, newKey, ...options }) => {
    if (keepExpiry && lifetimeMs !== undefined) {
      throw new CommandError(EXIT_CODES.usage, "--keep-expiry cannot be combined with --expires");
    }
    if (newKey && options.publicKey !== undefined) {
      throw new CommandError(
        EXIT_CODES.usage,
        "--new-key cannot be combined with --public-key.\nUse --new-key to generate a key, or --public-key to supply one",
      );
    }
    const issuesFile = newKey || options.publicKey !== undefined;
    if (!issuesFile && (options.qr || options.output !== undefined)) {
      throw new CommandError(
        EXIT_CODES.usage,
        "The old file cannot be shown again, because its private key is not stored.\nAdd --new-key --keep-expiry to issue a new one",
      );
    }
    if (!issuesFile && (options.presharedKey || options.noPresharedKey)) {
      throw new CommandError(
        EXIT_CODES.usage,
        "A pre-shared key changes only with a new file.\nAdd --new-key or --public-key, and --keep-expiry to keep the end date",
      );
    }
    const agent = await clusterClient(ports, runDir);
    // Managers of 0.7.0 refuse the field even when it is false.
    const renewal = { name, lifetimeMs, ...(keepExpiry && { keepExpiry }) };
    if (issuesFile) {
      await issueFile(
        ports,
        {
          access: await agent.deviceAccess(network),
          before: await agent.device(network, name, { status: false }),
        },
        options,
        (publicKey, presharedKey) =>
          agent.renewDevice(network, { ...renewal, publicKey, presharedKey }),
      );
      return EXIT_CODES.ok;
    }
    const device = await agent.renewDevice(network, renewal);
    print(ports, options.format, device, () => formatDevice(device));
    const stale = staleFileWarnings(network, device.stale.length > 0 ? [device] : []);
    for (const warning of [...device.warnings ?? [], ...stale]) note(ports, warning);
    return EXIT_CODES.ok;
  },
});

const ls = command("ls", {
  brief: "List devices, with their expiry and last handshake.",
  examples: ["agent device ls", "agent device ls pos --json"],
  parameters: {
    ...client,
    network: optionalArgument(reference("NETWORK"), "Network name or ID (default: all networks)."),
  },
  run: async (ports, { runDir, format, network }) => {
    const agent = await clusterClient(ports, runDir);
    const items = await agent.devices(network, { status: true });
    const networks = format === "json" ? [] : await agent.deviceAccesses();
    print(ports, format, { items, next: null }, () => formatDevices(items, networks));
    return EXIT_CODES.ok;
  },
});

const inspect = command("inspect", {
  brief: "Show a device and its file, without its secret keys.",
  description:
    "Shows the file as it would be issued now, without its private and pre-shared keys. Without NAME, shows the network's tunnel.",
  examples: ["agent device inspect pos alice", "agent device inspect pos"],
  parameters: { ...client, network, name: optionalArgument(text("NAME"), "Device name.") },
  run: async (ports, { runDir, format, network, name }) => {
    const agent = await clusterClient(ports, runDir);
    if (name === undefined) {
      const access = await agent.deviceAccess(network);
      print(ports, format, access, (columns) => formatAccess(access, columns));
    } else {
      const device = await agent.device(network, name);
      print(ports, format, device, () => `${formatDevice(device)}\n${device.config}`);
      if (device.hasPresharedKey) {
        note(
          ports,
          "This file also needs the PresharedKey line of the one that was issued, which cannot be shown again.",
        );
      }
    }
    return EXIT_CODES.ok;
  },
});

const rm = command("rm", {
  brief: "Remove devices, and cut their connections.",
  description:
    "Also deletes the rules that name these devices. The command succeeds only once the " +
    "device host has confirmed that they are cut off, and you can repeat it until then.",
  examples: ["agent device rm pos bob"],
  parameters: { ...client, network, names: severalArguments(text("NAME"), "Device names.") },
  run: async (ports, { runDir, format, network, names }) => {
    const agent = await clusterClient(ports, runDir);
    const code = await removeEach(
      ports,
      format,
      names,
      (name) => agent.removeDevice(network, name),
    );
    if (code === EXIT_CODES.unavailable) {
      note(
        ports,
        `To end access without a leader, run \`agent device block ${network} NAME\` on the device host.`,
      );
    }
    return code;
  },
});

/** `agent device …` */
export const device = group("device", {
  brief: "Connect laptops and phones with the WireGuard app.",
  examples: [
    "agent device enable pos --node cloud1 --public vpn.example.com",
    "agent device add pos alice --group support --qr",
    "agent device ls",
  ],
  commands: [enable, add, ls, inspect, renew, rm, block, disable],
});
