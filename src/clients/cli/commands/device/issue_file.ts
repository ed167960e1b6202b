/** Hands a device its configuration. The private key is generated here, and goes only into the file or the QR code. The pre-shared key also goes to the cluster. */
import { encodeUtf8, messageOf, quote } from "../../../../base/mod.ts";
import type { WireGuardKeys } from "../../../../model/mod.ts";
import {
  deviceEndpointOf,
  formatDeviceFile,
  withPresharedKey,
  withPrivateKey,
} from "../../../../protocol/mod.ts";
import type { DeviceAccessView, DeviceView } from "../../../../protocol/schema/mod.ts";
import { flag, option, type Results } from "../../command.ts";
import { CommandError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import { type Format, text } from "../../options.ts";
import type { Ports } from "../../ports.ts";
import { note, print } from "../../print.ts";
import { formatDevice } from "./device_text.ts";
import {
  choosePresharedKey,
  type FileSubject,
  type PresharedKeyChoice,
  presharedKeyOptions,
} from "./preshared_key.ts";
import { formatQrCode } from "./qr_code.ts";

/** WireGuard names the interface after the file, so the name has the kernel's limit. */
const MAX_NAME_LENGTH = 15;
const USABLE_FILE_NAME = /(^|\/)[\w=+.-]{1,15}\.conf$/;

/** Options of the commands that issue a file. */
export const fileOptions = {
  output: option(
    "--output",
    text("FILE"),
    "File to create, or - for standard output (default: NETWORK.conf).",
  ),
  qr: flag("--qr", "Show a QR code for the WireGuard app instead of writing a file."),
  publicKey: option(
    "--public-key",
    text("KEY"),
    "Use a key that was generated on the device. The file then has no private key.",
  ),
  ...presharedKeyOptions,
};

type FileOptions = Results<typeof fileOptions> & { readonly format: Format };

/** Checks that the file can be delivered, has `register` store its public and pre-shared keys, and then delivers it. */
export async function issueFile(
  ports: Ports,
  subject: FileSubject,
  options: FileOptions,
  register: (publicKey: string, presharedKey: PresharedKeyChoice["key"]) => Promise<DeviceView>,
): Promise<void> {
  const { access } = subject;
  const { qr, format, publicKey } = options;
  const { stdout } = ports.process;
  const path = options.output ?? (qr ? null : defaultPath(access));
  requireCompatible(options);
  const preshared = choosePresharedKey(subject, options);
  const complete = (text: string): string =>
    preshared.key ? withPresharedKey(text, preshared.key) : text;
  if (qr) await formatQrCode(complete(longestFile(access)), stdout.columns);
  const file = path === "-" ? null : path;
  if (file !== null) requireCreatable(ports, file);

  const keys = publicKey === undefined ? await generateKeys() : { publicKey, privateKey: null };
  const device = await register(keys.publicKey, preshared.key);
  const { config: template = "" } = device;
  const config = complete(
    keys.privateKey === null ? template : withPrivateKey(template, keys.privateKey),
  );

  if (file !== null) writeFile(ports, file, config, `${access.networkName} ${device.name}`);
  if (qr) stdout.write(await formatQrCode(config), "black-on-white");
  else if (file === null) print(ports, format, { ...device, config }, () => config);
  else print(ports, format, { ...device, file }, () => formatDevice(device));
  for (const line of adviceFor(device, file, options, preshared)) note(ports, line);
}

/** The name comes from the manager, which must not choose the directory. */
function defaultPath({ networkName }: DeviceAccessView): string {
  if (/^\w[\w-]*$/.test(networkName)) return `${networkName.slice(0, MAX_NAME_LENGTH)}.conf`;
  throw new CommandError(
    EXIT_CODES.failed,
    `The manager sent an invalid network name: ${quote(networkName)}. It may be compromised`,
  );
}

function requireCompatible({ qr, publicKey, output, format }: FileOptions): void {
  const other = publicKey !== undefined
    ? "--public-key"
    : output === "-"
    ? "--output -"
    : format === "json"
    ? "--json"
    : null;
  if (qr && other !== null) {
    throw new CommandError(EXIT_CODES.usage, `--qr cannot be combined with ${other}`);
  }
}

/** The device has no address yet, so this assumes the longest one. */
function longestFile(access: DeviceAccessView): string {
  const profile = { ...access, endpoint: deviceEndpointOf(access) };
  const file = formatDeviceFile({ ip: "255.255.255.255", dns: true }, profile, access.nameServer);
  return withPrivateKey(file, access.publicKey);
}

async function generateKeys(): Promise<WireGuardKeys> {
  // Loaded on demand, because it needs node:crypto.
  const { wireGuardKeys } = await import("../../../../lib/esp/mod.ts");
  return wireGuardKeys(crypto.getRandomValues(new Uint8Array(32)));
}

function requireCreatable(ports: Ports, path: string): void {
  try {
    ports.process.probeNewFile(path);
  } catch (cause) {
    const problem = cause instanceof Deno.errors.AlreadyExists
      ? `${path} already exists`
      : `Cannot create ${path}: ${messageOf(cause)}`;
    throw new CommandError(
      EXIT_CODES.failed,
      `${problem}.\nChoose a different file with --output`,
      { cause },
    );
  }
}

function writeFile(ports: Ports, path: string, config: string, networkAndName: string): void {
  try {
    ports.process.writeNewFile(path, encodeUtf8(config));
  } catch (cause) {
    throw new CommandError(
      EXIT_CODES.failed,
      `The key was registered, but ${path} could not be written: ${messageOf(cause)}.\n` +
        `To issue a new file, run: agent device renew ${networkAndName} --new-key --keep-expiry`,
      { cause },
    );
  }
}

function* adviceFor(
  device: DeviceView,
  file: string | null,
  { qr, publicKey }: FileOptions,
  preshared: PresharedKeyChoice,
): Iterable<string> {
  if (qr) {
    yield "Scan the code with the WireGuard app, then clear the screen: it contains the private key.";
  }
  if (file !== null) {
    yield USABLE_FILE_NAME.test(file)
      ? `Wrote ${file}. Import it into the WireGuard app, or run: sudo wg-quick up ${
        file.includes("/") ? "" : "./"
      }${file}`
      : `Wrote ${file}. Rename it before use: WireGuard needs NAME.conf, with at most ${MAX_NAME_LENGTH} characters in NAME.`;
  }
  if (publicKey !== undefined) {
    yield "Before you use the file, remove the # from its PrivateKey line, and fill in the device's key.";
    if (preshared.key) yield "The file contains a pre-shared key, so keep it secret.";
  }
  yield "Use it on one device only: two devices with the same key disconnect each other.";
  if (device.dns) {
    yield "The device sends all DNS queries through the tunnel. If its access ends or the device host's agent " +
      "stops, no names resolve until the tunnel is turned off.";
  }
  if (preshared.warning !== undefined) yield preshared.warning;
  yield* device.warnings ?? [];
}
