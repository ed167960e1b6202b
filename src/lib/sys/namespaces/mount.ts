import { check } from "../errors.ts";
import { cString, libc } from "../libc.ts";

/** `mount(2)` without options of the file system. @throws {SyscallError} */
export function mount(source: string, target: string, flags: number, type = "none"): void {
  const result = libc.mount(cString(source), cString(target), cString(type), BigInt(flags), null);
  check(result, "mount", target);
}
