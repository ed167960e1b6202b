import type { TokenCreated } from "../../protocol/schema/mod.ts";
import type { Ports } from "./ports.ts";
import { note } from "./print.ts";

/** The command with which a host joins. */
export function joinCommand(address: string, token: string): string {
  return `agent join ${address} --token ${token}`;
}

/** Tells the user how many hosts can join with the token, and until when. */
export function noteToken(ports: Ports, { role, usesLeft, expiresAt }: TokenCreated): void {
  const hosts = usesLeft === 1 ? "one host" : `up to ${usesLeft} hosts`;
  note(ports, `It is valid for ${hosts}, each as a ${role}, until ${expiresAt}.`);
  note(
    ports,
    "On a host with other users, put the token into a file and use --token-file instead.",
  );
}
