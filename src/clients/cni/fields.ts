import { isObject } from "../../base/mod.ts";
import { PluginError } from "./errors.ts";

/**
 * A JSON object from a runtime. A schema library would take longer to load than the plugin runs. Null counts
 * as absent, because Go and Rust write it for empty values. Each function throws a {@linkcode PluginError}
 * for a wrong type.
 */
export class Fields {
  readonly all: Readonly<Record<string, unknown>>;
  readonly #path: string;

  private constructor(all: Fields["all"], path: string) {
    this.all = all;
    this.#path = path;
  }

  static parse(text: string): Fields {
    try {
      const value: unknown = JSON.parse(text);
      if (isObject(value)) return new Fields(value, "");
    } catch {
      // The same refusal as for other JSON.
    }
    throw new PluginError("undecodable", "Standard input is not a JSON object");
  }

  has(key: string): boolean {
    return Object.hasOwn(this.all, key) && this.all[key] !== null;
  }

  text(key: string): string {
    return this.optionalText(key) ?? this.#refuse(key, "a text");
  }

  /** Undefined for an empty text, too. */
  optionalText(key: string): string | undefined {
    const value = this.all[key] ?? "";
    return typeof value === "string" ? value || undefined : this.#refuse(key, "a text");
  }

  /** 0 … 65535, also as a text: netavark's options are texts. */
  number(key: string, fallback?: number): number {
    const text = String(this.all[key] ?? fallback);
    const isValid = /^\d+$/.test(text) && Number(text) <= 0xffff;
    return isValid ? Number(text) : this.#refuse(key, "a whole number up to 65535");
  }

  /** False if absent. Also as a text: netavark's options are texts. */
  flag(key: string): boolean {
    const text = String(this.all[key] ?? false);
    return ["true", "false"].includes(text) ? text === "true" : this.#refuse(key, "true or false");
  }

  object(key: string): Fields {
    return this.#inner(key, this.all[key] ?? {});
  }

  objects(key: string): Fields[] {
    return this.#list(key).map((item, index) => this.#inner(`${key}[${index}]`, item));
  }

  texts(key: string): string[] {
    return this.#list(key).map((item) =>
      typeof item === "string" ? item : this.#refuse(key, "a list of strings")
    );
  }

  #list(key: string): readonly unknown[] {
    const value = this.has(key) ? this.all[key] : [];
    return Array.isArray(value) ? value : this.#refuse(key, "a list");
  }

  #inner(key: string, value: unknown): Fields {
    if (!isObject(value)) this.#refuse(key, "an object");
    return new Fields(value, `${this.#path}${key}.`);
  }

  #refuse(key: string, kind: string): never {
    throw new PluginError("invalid-configuration", `${this.#path}${key} must be ${kind}`);
  }
}
