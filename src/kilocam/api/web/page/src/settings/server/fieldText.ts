// Turns the value of a setting into the text of its field, and back.
import type { SettingField } from "../../operations";

type Shape = Pick<SettingField, "key" | "kind">;
const ALL_NETWORKS = "0.0.0.0:";
const isAddress = ({ key }: Shape) => key.endsWith("listen");

export function textOf(field: Shape & { value: unknown }): string {
  const { key, kind, value } = field;
  if (kind === "secret" || value === null || (value === 0 && key.endsWith(".port"))) return "";
  if (kind === "list") return (value as string[]).join("\n");
  if (kind === "table") return Object.entries(value as object).map((pair) => pair.join(" = ")).join("\n");
  const text = String(value);
  return isAddress(field) && text.startsWith(ALL_NETWORKS) ? text.slice(ALL_NETWORKS.length) : text;
}

/** null restores the default. What is no number stays text, so that the server names the mistake. */
export function valueOf(field: Shape, typed: string): unknown {
  const text = typed.trim();
  const parts = (separator: RegExp) => text.split(separator).map((each) => each.trim()).filter(Boolean);
  switch (field.kind) {
    case "secret":
      return field.key === "mail.secret" ? typed : text; // only a password may end with a space
    case "switch":
      return text === "true";
    case "number":
      if (/^[1-9]\d{0,2}([\s.,]\d{3})+$/.test(text)) return Number(text.replace(/\D/g, ""));
      return /^\d*[.,]?\d+$/.test(text) ? Number(text.replace(",", ".")) : text || null;
    case "list":
      return parts(field.key === "storage.path" ? /\n/ : /[\n,;]/);
    case "table":
      return Object.fromEntries(parts(/\n/).map((line) => (/^(.*?)\s*=\s*([^=]*)$/.exec(line) ?? ["", line, ""]).slice(1)));
    default:
      return isAddress(field) && /^\d+$/.test(text) ? ALL_NETWORKS + text : text;
  }
}
