// What the server does for an answer: while it works, and afterwards.
import { LoaderCircle, Square } from "lucide-preact";
import { ComponentChildren } from "preact";
import { t } from "../i18n";
import { AskOut, StepOut } from "../operations";
import { IconButton } from "../ui/IconButton";
import { TOOLS } from "./Results";

const isPictureCheck = (step?: StepOut): boolean => step?.did === "look" && "total" in step.given;

function describeWork(steps: StepOut[]): string {
  if (steps.at(-1)?.did !== "model") return t("Looking…");
  if (steps.some(({ did }) => did === "tool")) return t("The language model is reading the results…");
  // After the step with the plan, a step `model` is about the vision model.
  return steps.some(({ given }) => "intent" in given) ? t("Looking…") : t("The language model is reading your question…");
}

export function Progress({ steps, stop }: { steps: StepOut[]; stop: () => void }) {
  const { checked, total, found } = steps.filter(isPictureCheck).at(-1)?.given ?? {};
  return (
    <>
      <div class="progress" role="status" data-testid="steps">
        {steps.map(({ did, given, came }, at) => {
          const [name, Icon] = (did === "tool" && Object.hasOwn(TOOLS, String(given.name)) && TOOLS[String(given.name)]) || [];
          return (
            Icon && (
              <p key={at}>
                <Icon aria-hidden="true" />
                <span>
                  <b>{name}</b> {came}
                </span>
              </p>
            )
          );
        })}
        <p>
          <LoaderCircle class="turning" aria-hidden="true" />
          {describeWork(steps)}
        </p>
      </div>
      {!!total && (
        <label class="bar">
          <progress max={Number(total)} value={Number(checked)} />
          {t("Pictures checked: {0} of {1}. Matches: {2}.", checked, total, found)}
        </label>
      )}
      <IconButton icon={Square} label={t("Stop")} onClick={stop} showLabel />
    </>
  );
}

export function Evidence({ steps, reply, children }: { steps: StepOut[]; reply?: AskOut; children: ComponentChildren }) {
  const shown = steps.filter((step, at) => !(isPictureCheck(step) && isPictureCheck(steps[at + 1])));
  return (
    <details>
      <summary>
        {t("How this was found")}
        {reply && reply.answered_by !== "built-in" && t("; answered by {0}", reply.answered_by)}
      </summary>
      {reply && <p lang={reply.language}>{reply.coverage}</p>}
      <ol lang="en">
        {shown.map(({ did, given, came }, at) => (
          <li key={at}>
            {did === "tool" ? `${given.name} ${JSON.stringify(given.arguments) ?? ""}` : did.replaceAll("_", " ")}: {came}
          </li>
        ))}
      </ol>
      {children}
    </details>
  );
}
