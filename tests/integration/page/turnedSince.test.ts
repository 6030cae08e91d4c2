import assert from "node:assert/strict";
import { test } from "node:test";
import { isTurnedSince } from "page/rules/turnedSince";

const END = "2026-12-20T10:00:00Z";

test("only footage after the last return is sure to show the present view", () => {
  assert.equal(isTurnedSince([], 0), false);
  assert.equal(isTurnedSince([{ end: END }], Date.parse(END)), false);
  assert.equal(isTurnedSince([{ end: END }], Date.parse(END) - 1), true);
  assert.equal(isTurnedSince([{ end: END }, { end: null }], Date.parse(END)), true);
});
