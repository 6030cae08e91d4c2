// Texts in the user's language. The English text is the key of each catalogue in `locales`.
import de from "./locales/de.json";
import es from "./locales/es.json";

export const LANGUAGES = { en: "English", de: "Deutsch", es: "Español" };
type Language = keyof typeof LANGUAGES;
const CATALOGUES: Record<Language, Record<string, string>> = { en: {}, de, es };

const wanted = [localStorage.getItem("language") ?? "", ...navigator.languages].map((tag) => tag.slice(0, 2));
export const language = (wanted.find((tag) => tag in LANGUAGES) ?? "en") as Language;

/** The translation of a text, with `values` in place of {0}, {1} and so on. */
export const t = (text: string, ...values: unknown[]): string =>
  (CATALOGUES[language][text] ?? text).replace(/\{(\d)\}/g, (_, n) => String(values[n] ?? ""));
