// How states, causes and times read to people.
import { HAS_12_HOURS, language, locale, t } from "./i18n";

export const humanise = (name: string): string => name.replaceAll("_", " ");

const SECOND_MS = 1000;
const HOUR_MS = 3_600_000;
const DAY_MS = 86_400_000;
const LOCALES = ["en-GB", "en-US", "en-AU"]; // each has short names for some time zones

/** Browsers keep the old names of Unicode CLDR, which servers have only with `tzdata-legacy`. */
const RENAMED: Record<string, string> = {
  "Africa/Asmera": "Africa/Asmara",
  "America/Buenos_Aires": "America/Argentina/Buenos_Aires",
  "America/Catamarca": "America/Argentina/Catamarca",
  "America/Cordoba": "America/Argentina/Cordoba",
  "America/Godthab": "America/Nuuk",
  "America/Indianapolis": "America/Indiana/Indianapolis",
  "America/Jujuy": "America/Argentina/Jujuy",
  "America/Louisville": "America/Kentucky/Louisville",
  "America/Mendoza": "America/Argentina/Mendoza",
  "Asia/Calcutta": "Asia/Kolkata",
  "Asia/Katmandu": "Asia/Kathmandu",
  "Asia/Rangoon": "Asia/Yangon",
  "Asia/Saigon": "Asia/Ho_Chi_Minh",
  "Atlantic/Faeroe": "Atlantic/Faroe",
  "Etc/Unknown": "UTC",
  "Europe/Kiev": "Europe/Kyiv",
  "Pacific/Enderbury": "Pacific/Kanton",
  "Pacific/Ponape": "Pacific/Pohnpei",
  "Pacific/Truk": "Pacific/Chuuk",
};
export const ianaName = (zone: string): string => RENAMED[zone] ?? zone;

export const BROWSER_ZONE = ianaName(Intl.DateTimeFormat().resolvedOptions().timeZone ?? "UTC");
/** The clock at the cameras, until the server has named it that of the browser. */
let atCameras = BROWSER_ZONE;
/** The clock of every time on the page, shown or typed: that at the cameras, or the user's own. */
let site = BROWSER_ZONE;

export const cameraZone = (): string => atCameras;
export const shownZone = (): string => site;

function isKnown(zone: string): boolean {
  try {
    return !!Intl.DateTimeFormat("en", { timeZone: zone });
  } catch {
    return false;
  }
}

/** If this browser does not know the zone, its own clock has to do. */
export function setTimeZone(zone: string): void {
  atCameras = zone;
  if (localStorage.getItem("clock") !== "browser" && isKnown(zone)) site = zone;
}

const formats = new Map<string, Intl.DateTimeFormat>();

const offsets = new Map<string, number>(); // `Intl` takes long, and a list asks for the same minutes often
const MAX_OFFSETS = 5000;

/** What a zone's clock shows at a moment, as the milliseconds of the same date and time in UTC. */
function shown(time: number, zone = site): number {
  const minute = Math.floor(time / (60 * SECOND_MS)) * 60 * SECOND_MS;
  const key = `${zone} ${minute}`;
  if (offsets.size > MAX_OFFSETS) offsets.clear();
  if (!offsets.has(key)) offsets.set(key, readClock(minute, zone) - minute);
  return Math.floor(time / SECOND_MS) * SECOND_MS + offsets.get(key)!;
}

function readClock(time: number, zone: string): number {
  let format = formats.get(zone);
  if (!format) {
    format = new Intl.DateTimeFormat("en", {
      timeZone: zone,
      hourCycle: "h23",
      year: "numeric",
      month: "numeric",
      day: "numeric",
      hour: "numeric",
      minute: "numeric",
      second: "numeric",
    });
    formats.set(zone, format);
  }
  const part: Record<string, number> = {};
  for (const { type, value } of format.formatToParts(time)) part[type] = Number(value);
  return Date.UTC(part.year!, part.month! - 1, part.day, part.hour, part.minute, part.second);
}

/** How far a zone's clock is ahead of UTC at a moment. */
const ahead = (time: number, zone = site): number =>
  shown(time, zone) - Math.floor(time / SECOND_MS) * SECOND_MS;

/** When the site's clock first shows a time, given as `shown` gives it. One that it skips moves on by that step. */
function whenShown(local: number): number {
  const [before, after] = [local - ahead(local - DAY_MS), local - ahead(local + DAY_MS)];
  return shown(before) !== local && shown(after) === local ? after : before;
}

export const CLOCK_PARTS = {
  hour: HAS_12_HOURS ? "numeric" : "2-digit",
  minute: "2-digit",
  hourCycle: HAS_12_HOURS ? "h12" : "h23",
} as const;
export const DATE_PARTS = { weekday: "short", day: "numeric", month: "short" } as const;

/** Writes a time that `shown` has given. A format is made at its first use, which takes long. */
function writer(parts: Intl.DateTimeFormatOptions): (local: number) => string {
  let format: Intl.DateTimeFormat;
  return (local) => (format ??= new Intl.DateTimeFormat(locale, { ...parts, timeZone: "UTC" })).format(local);
}
const writeMinute = writer(CLOCK_PARTS);
const writeSecond = writer({ ...CLOCK_PARTS, second: "2-digit" });
const writeTenth = writer({ ...CLOCK_PARTS, second: "2-digit", fractionalSecondDigits: 1 });
const writeDate = writer(DATE_PARTS);
const writeDateWithYear = writer({ ...DATE_PARTS, year: "numeric" });

/** `15:31`, or `3:31 PM`. */
export const formatMinute = (time: number): string => writeMinute(shown(time));
export const formatClock = (time: number): string => writeSecond(shown(time));
export const formatTenth = (time: number): string => writeTenth(shown(time) + (time % SECOND_MS));

/** A time of day of the API, such as `20:00`. Other text stays as it is. */
export const formatTimeOfDay = (text: string): string =>
  /^([01]\d|2[0-3]):[0-5]\d$/.test(text) ? writeMinute(Date.parse(`1970-01-01T${text}Z`)) : text;

/** `2026-12-28`: for addresses, fields and comparisons. People read `formatDate`. */
export const formatDay = (time: number): string => new Date(shown(time)).toISOString().slice(0, 10);

/** When the site's day began that a moment lies in. */
export const midnight = (time: number): number => whenShown(Math.floor(shown(time) / DAY_MS) * DAY_MS);

/** Moments between two others at which the site's clock shows full minutes, hours or days. */
export function fullSteps(from: number, to: number, step: number): number[] {
  // Steps of an hour and less go on through the hour that clocks show twice.
  const even = (time: number) => (step > HOUR_MS ? whenShown(time) : time - ahead(from));
  const found: number[] = [];
  for (let local = Math.ceil(shown(from) / step) * step; even(local) < to; local += step)
    found.push(even(local));
  return found;
}

/** Whether clocks are put back around a moment, so that they show its time twice. */
function isShownTwice(time: number): boolean {
  const now = ahead(time);
  return [time - 3 * HOUR_MS, time + 3 * HOUR_MS]
    .map((near) => ahead(near))
    .some((other) => other !== now && ahead(time + now - other) === other);
}

/** `CET`, `JST` or `GMT+5:30`, where a time could be taken for another one; else empty. */
export function zoneName(time: number): string {
  if (ahead(time) === ahead(time, BROWSER_ZONE) && !isShownTwice(time)) return "";
  const names = LOCALES.map(
    (locale) =>
      new Intl.DateTimeFormat(locale, { timeZone: site, timeZoneName: "short" })
        .formatToParts(time)
        .find(({ type }) => type === "timeZoneName")!.value,
  );
  return names.find((name) => !/^GMT[+-]/.test(name)) ?? names[0]!;
}

export function differsFromBrowser(zone: string): boolean {
  const year = new Date().getFullYear();
  const times = [Date.now(), Date.UTC(year, 0), Date.UTC(year, 6)];
  return !isKnown(zone) || times.some((time) => ahead(time, zone) !== ahead(time, BROWSER_ZONE));
}

/** `Tokyo time`, or `UTC`. */
export function zoneLabel(zone = site): string {
  const place = zone.split("/").at(-1)!.replaceAll("_", " ");
  return zone.includes("/") && !zone.startsWith("Etc/") ? t("{0} time", place) : zone.replace("Etc/UTC", "UTC");
}

/** Whose clock the page has, where the browser has another one: `Tokyo time`; else empty. */
export const siteTimeLabel = (): string => (differsFromBrowser(site) ? zoneLabel() : "");

/** `Tokyo time, now 21:05`: for a field, so that a wrong zone shows. */
export const describeClock = (zone = site): string =>
  isKnown(zone)
    ? t("{0}, now {1}", zoneLabel(zone), writeMinute(shown(Date.now(), zone)))
    : zoneLabel(zone);

const short = (time: number): string =>
  formatDay(time) === formatDay(Date.now()) ? formatClock(time) : `${nameDay(time)}, ${formatClock(time)}`;

const withZone = (text: string, time: number): string => `${text} ${zoneName(time)}`.trim();

/** A moment as short as it is clear: without the day when that is today. */
export const formatMoment = (time: number): string => withZone(short(time), time);

/** `20:08:05 to 20:15:00`. */
export const formatTimeSpan = (from: number, to: number): string => {
  const same = zoneName(from) === zoneName(to);
  const end = formatDay(from) === formatDay(to) ? withZone(formatClock(to), to) : formatMoment(to);
  return t("{0} to {1}", same ? short(from) : formatMoment(from), end);
};

const relativeDays = new Intl.RelativeTimeFormat(language, { numeric: "auto" });

/** `today`, `yesterday`, or the date. */
function nameDay(time: number): string {
  const days = Math.floor(shown(time) / DAY_MS) - Math.floor(shown(Date.now()) / DAY_MS);
  if (days === 0 || days === -1) return relativeDays.format(days, "day");
  const isThisYear = formatDay(time).slice(0, 4) === formatDay(Date.now()).slice(0, 4);
  return (isThisYear ? writeDate : writeDateWithYear)(shown(time));
}

/** `Today`, `Yesterday` or `Mon 28 Dec`, in another year with that year. */
export function formatDate(time: number): string {
  const name = nameDay(time);
  return name[0]!.toUpperCase() + name.slice(1);
}

/** `Today, 15:31`. */
export const formatWhen = (time: number): string => withZone(`${formatDate(time)}, ${formatMinute(time)}`, time);

/** `yesterday`, or `yesterday 22:00 to today 06:00`. */
export function formatPeriod(from: number, to: number): string {
  const range = (first: string, last: string) => (first === last ? first : t("{0} to {1}", first, last));
  if (from === midnight(from) && to === midnight(to)) return range(nameDay(from), nameDay(to - 1));
  const [first, last] = [formatMinute(from), formatMinute(to)];
  if (formatDay(from) === formatDay(to)) return withZone(`${nameDay(from)} ${range(first, last)}`, to);
  return withZone(range(`${nameDay(from)} ${first}`, `${nameDay(to)} ${last}`), to);
}

/** The server's words with its times as the site's clock has them. */
export const localTimes = (text: string): string =>
  text.replace(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, (time) => short(Date.parse(time)));

export function formatDuration(ms: number): string {
  const seconds = Math.round(ms / 1000);
  if (seconds < 60) return `${Math.max(1, seconds)} s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min ${seconds % 60} s`;
  return `${Math.floor(seconds / 3600)} h ${Math.floor((seconds % 3600) / 60)} min`;
}

/** `90 s`, `2 min` or `3 h`: exact, for a time that somebody has set. */
export const formatSeconds = (seconds: number): string =>
  seconds % 60 || !seconds ? `${seconds} s` : seconds % 3600 ? `${seconds / 60} min` : `${seconds / 3600} h`;

const MAX_NAMED = 5;

export const listed = (names: string[]): string =>
  names.length > MAX_NAMED
    ? `${names.slice(0, MAX_NAMED).join(", ")} ${t("and {0} more", names.length - MAX_NAMED)}`
    : names.join(", ");

export const formatBitrate = (bps: number): string =>
  bps >= 1e6 ? `${(bps / 1e6).toFixed(1)} Mbit/s` : `${Math.round(bps / 1e3)} kbit/s`;

export function formatBytes(bytes: number): string {
  const power = Math.min(4, Math.max(1, Math.floor(Math.log10(Number(bytes.toPrecision(3))) / 3)));
  return `${(bytes / 1000 ** power).toLocaleString(language, { maximumSignificantDigits: 3 })} ${" kMGT"[power]}B`;
}

/** The value of a `datetime-local` field. */
export const toInput = (time: number): string => new Date(shown(time)).toISOString().slice(0, 19);

/** The moment of such a value; of a time that clocks show twice, the one on the side of `near`. */
export function fromInput(value: string, near: number): number {
  const local = Date.parse(`${value}Z`);
  const likely = local - ahead(near);
  return shown(likely) === local ? likely : whenShown(local);
}

/** `Front Door` as the id `front-door`. */
export const slug = (name: string): string =>
  name
    .toLowerCase()
    .replaceAll("ß", "ss")
    .normalize("NFKD")
    .replace(/\p{M}/gu, "")
    .match(/[\p{L}\d_-]+/gu)
    ?.join("-") ?? name;
