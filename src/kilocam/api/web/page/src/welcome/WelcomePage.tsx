// The first run, step by step. Each step can be skipped, and is in Settings too.
import { ComponentChildren } from "preact";
import { useEffect, useRef } from "preact/hooks";
import * as icons from "lucide-preact";
import { api } from "../api";
import { CameraStep } from "./CameraStep";
import { DefaultRetention } from "../settings/storage/DefaultRetention";
import { FirstAdministrator } from "../account/Invitation";
import { ModelStep } from "./ModelStep";
import { PhoneSettings } from "../settings/PhoneSettings";
import { TimeZoneForm } from "../settings/TimeZoneSettings";
import { Pending } from "../ui/Form";
import { isFromIngress, ownsInstallation, useShared } from "../session";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";
import { ImportButton } from "../importing/ImportDialog";
import "./welcome.css";

/** `next` is the address after this step, and `beside` the link that skips it. */
export type StepProps = { next: string; beside: ComponentChildren };

const FINISHED = "welcome-finished";
export const hasFinishedWelcome = (): boolean => !!sessionStorage.getItem(FINISHED);

// The account comes after the models, which only the session of the printed link may install.
const STEPS = [
  ["time", t("Time zone"), t("Where are your cameras?"), icons.Clock, TimeZoneForm],
  ["cameras", t("Cameras"), t("Add your cameras"), icons.Cctv, CameraStep],
  ["storage", t("Storage"), t("How long should footage stay?"), icons.HardDrive, StorageStep],
  ["models", t("Models"), t("What should Kilocam recognise?"), icons.ScanEye, ModelStep],
  ["account", t("Account"), t("Create your account"), icons.CircleUser, AccountStep],
  ["phone", t("Phone"), t("Kilocam on your phone"), icons.Smartphone, PhoneStep],
] as const;

export function WelcomePage({ step }: { step: string }) {
  const { session } = useShared();
  const omitted = !ownsInstallation(session) ? ["storage", "models"] : isFromIngress(session) ? ["account"] : [];
  const steps = STEPS.filter(([id]) => !omitted.includes(id));
  const at = Math.max(0, steps.findIndex(([id]) => id === step));
  const [shown, , question, , Step] = steps[at]!;
  const next = steps[at + 1] ? `#/welcome/${steps[at + 1]![0]}` : "#/";
  const heading = useRef<HTMLHeadingElement>(null);
  useEffect(() => heading.current?.focus({ preventScroll: true }), [shown]);
  if (session.role !== "admin") return <p class="note">{t("An administrator sets Kilocam up.")}</p>;
  const skip = (
    <a class="skip-step" href={next}>
      {t("Skip")}
    </a>
  );
  return (
    <section class="welcome form">
      <h1>{t("Welcome to Kilocam")}</h1>
      <ol class="welcome-steps">
        {steps.map(([id, title, , Icon], n) => (
          <li key={id} class={n <= at ? "reached" : ""}>
            <a href={`#/welcome/${id}`} aria-label={title} aria-current={n === at && "step"}>
              <Icon aria-hidden="true" />
              <span>{title}</span>
            </a>
          </li>
        ))}
      </ol>
      <div class="card padded form">
        <h2 ref={heading} tabindex={-1}>
          {question}
        </h2>
        <Step next={next} beside={skip} />
      </div>
      {["time", "cameras"].includes(shown) && (
        <p class="bar more">
          {t("Or try Kilocam on a video that you have.")} <ImportButton />
        </p>
      )}
      <small>{t("You can change all of this later in Settings.")}</small>
    </section>
  );
}

function StorageStep({ next, beside }: StepProps) {
  return <DefaultRetention submit={t("Continue")} onSaved={() => location.assign(next)} beside={beside} isFirstRun />;
}

function AccountStep({ next, beside }: StepProps) {
  const { data, trouble } = useLoad(() => api("list_users", {}));
  if (!data) return <Pending trouble={trouble} />;
  if (!data.items.length) return <FirstAdministrator {...{ next, beside }} />;
  return (
    <>
      <p>{t("There is an account already. Invite more people in Settings.")}</p>
      <div class="bar">
        <a class="button main" href={next}>
          {t("Continue")}
        </a>
      </div>
    </>
  );
}

function PhoneStep({ next }: StepProps) {
  return (
    <>
      <PhoneSettings />
      <a class="button finish" href={next} onClick={() => sessionStorage.setItem(FINISHED, "yes")}>
        {t("Finish")}
      </a>
    </>
  );
}
