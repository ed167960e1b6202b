/** The last contact with each silent node. A node that reports has none here, so a heartbeat needs no write. */
import type { LastContact } from "../../../model/mod.ts";
import { type Check, object } from "../check.ts";
import type { Decide } from "../decision.ts";
import { id, time } from "../validate.ts";

export const lastContact: Check<LastContact> = object({ id, atMs: time }, {});

export const setContacts: Decide<"contacts.set"> = ({ nodes, lastContacts }, body) => {
  const silent = body.silent.filter(({ id }) => nodes.has(id));
  const back = body.back.filter((id) => lastContacts.has(id));
  if (silent.length + back.length === 0) return { value: {} };
  return {
    keepsRevision: true,
    commit: () => {
      for (const id of back) lastContacts.delete(id);
      for (const contact of silent) lastContacts.set(contact.id, contact);
      return { value: {}, touched: {} };
    },
  };
};
