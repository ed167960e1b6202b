/** Reads times as people type them. Pure. */
import { quote } from "../../../../base/mod.ts";
import { parseDurationMs } from "../../duration.ts";

const WEEKDAYS = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];
const DAY = /^(today|yesterday|[a-z]{3,6}day|[0-9]{4}-[0-9]{1,2}-[0-9]{1,2})(?:t|,? (?:at )?)?/;
const CLOCK = /^([0-9]{1,2})(?::([0-9]{2})(?::([0-9]{2})(?:\.([0-9]{1,9}))?)?)? ?(am|pm)?/;
const ZONE = /^(?:(z|utc|gmt)|(?:utc)?([+-][0-9]{2}):?([0-9]{2})?)$/;

/**
 * Reads `12h`, `2 hours ago`, `03:00`, `10pm`, `yesterday 22:00`, `monday`, `2026-01-31`, RFC 3339, or seconds since 1970.
 *
 * @param now also gives the time zone
 * @param after a time of day without a date is the first one after this. Absent: the last one before now.
 * @throws {SyntaxError} with what to type
 */
export function parseTime(
  given: string,
  now: Temporal.ZonedDateTime,
  after?: Temporal.ZonedDateTime,
): Temporal.ZonedDateTime {
  const text = given.trim().toLowerCase().replace(/\s+/g, " ");
  if (text === "now") return now;
  const durationMs = parseDurationMs(
    text.replace(/^-|^last | ago$/g, "").replace(/^(an? )?(?=[a-z])/, "1 "),
  );
  const [, seconds] = /^@?([0-9]{10})$/.exec(text) ?? [];
  try {
    if (durationMs !== null) {
      return now.subtract({ milliseconds: Math.min(durationMs, now.epochMilliseconds) });
    }
    if (seconds !== undefined) {
      return Temporal.Instant.fromEpochMilliseconds(1000 * Number(seconds))
        .toZonedDateTimeISO(now.timeZoneId);
    }
    const time = parseCalendarTime(
      text.replace(/^last /, "").replace("midnight", "0:00").replace("noon", "12:00"),
      now,
      after,
    );
    if (time !== null) return time;
  } catch (error) {
    // There is no such date or hour.
    if (!(error instanceof RangeError)) throw error;
  }
  throw new SyntaxError(
    `${quote(given)} is not a time such as 12h, 03:00, "yesterday 22:00" or "2026-01-31 22:00"`,
  );
}

function parseCalendarTime(
  text: string,
  localNow: Temporal.ZonedDateTime,
  after: Temporal.ZonedDateTime | undefined,
): Temporal.ZonedDateTime | null {
  const [dayText = "", day] = DAY.exec(text) ?? [];
  const [clockText = "", hour, minute, second = "0", fraction = "", half] =
    CLOCK.exec(text.slice(dayText.length)) ?? [];
  const zoneText = text.slice(dayText.length + clockText.length).trim();
  const [, utc, offsetHours, offsetMinutes = "00"] = ZONE.exec(zoneText) ?? [];
  if (zoneText !== "" && (utc ?? offsetHours) === undefined) return null;
  // A bare number could be hours ago, or o'clock.
  if (hour === undefined ? day === undefined : (minute ?? half) === undefined) return null;
  if (half !== undefined && (Number(hour) < 1 || Number(hour) > 12)) return null;
  const timeZone = utc
    ? "UTC"
    : offsetHours
    ? `${offsetHours}:${offsetMinutes}`
    : localNow.timeZoneId;
  const now = localNow.withTimeZone(timeZone);
  const plainTime = Temporal.PlainTime.from({
    hour: half === undefined ? Number(hour ?? 0) : Number(hour) % 12 + (half === "pm" ? 12 : 0),
    minute: Number(minute ?? 0),
    second: Number(second),
    millisecond: Number(fraction.padEnd(3, "0").slice(0, 3)),
  }, { overflow: "reject" });
  const on = (date: Temporal.PlainDate, days = 0): Temporal.ZonedDateTime =>
    date.add({ days }).toZonedDateTime({ timeZone, plainTime });
  if (day !== undefined) {
    const date = parseDay(day, now.toPlainDate());
    return date && on(date);
  }
  const from = after?.withTimeZone(timeZone) ?? now;
  const isLater = on(from.toPlainDate()).epochMilliseconds > from.epochMilliseconds;
  return on(from.toPlainDate(), (after === undefined ? 0 : 1) - (isLater ? 1 : 0));
}

function parseDay(text: string, today: Temporal.PlainDate): Temporal.PlainDate | null {
  if (text === "today") return today;
  if (text === "yesterday") return today.subtract({ days: 1 });
  if (text.endsWith("day")) {
    const weekday = WEEKDAYS.indexOf(text) + 1;
    return weekday === 0 ? null : today.subtract({ days: (today.dayOfWeek - weekday + 6) % 7 + 1 });
  }
  const [year = 0, month = 0, day = 0] = text.split("-").map(Number);
  return year < 1970 ? null : Temporal.PlainDate.from({ year, month, day }, { overflow: "reject" });
}
