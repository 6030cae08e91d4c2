// Texts in the user's language. The English text is the key of each catalogue in `locales`.
import de from "./locales/de.json";
import es from "./locales/es.json";

export const LANGUAGES = { en: "English", de: "Deutsch", es: "Español" };
type Language = keyof typeof LANGUAGES;
const CATALOGUES: Record<Language, Record<string, string>> = { en: {}, de, es };

const wanted = [localStorage.getItem("language") ?? "", ...navigator.languages].map((tag) => tag.slice(0, 2));
export const language = (wanted.find((tag) => tag in LANGUAGES) ?? "en") as Language;

/** Some browsers give tags that `Intl` refuses, such as `en-US@posix`. */
const browserLocale = /^[a-z]{2,3}(-[A-Z][a-z]{3})?(-[A-Z]{2}|-\d{3})?/.exec(navigator.language)?.[0] ?? language;
/** The browser's region decides this, whatever the language of the page. */
export const HAS_12_HOURS = !!new Intl.DateTimeFormat(browserLocale, { hour: "numeric" }).resolvedOptions().hour12;
/** For dates: the browser's own, unless its words are in another language than the page. */
export const locale = browserLocale.split("-")[0] === language ? browserLocale : language === "en" && !HAS_12_HOURS ? "en-GB" : language;

/** The translation of a text, with `values` in place of {0}, {1} and so on. */
export const t = (text: string, ...values: unknown[]): string =>
  (CATALOGUES[language][text] ?? text).replace(/\{(\d)\}/g, (_, n) => String(values[n] ?? ""));
