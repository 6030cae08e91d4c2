import assert from "node:assert/strict";
import { test } from "node:test";
import * as format from "page/format";
import { waitingText } from "page/importing/waiting";
import { ALWAYS, describeTimes, partsOn, timesOf } from "page/ui/week";

const at = (text: string) => Date.parse(`${text}Z`);
const HOUR_MS = 3_600_000;

test("a day begins at its first moment, also where clocks change at midnight", () => {
  for (const [zone, noon, start] of [
    ["Europe/Berlin", "2026-03-29T12:00", "2026-03-28T23:00"],
    ["Europe/Berlin", "2026-10-25T12:00", "2026-10-24T22:00"],
    ["Asia/Kathmandu", "2026-12-20T06:00", "2026-12-19T18:15"],
    ["Pacific/Auckland", "2026-09-27T00:00", "2026-09-26T12:00"],
    ["America/Santiago", "2026-09-06T15:00", "2026-09-06T04:00"], // it has no 00:00
    ["America/Havana", "2026-11-01T17:00", "2026-11-01T04:00"], // it has two
    ["Asia/Beirut", "2026-03-29T09:00", "2026-03-28T22:00"],
  ]) {
    format.setTimeZone(zone);
    assert.equal(format.midnight(at(noon)), at(start), zone);
  }
});

test("a typed time that clocks show twice is the nearer one, and a skipped one moves on", () => {
  format.setTimeZone("Europe/Berlin");
  for (const time of [at("2026-10-25T00:30"), at("2026-10-25T01:30")])
    assert.equal(format.fromInput(format.toInput(time), time), time);
  assert.equal(format.fromInput("2026-07-01T12:00", Date.now()), at("2026-07-01T10:00"));
  assert.equal(format.fromInput("2026-03-29T02:30", Date.now()), at("2026-03-29T01:30"));
  format.setTimeZone("America/New_York");
  assert.equal(format.fromInput("2026-03-08T02:30", Date.now()), at("2026-03-08T07:30"));
});

test("the steps of an axis are full hours of the site's clock", () => {
  const steps = (from: string, hours: number, step: number) =>
    format.fullSteps(at(from), at(from) + hours * HOUR_MS, step * HOUR_MS).map(format.formatMinute).join(" ");
  format.setTimeZone("Europe/Berlin");
  assert.equal(steps("2026-10-24T23:00", 4, 1), "01:00 02:00 02:00 03:00");
  assert.equal(steps("2026-03-28T23:00", 3, 1), "00:00 01:00 03:00");
  assert.equal(steps("2026-10-24T21:00", 26, 12), "00:00 12:00");
  format.setTimeZone("Asia/Kathmandu");
  assert.equal(steps("2026-12-20T00:00", 2, 1), "06:00 07:00");
});

test("a zone is named only where a time could be mistaken", () => {
  format.setTimeZone("Europe/London");
  const names = ["2026-12-20T10:00", "2026-10-25T00:30", "2026-10-25T01:30"].map((each) => format.zoneName(at(each)));
  assert.deepEqual(names, ["", "BST", "GMT"]);
  format.setTimeZone("Mars/Olympus");
  assert.equal(format.shownZone(), "Europe/London");
});

test("days are named by the site's clock", () => {
  format.setTimeZone("Pacific/Auckland"); // there it is 01:00 on the 21st
  assert.equal(format.formatDate(at("2026-12-20T10:59")), "Yesterday");
  assert.equal(format.formatDate(at("2026-12-20T11:00")), "Today");
  assert.match(format.formatDate(at("2025-12-31T10:00")), /31 Dec 2025$/);
  assert.match(format.formatDate(at("2025-12-31T11:00")), /1 Jan$/);
});

test("periods leave out what repeats", () => {
  format.setTimeZone("UTC");
  assert.equal(format.formatPeriod(at("2026-12-19T00:00"), at("2026-12-20T00:00")), "yesterday");
  assert.equal(format.formatPeriod(at("2026-12-19T22:00"), at("2026-12-20T06:00")), "yesterday 22:00 to today 06:00");
  assert.equal(format.formatTimeSpan(at("2026-12-19T08:00"), at("2026-12-19T08:15")), "yesterday, 08:00:00 to 08:15:00");
  assert.equal(format.localTimes("since 2026-12-20T08:00:00.5Z."), "since 08:00:00.");
});

test("durations and sizes round into the next unit", () => {
  assert.deepEqual([0, 59_600, 3_599_600].map(format.formatDuration), ["1 s", "1 min 0 s", "1 h 0 min"]);
  assert.deepEqual([0, 90, 120, 7200].map(format.formatSeconds), ["0 s", "90 s", "2 min", "2 h"]);
  assert.deepEqual([0, 1234, 999_999, 5e15].map(format.formatBytes), ["0 kB", "1.23 kB", "1 MB", "5,000 TB"]);
});

test("a name becomes an id", () => {
  assert.deepEqual(["Front Door", " Straße / Süd "].map(format.slug), ["front-door", "strasse-sud"]);
});

test("a night goes on into the next day, also after Sunday", () => {
  const night = { start: "22:00", end: "06:00", days: [6] };
  assert.deepEqual([5, 6, 0].map((day) => partsOn(day, night)), [[], [[1320, 1440]], [[0, 360]]]);
  assert.deepEqual(partsOn(2, ALWAYS), [[0, 1440]]);
});

test("a range without days is drawn and worded as daily", () => {
  const hours = { start: "08:00", end: "09:00", days: [] };
  assert.equal(describeTimes({ hours }), "08:00 to 09:00");
  assert.deepEqual(partsOn(3, hours), [[480, 540]]);
});

test("several ranges are a schedule", () => {
  const ranges = [{ start: "sunset", end: "08:00", days: [0, 1, 2, 3, 4] }, { ...ALWAYS, days: [6, 5] }];
  assert.equal(describeTimes(timesOf(ranges)), "Mon–Fri sunset to 08:00; Sat, Sun");
  assert.deepEqual(timesOf([ALWAYS]), { hours: ALWAYS, schedule: null });
  assert.equal(describeTimes({}), "");
});

test("an import that stands still says that it waits", (context) => {
  const status = { id: "a", kind: "import_footage", state: "running", progress: 0.2 };
  assert.equal(waitingText(status), "");
  const later = Date.now() + 31_000;
  context.mock.method(Date, "now", () => later);
  assert.equal(waitingText(status), "Waiting for free CPU");
  assert.equal(waitingText({ ...status, progress: 0.3 }), "");
});
