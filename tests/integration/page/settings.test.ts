import assert from "node:assert/strict";
import { test } from "node:test";
import { textOf, valueOf } from "page/settings/server/fieldText";

const field = (key: string, kind: string) => ({ key, kind }) as Parameters<typeof valueOf>[0];

test("numbers are read as people type them", () => {
  const typed = ["30000", " 30,000 ", "30.000", "30 000", "0,25", "0.250", ".5", "", "many", "1,2,3"];
  assert.deepEqual(
    typed.map((text) => valueOf(field("llm.tokens_per_question", "number"), text)),
    [30000, 30000, 30000, 30000, 0.25, 0.25, 0.5, null, "many", "1,2,3"],
  );
});

test("a value comes back from its text", () => {
  const cases: [string, string, unknown, string][] = [
    ["rtsp.listen", "text", "0.0.0.0:8554", "8554"],
    ["rtsp.listen", "text", "10.0.0.0:8554", "10.0.0.0:8554"],
    ["rtsp.udp", "switch", false, "false"],
    ["storage.path", "list", ["/mnt/a, b", "/mnt/c"], "/mnt/a, b\n/mnt/c"],
    ["oidc.roles", "table", { "cn=it": "admin", guards: "viewer:Harbour" }, "cn=it = admin\nguards = viewer:Harbour"],
  ];
  for (const [key, kind, value, text] of cases) {
    assert.equal(textOf({ ...field(key, kind), value }), text);
    assert.deepEqual(valueOf(field(key, kind), text), value);
  }
});

test("pasted lists and keys lose what is not part of them", () => {
  assert.deepEqual(valueOf(field("mail.to", "list"), "a@b.org; c@d.org,\r\n\r\n"), ["a@b.org", "c@d.org"]);
  assert.equal(valueOf(field("llm.api_key", "secret"), " sk-1 "), "sk-1");
  assert.equal(valueOf(field("mail.secret", "secret"), " two words "), " two words ");
});
