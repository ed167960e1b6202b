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
  note(ports, `The token is valid for ${hosts}, joining as a ${role}, until ${expiresAt}.`);
  note(
    ports,
    "On a shared host, put the token in a file and use --token-file instead.",
  );
}
