// A case for an outsider with a link.
import { useEffect, useState } from "preact/hooks";
import { FileArchive } from "lucide-preact";
import { ApiError, api, urlOf } from "../api";
import { Field, Form, Trouble } from "../ui/Form";
import { ClipList, Signature, formatInFull } from "./CaseParts";
import { IconButton } from "../ui/IconButton";
import { setTimeZone } from "../format";
import { SharedOut } from "../operations";
import { Welcome } from "../account/SignInForm";
import { language, t } from "../i18n";

export function SharedCase({ link }: { link: string }) {
  const [shared, setShared] = useState<SharedOut>();
  const [refusal, setRefusal] = useState<ApiError>();
  const open = async (password: string) => {
    const answer = await api("open_share_link", { link, password });
    setTimeZone(answer.timezone);
    setShared(answer);
  };
  useEffect(() => void open("").catch(setRefusal), []);
  if (!shared)
    return (
      <Welcome title={t("Shared footage")}>
        {refusal?.fields[0]?.field === "password" ? (
          <Form submit={t("Open")} onSubmit={({ text }) => open(text("password"))}>
            <Field name="password" label={t("Password")} type="password" autocomplete="off" required />
          </Form>
        ) : (
          <Trouble text={refusal?.message ?? ""} />
        )}
      </Welcome>
    );
  return <OpenedCase {...shared} />;
}

function OpenedCase({ id: link, name, sender, sent, expires, clips, fingerprint }: SharedOut) {
  const origin = [t("Sent by {0}", sender || location.hostname), sent && formatInFull(sent)];
  return (
    <main class="column">
      <div class="bar">
        <div class="case-title">
          <h1>{name}</h1>
          <span data-testid="sender">{origin.filter(Boolean).join(" · ")}</span>
        </div>
        <IconButton
          class="main"
          icon={FileArchive}
          label={t("Download as ZIP")}
          href={urlOf("export_shared_case", { link, language })}
          showLabel
        />
      </div>
      <ClipList clips={clips} urlOf={(clip) => urlOf("get_shared_clip", { link, clip })} />
      <small>{t("This link works until {0}. Each view is logged.", formatInFull(expires))}</small>
      <Signature fingerprints={[fingerprint]} clips={clips} />
    </main>
  );
}
