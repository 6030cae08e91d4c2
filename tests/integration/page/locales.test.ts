import assert from "node:assert/strict";
import { test } from "node:test";
import { formatClock, formatMoment, formatTenth, formatTimeOfDay, formatWhen, toInput } from "page/format";

const AT = Date.parse("2026-12-01T15:04:05.678Z");
const AMERICAN = ["3:04:05 PM", "3:04:05.6 PM", "12:00 AM", "Tue, Dec 1, 3:04 PM"];
const BRITISH = ["15:04:05", "15:04:05.6", "00:00", "Tue 1 Dec, 15:04"];
const EXPECTED: Record<string, string[]> = {
  "en-GB": BRITISH,
  "en-US": AMERICAN,
  "en-US@posix": AMERICAN,
  "de-DE": ["15:04:05", "15:04:05,6", "00:00", "Di., 1. Dez., 15:04"],
  "es-MX": ["3:04:05 p.m.", "3:04:05.6 p.m.", "12:00 a.m.", "mar 1 de dic, 3:04 p.m."],
  "fr-FR": BRITISH, // the page has no French
};

/** Releases of Unicode's data differ in these. */
const letters = (text: string) => text.toLowerCase().replace(/[\s,.]|\bde\b/g, "");

test("times and dates follow the locale", () => {
  const written = [formatClock(AT), formatTenth(AT), formatTimeOfDay("00:00"), formatWhen(AT)];
  assert.deepEqual(written.map(letters), EXPECTED[navigator.language].map(letters));
});

test("a moment has the same date as other times", () => {
  assert.equal(letters(formatMoment(AT).replace(":05", "")), letters(formatWhen(AT)));
});

test("fields do not follow the locale", () => {
  assert.equal(toInput(AT), "2026-12-01T15:04:05");
});
