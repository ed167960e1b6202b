/** Adds this program's new commands and fields to `released_fields.txt`. Run it for each release, before you add the next level. */
import { OWN_LEVEL } from "../../../protocol/mod.ts";
import { bodies } from "../bodies.ts";
import { commandFields, RELEASED_FIELDS_FILE, releasedFields } from "./command_fields.ts";

const released = releasedFields();
const lines = commandFields(bodies).map((path) => `${path} ${released.get(path) ?? OWN_LEVEL}\n`);
Deno.writeTextFileSync(RELEASED_FIELDS_FILE, lines.join(""));
