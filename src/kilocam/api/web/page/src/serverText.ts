// The server's messages also go to terminals, so they have `backticks` around commands.
const MESSAGE_FIELDS = new Set(["detail", "message", "problem", "problems", "reason", "advice"]);

const quoteCommands = (value: unknown): unknown =>
  typeof value === "string" ? value.replace(/`([^`\n]+)`/g, "“$1”") : Array.isArray(value) ? value.map(quoteCommands) : value;

/** Parses JSON of the server; its messages get quotation marks. What users wrote stays as it is. */
export const parseAnswer = (text: string) =>
  JSON.parse(text, text.includes("`") ? (field, value) => (MESSAGE_FIELDS.has(field) ? quoteCommands(value) : value) : undefined);
