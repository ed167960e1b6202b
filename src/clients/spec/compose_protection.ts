/** Finds the options of a Compose file that ask for protection in a place where they would have no effect. Pure. */
import {
  closestTo,
  isObject,
  type Protection,
  protectionNamedBy,
  type ProtectiveOption,
  protectiveOptions,
  quote,
  visible,
} from "../../base/mod.ts";
import { DOCKER_DRIVER, DRIVER_OPTIONS, OVERLAY_DRIVERS } from "../../protocol/mod.ts";
import { COMPOSE_FIELDS } from "./compose_fields.ts";

const TOP_LEVEL_FIELDS = [
  "version",
  "name",
  "include",
  "services",
  "networks",
  "volumes",
  "secrets",
  "configs",
  "models",
];
const USE_LIST = 'write "networks" as a list ("- name: NAME"), as `agent export` does';

/** A reason to refuse the file. */
interface Refusal {
  readonly path: readonly string[];
  readonly message: string;
}

/** The first such option. It takes the raw document, because the schema drops unknown fields. */
export function findIgnoredProtection(file: unknown): Refusal | undefined {
  const { networks, services } = fieldsOf(file);
  return [
    ...inUnknownFields([], file, TOP_LEVEL_FIELDS),
    ...asExclusive([], file),
    ...entriesOf(networks).flatMap(([key, one]) => inNetwork(["networks", key], one)),
    ...entriesOf(services).flatMap(([name, one]) => inService(["services", name], one)),
  ][0];
}

/**
 * A file without services may be one of the agent's own with `networks` written as a map. Compose may never check it,
 * so any unknown field of a network is an error.
 */
export function findUnknownNetworkField(file: unknown): Refusal | undefined {
  const { networks, services } = fieldsOf(file);
  if (entriesOf(services).length > 0) return undefined;
  return entriesOf(networks).flatMap(([key, one]) =>
    unknownEntries(one, Object.keys(COMPOSE_FIELDS.network))
      .filter(([field]) => protectionNamedBy(field) === undefined)
      .map(([field]) =>
        refusal(
          ["networks", key, field],
          `is not a Compose field. To use the agent's own fields, ${USE_LIST}`,
        )
      )
  )[0];
}

/** Whether any network of a file asks for protection, in the right place or not. */
export function asksForProtection(file: unknown): boolean {
  return entriesOf(fieldsOf(file).networks).some(([, one]) => protectionsOf(one).length > 0) ||
    findIgnoredProtection(file) !== undefined;
}

/** The protections that a network's own fields and driver options ask for. */
export function protectionsOf(network: unknown): ProtectiveOption[] {
  return [network, fieldsOf(network).driver_opts].map((one) =>
    Object.fromEntries(unknownEntries(one, []))
  ).flatMap(protectiveOptions);
}

function inNetwork(path: readonly string[], network: unknown): Refusal[] {
  const { driver, driver_opts: options, ipam, external } = fieldsOf(network);
  const { config, options: ipamOptions } = fieldsOf(ipam);
  const inFields = [
    ...inUnknownFields(path, network, Object.keys(COMPOSE_FIELDS.network)),
    ...asExclusive(path, network),
    ...inUnknownFields([...path, "external"], external, ["name"]),
    ...inUnknownFields([...path, "ipam"], ipam, Object.keys(COMPOSE_FIELDS.ipam)),
    ...(Array.isArray(config) ? config : []).flatMap((pool, index) =>
      inUnknownFields(
        [...path, "ipam", "config", `${index}`],
        pool,
        Object.keys(COMPOSE_FIELDS.pool),
      )
    ),
  ];
  if (typeof driver !== "string" || OVERLAY_DRIVERS.includes(driver)) {
    return [
      ...inFields,
      ...inOptions([...path, "driver_opts"], options, Object.values(DRIVER_OPTIONS)),
      ...inOptions([...path, "ipam", "options"], ipamOptions),
    ];
  }
  // The options of another driver are that driver's business, unless its name is a typo.
  const isTypo = closestTo(driver.toLowerCase(), OVERLAY_DRIVERS) !== undefined;
  return isTypo && protectionsOf(network).length > 0
    ? [
      refusal(
        [...path, "driver"],
        `is ${
          quote(driver)
        }, so the network's protection would be ignored. Did you mean "${DOCKER_DRIVER}"?`,
      ),
    ]
    : inFields;
}

/** Does not descend into a service's other fields, such as `environment`, where any key is valid. */
function inService(path: readonly string[], service: unknown): Refusal[] {
  return [
    ...inOptions(path, service),
    ...entriesOf(fieldsOf(service).networks).flatMap(([key, place]) => [
      ...inUnknownFields([...path, "networks", key], place, Object.keys(COMPOSE_FIELDS.place)),
      ...inOptions([...path, "networks", key, "driver_opts"], fieldsOf(place).driver_opts),
    ]),
  ];
}

/** Also searches their values, because the typo may be in the parent: `driver_opt: { encrypted: "" }`. */
function inUnknownFields(
  path: readonly string[],
  object: unknown,
  known: readonly string[] = [],
): Refusal[] {
  return [
    ...inOptions(path, object, known),
    ...unknownEntries(object, known).flatMap(([field, value]) =>
      [value].flat().flatMap((item) =>
        // Text stands for an option as on Docker's command line: `opts: [encrypted]`.
        inUnknownFields(
          [...path, field],
          typeof item === "string" && /opt/i.test(field) ? { [item]: "" } : item,
        )
      )
    ),
  ];
}

function inOptions(
  path: readonly string[],
  options: unknown,
  known: readonly string[] = [],
): Refusal[] {
  return protectiveOptions(Object.fromEntries(unknownEntries(options, known))).map((
    { key, protection },
  ) => refusal([...path, key], `would be ignored in a Compose file. ${adviceOn(protection)}`));
}

/** Only a set can be exclusive, and a Compose file has none. */
function asExclusive(path: readonly string[], object: unknown): Refusal[] {
  return (fieldsOf(object).exclusive ?? false) === false ? [] : [
    refusal(
      [...path, "exclusive"],
      `would be ignored in a Compose file. Put it next to "set" in a file without services, and ${USE_LIST}`,
    ),
  ];
}

function adviceOn(protection: Protection): string {
  switch (protection) {
    case "encrypted":
      return 'To encrypt a network, write `driver_opts: { encrypted: "" }` under networks.NAME';
    case "internal":
      return "To block a network's egress, write `internal: true` under networks.NAME";
    default:
      return `Set "${protection}" in a file without services, and ${USE_LIST}`;
  }
}

function refusal(path: readonly string[], text: string): Refusal {
  return { path, message: `${visible(path.join("."))} ${text}` };
}

function unknownEntries(object: unknown, known: readonly string[]): [string, unknown][] {
  return entriesOf(object).filter(([field]) => !known.includes(field) && !field.startsWith("x-"));
}

function entriesOf(object: unknown): [string, unknown][] {
  return Object.entries(fieldsOf(object));
}

function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  return isObject(value) ? value : {};
}
