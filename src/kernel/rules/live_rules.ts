import { isSameJson, messageOf, shortageOf, type Slicer } from "../../base/mod.ts";
import { Connection, type NftElement, type NftTable } from "../../lib/netlink/mod.ts";
import type { RuleCounts } from "../../model/mod.ts";
import { type Host, isLack, KeptTables, type Namespace } from "../access/mod.ts";
import type { DesiredRules } from "../round/mod.ts";
import {
  countRefused,
  forgetKinds,
  Holders,
  readCountedAddresses,
  readCounts,
  surplusOf,
} from "./counts.ts";
import { BRIDGE_NETFILTER, FAMILIES, FORMS, type TableForm, wrongSettings } from "./forms.ts";
import { readFullness } from "./fullness.ts";
import { ElementMemos } from "./lookups.ts";
import { planRules, RULES_TABLE, type RulesContent } from "./table.ts";

/** What a {@linkcode LiveRules} works with. */
export interface LiveRulesOptions {
  readonly host: Host;
  /** The network's. It stays its owner's. */
  readonly namespace: Namespace;
  readonly slicer: Slicer;
  /** Called when a different program has changed the table, or may have. */
  readonly onNews: () => void;
  /** Gets the counts of refused connections that it has deleted. */
  readonly onForgotten?: (elements: readonly NftElement[]) => void;
}

/** What the kernel has. */
interface Installed {
  readonly rules: DesiredRules;
  readonly content: RulesContent;
  readonly form: TableForm;
}

/** The table of rules in a sandbox that is open. The kernel keeps it when this is closed. */
export class LiveRules {
  readonly #options: LiveRulesOptions;
  readonly #tables: KeptTables;
  readonly #holders = new Holders();
  readonly #memos = new ElementMemos();
  #installed: Installed | null = null;
  /** The number of refused connections when room was last made for more. */
  #refusedCount = 0;

  constructor(options: LiveRulesOptions) {
    this.#options = options;
    this.#tables = new KeptTables(
      FAMILIES.map((family) => ({ family, name: RULES_TABLE })),
      options,
    );
  }

  /** The form of the table; null while it is not as it should be. */
  get form(): TableForm | null {
    return this.#installed?.form ?? null;
  }

  /** Has the next change begin with a look at the kernel. */
  readAgain(): void {
    this.#tables.readAgain();
  }

  /** Whether the kernel was last given these rules. */
  wasGiven(rules: DesiredRules): boolean {
    return isSameJson(rules, this.#installed?.rules);
  }

  /** Whether it has them, as far as is known without a look. */
  isRight(rules: DesiredRules): boolean {
    return !this.#tables.isStale && this.wasGiven(rules);
  }

  /** Whether the kernel has them. Changes nothing. @throws {NetlinkError} */
  async has(rules: DesiredRules): Promise<boolean> {
    const { form } = this;
    if (form === null || this.#wrongSettings(form).length > 0) return false;
    return (await this.#tables.plan([tableOf(form, planRules(rules))])).length === 0;
  }

  /**
   * Gives the kernel these rules, in one transaction.
   *
   * @param likely the form to try first
   * @returns whether anything had to change
   * @throws when the kernel does not have them afterwards
   */
  async set(rules: DesiredRules, likely: TableForm | null): Promise<boolean> {
    const before = this.#installed;
    const content = before !== null && this.wasGiven(rules)
      ? before.content
      : planRules(rules, this.#memos);
    await this.#options.slicer.pause();
    try {
      const { form, isChanged } = await this.#install(content, before?.form ?? likely);
      this.#installed = { rules, content, form };
      this.#forgetFormerHolders(this.#installed);
      return isChanged;
    } catch (error) {
      this.#tables.readAgain();
      // A look that fails for a shortage, such as of descriptors, says nothing against the table.
      if (shortageOf(error) === null) this.#installed = null;
      throw error;
    }
  }

  /** Deletes the table. Unless the network stays tracked, it spares its frames the hooks of `br_netfilter`. @throws {NetlinkError} */
  async delete({ staysTracked = false } = {}): Promise<void> {
    const { host, namespace } = this.#options;
    this.#installed = null;
    await this.#tables.set([]);
    if (staysTracked) return;
    for (const name of host.readSysctls(namespace, BRIDGE_NETFILTER).keys()) {
      host.writeSysctl(namespace, name, "0");
    }
  }

  /** Whether a setting that goes with the table was changed. No notification tells of that. */
  hasWrongSettings(): boolean {
    const { form } = this;
    return form !== null && this.#wrongSettings(form).length > 0;
  }

  /** Null: there is no table now. */
  readCounts(): RuleCounts | null {
    if (this.#installed === null) return null;
    const { form, content } = this.#installed;
    const { host, namespace } = this.#options;
    // A round may be in the middle of a dump on the table's own socket.
    const connection = new Connection(host.openNftTransport(namespace));
    try {
      return readCounts(connection, tableOf(form, content), content.ruleIds);
    } catch (error) {
      if (isLack(error)) return null;
      throw error;
    } finally {
      connection.close();
    }
  }

  /** Makes room for more kinds of refused connections. Not for use during a round. */
  makeRoom(): void {
    if (this.#installed === null) return;
    const table = tableOf(this.#installed.form, this.#installed.content);
    try {
      const count = countRefused(this.#tables.connection, table);
      if (count !== this.#refusedCount) this.#forget(table, surplusOf);
      this.#refusedCount = count;
    } catch {
      // The table was just deleted, or cannot be read: the next round finds that out, and reports it.
    }
  }

  /** How full the namespace's table of connections is, in percent. */
  readFullness(): number {
    return readFullness(this.#options.host, this.#options.namespace);
  }

  /** Stops watching. An owned table loses its owner. */
  close(): void {
    this.#tables.close();
  }

  #forgetFormerHolders({ rules, content, form }: Installed): void {
    const [{ connection }, table] = [this.#tables, tableOf(form, content)];
    try {
      const passed = this.#holders.note(rules, () => readCountedAddresses(connection, table));
      if (passed.size === 0) return;
      this.#forget(
        table,
        (kinds) => kinds.filter(({ key }) => passed.has(`${key[0]}`) || passed.has(`${key[1]}`)),
      );
    } catch {
      // The rules hold, so wrong counts must not take the ports down. If the table was just deleted, a notification follows.
    }
  }

  #forget(table: NftTable, choose: Parameters<typeof forgetKinds>[2]): void {
    const forgotten = forgetKinds(this.#tables.connection, table, choose);
    if (forgotten.length > 0) this.#options.onForgotten?.(forgotten);
  }

  /** Tries the forms in turn. */
  async #install(
    content: RulesContent,
    likely: TableForm | null,
  ): Promise<{ readonly form: TableForm; readonly isChanged: boolean }> {
    const { host, namespace } = this.#options;
    const canPassToInet = host.readSysctls(namespace, BRIDGE_NETFILTER).size > 0;
    let lack: unknown;
    for (const form of new Set([likely ?? [], FORMS].flat())) {
      if (form.family === "inet" && !canPassToInet) continue;
      try {
        const outcome = await this.#tables.set([tableOf(form, content)]);
        const settings = this.#wrongSettings(form);
        for (const [name, value] of settings) host.writeSysctl(namespace, name, value);
        return { form, isChanged: outcome !== "right" || settings.length > 0 };
      } catch (error) {
        if (!isLack(error)) throw error;
        lack = error;
      }
    }
    throw new Error(
      "the host's kernel cannot enforce rules. It needs nft_ct, and either " +
        "nf_conntrack_bridge or a loaded br_netfilter. Run " +
        "`modprobe br_netfilter && echo br_netfilter >/etc/modules-load.d/agent.conf`. Details: " +
        `${messageOf(lack)}`,
    );
  }

  #wrongSettings(form: TableForm): readonly (readonly [string, string])[] {
    return wrongSettings(this.#options.host, this.#options.namespace, form);
  }
}

function tableOf(form: TableForm, { sets, chains }: RulesContent): NftTable {
  return { ...form, name: RULES_TABLE, sets, chains };
}
