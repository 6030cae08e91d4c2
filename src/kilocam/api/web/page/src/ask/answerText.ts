// Divides the text of an answer into what is shown first, what folds away, and the sections of a summary.
import { AskOut, SectionOut } from "../operations";

export type AnswerText = { headline: string; doubt: string; details: string; sections: SectionOut[] };

const without = (text: string, parts: string[]): string =>
  parts.reduce((rest, part) => (part ? rest.replace(rest.includes(`${part} `) ? `${part} ` : part, "") : rest), text).trim();

export function divideAnswer({ answer, headline = "", doubt = "", sections = [], statements, results }: AskOut): AnswerText {
  // The rest of such a text repeats the statements and the results.
  if (statements?.length) return { headline: "", doubt, details: "", sections: [] };
  if (results?.length) return { headline, doubt, details: "", sections: [] };
  // The server has moved headline and doubt out of their sections in `answer`, but not in `sections`.
  const rest = without(answer, [headline, doubt, ...sections.map(({ text }) => without(text, [headline, doubt]))]);
  const ownText = ({ text, stories = [] }: SectionOut) =>
    without(text, [headline, ...stories.map((story) => story.map((clause) => clause.text).join(" "))]);
  // Totals count parked cars too, so they fold away once incidents say more.
  const folded = sections.filter(({ kind }) => kind === "totals" && sections.some(({ lines }) => lines?.length));
  return {
    headline: headline || rest,
    doubt: sections.some(({ text }) => text.includes(doubt)) ? "" : doubt,
    details: headline && [...folded.map(ownText), rest].join(" ").trim(),
    sections: sections
      .filter((each) => !folded.includes(each))
      .map((each) => ({ ...each, text: ownText(each) }))
      .filter((each) => each.text || each.event_ids.length),
  };
}
