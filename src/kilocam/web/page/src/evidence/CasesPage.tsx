// Saved cases: their clips, notes and links.
import { api, urlOf } from "../api";
import { attempt, openDialog } from "../ui/Dialog";
import { Field, Form, Option, Trouble, Values } from "../ui/Form";
import { formatMoment } from "../format";
import { LinkToSend } from "../ui/LinkToSend";
import { CaseOut } from "../operations";
import { ClipList } from "./SharedCase";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";

const LIFETIMES: Option[] = [
  ["1h", t("An hour")],
  ["1d", t("A day")],
  ["7d", t("A week")],
  ["30d", t("A month")],
];
const when = (at: string): string => formatMoment(Date.parse(at));

export function CasesPage({ id }: { id: string }) {
  const { data, trouble, reload } = useLoad(() => api("list_cases", {}));
  const opened = data?.items.find((each) => each.id === id);
  if (opened) return <CaseView {...opened} reload={reload} />;
  return (
    <section class="column">
      <h1>{t("Saved")}</h1>
      <Trouble text={trouble} />
      {data?.items.length === 0 && (
        <p class="note">{t("Nothing is saved yet. Choose “Keep” at a camera or an event.")}</p>
      )}
      <ul class="rows">
        {data?.items.map(({ id, name, author, created, clips }) => (
          <li key={id}>
            <a class="link" href={`#/saved/${id}`}>
              {name}
            </a>
            <small class="spread">{[...new Set(clips.map((clip) => clip.camera_name))].join(", ")}</small>
            <small>
              {author} · {when(created)}
            </small>
          </li>
        ))}
      </ul>
    </section>
  );
}

function CaseView({ id, name, clips, events, notes, links, reload }: CaseOut & { reload: () => void }) {
  const createLink = async ({ text }: Values) => {
    const { link, expires } = await api("share_case", {
      id,
      name: text("name"),
      expires_in: text("expires_in"),
      password: text("password"),
    });
    reload();
    openDialog(
      t("The link is ready"),
      <LinkToSend path={link} note={t("It shows the clips, but no notes, until {0}.", when(expires))} />,
    );
  };
  const share = () =>
    openDialog(
      t("Send a link"),
      <Form submit={t("Create the link")} onSubmit={createLink}>
        <Field
          name="name"
          label={t("Receiver")}
          hint={t("The audit log shows each view under this name.")}
          required
        />
        <Field name="expires_in" label={t("Valid for")} options={LIFETIMES} initial="7d" />
        <Field
          name="password"
          label={t("Password, if you want one")}
          type="password"
          autocomplete="new-password"
          hint={t("10 characters or more")}
        />
      </Form>,
    );
  const remove = async () => {
    if (!confirm(t("Delete {0} and its clips for good?", name))) return;
    await api("remove_case", { id });
    location.hash = "#/saved";
  };
  return (
    <section class="column">
      <div class="bar">
        <h1 class="spread">{name}</h1>
        <button class="main" onClick={share}>
          {t("Send a link")}
        </button>
        <a class="button" href={urlOf("export_case", { id })}>
          {t("Download as ZIP")}
        </a>
        <button onClick={attempt(remove)}>{t("Delete")}</button>
      </div>
      <ClipList clips={clips} urlOf={(clip) => urlOf("get_kept_clip", { id, clip })} />
      <ul class="rows">
        {events.map(({ title, at }) => (
          <li>
            <span class="spread">{title}</span>
            <small>{when(at)}</small>
          </li>
        ))}
        {notes.map(({ text, author, at }) => (
          <li>
            <span class="spread lines">{text}</span>
            <small>
              {author} · {when(at)}
            </small>
          </li>
        ))}
        {links.map((link) => (
          <li key={link.id}>
            <span class="spread">
              {link.suspended
                ? t("Link for {0}, stopped: {1} may no longer share this", link.name, link.author)
                : t("Link for {0}, until {1}", link.name, when(link.expires))}
            </span>
            <button onClick={attempt(() => api("revoke_share_link", { id, link: link.id }).then(reload))}>
              {t("End it")}
            </button>
          </li>
        ))}
      </ul>
      <Form
        key={notes.length}
        submit={t("Add the note")}
        onSubmit={({ text }) => api("add_case_note", { id, text: text("text") }).then(reload)}
      >
        <Field name="text" label={t("Note")} type="lines" required />
      </Form>
    </section>
  );
}
