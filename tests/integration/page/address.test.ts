import assert from "node:assert/strict";
import { test } from "node:test";
import { linkToCameras, parseBox, parsePeriod, parseTime } from "page/player/address";
import { readRoute, setQuery } from "page/route";

const AT = Date.parse("2026-12-20T10:00:00Z");

function read(hash: string) {
  location.hash = hash;
  const { place, id, query } = readRoute(0);
  return [place, id, Object.fromEntries(query)];
}

test("an address has a place, an id and a query", () => {
  assert.deepEqual(read(""), ["", "", {}]);
  assert.deepEqual(read("#/camera/gate?at=2026-12-20T11:00:00+01:00"), ["camera", "gate", { at: "2026-12-20T11:00:00+01:00" }]);
  assert.deepEqual(read("#/search?q=100%"), ["search", "", { q: "100%" }]);
});

test("a typed question mark ends nothing", () => {
  assert.deepEqual(read("#/search?q=who came?&camera=gate"), ["search", "", { q: "who came?", camera: "gate" }]);
});

test("values come back as they were written, and empty ones go", () => {
  location.hash = "#/search?class=car&span=60";
  const q = "a+b & c=d? #1 100% שער";
  setQuery({ q, class: "" });
  assert.deepEqual(read(location.hash), ["search", "", { q, span: "60" }]);
});

test("a time is RFC 3339 or milliseconds, and nothing else", () => {
  for (const text of ["2026-12-20T10:00:00Z", "2026-12-20T11:00:00.000000+01:00", String(AT)]) assert.equal(parseTime(text), AT);
  for (const text of [null, "", "now", "5", "gate 1", "-1", "2026-13-01", "9999-01-01", "1969-01-01"]) assert.equal(parseTime(text), null, `${text}`);
});

test("a period runs forwards, and ends now at the latest", () => {
  assert.deepEqual(parsePeriod(`${AT},2030-01-01`), { from: AT, to: Date.now() });
  for (const text of [null, `${AT}`, `${AT},${AT}`, `${AT},${AT - 1}`, "2029-01-01,2030-01-01"]) assert.equal(parsePeriod(text), null);
});

test("a box lies in the picture, and has a size", () => {
  assert.deepEqual(parseBox("0,0.5,1,0.25"), [0, 0.5, 1, 0.25]);
  for (const text of [null, ",,,", "0,0,1", "0,0,2,1", "a,0,1,1", "0.5,0.5,0,0"]) assert.equal(parseBox(text), null, `${text}`);
});

test("other cameras keep the view, but not what belongs to one picture", () => {
  location.hash = "#/camera/gate?q=who?&span=60&box=0,0,1,1&with=dock";
  assert.equal(linkToCameras(["yard", "gate"], null), "#/camera/yard?with=gate&q=who?&span=60");
  location.hash = "#/camera/gate";
  assert.equal(linkToCameras(["yard"], null), "#/camera/yard");
});
