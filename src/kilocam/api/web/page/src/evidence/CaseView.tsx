// One case: its clips, notes and links.
import { Activity, ChevronLeft, FileArchive, Link, NotebookPen, Send, Trash2, Unlink } from "lucide-preact";
import { api, urlOf } from "../api";
import { attempt, closeDialog, openDialog } from "../ui/Dialog";
import { Field, Form, Option, Values } from "../ui/Form";
import { formatWhen } from "../format";
import { LinkToSend } from "../ui/LinkToSend";
import { CaseOut, ShareLinkOut } from "../operations";
import { ClipList, Signature } from "./CaseParts";
import { exportFile } from "./ExportFile";
import { IconButton } from "../ui/IconButton";
import { Menu } from "../ui/Menu";
import { language, t } from "../i18n";

const LIFETIMES: Option[] = [
  ["1h", t("An hour")],
  ["1d", t("A day")],
  ["7d", t("A week")],
  ["30d", t("A month")],
];
const when = (at: string): string => formatWhen(Date.parse(at));

type Given = CaseOut & { fingerprints: string[]; region: string; reload: () => void };

export function CaseView(given: Given) {
  const { id, name, author, created, clips, fingerprints, region } = given;
  const share = () => openDialog(t("Send a link"), <LinkForm {...given} />);
  const addNote = () => openDialog(t("Add a note"), <NoteForm {...given} />);
  const remove = async () => {
    if (!confirm(t("Delete {0} and its clips for good?", name))) return;
    await api("remove_case", { id });
    location.hash = "#/saved";
  };
  return (
    <section class="column">
      <div class="bar">
        <IconButton icon={ChevronLeft} label={t("All cases")} href="#/saved" />
        <div class="case-title">
          <h1>{name}</h1>
          <small>
            {author} · {when(created)} {region && `· ${t("Stays in region {0}", region)}`}
          </small>
        </div>
        {!region && <IconButton class="main" icon={Send} label={t("Send a link")} onClick={share} showLabel />}
        <IconButton
          icon={FileArchive}
          label={t("Download as ZIP")}
          onClick={() => exportFile(t("Download as ZIP"), "export_case", { id, language })}
        />
        <IconButton icon={NotebookPen} label={t("Add a note")} onClick={addNote} />
        <Menu label={t("More for {0}", name)}>
          <IconButton icon={Trash2} label={t("Delete")} onClick={attempt(remove)} showLabel />
        </Menu>
      </div>
      <ClipList
        clips={clips}
        urlOf={(clip) => urlOf("get_kept_clip", { id, clip })}
        pictureOf={(clip) => urlOf("get_kept_picture", { id, clip })}
      />
      <CaseRecords {...given} />
      <Signature {...{ fingerprints, clips }} />
    </section>
  );
}

function describeLink({ name, author, expires, suspended }: ShareLinkOut): string {
  if (suspended) return t("Link for {0}, stopped: {1} may no longer share this", name, author);
  if (Date.parse(expires) < Date.now()) return t("Link for {0}, ended {1}", name, when(expires));
  return t("Link for {0}, until {1}", name, when(expires));
}

function CaseRecords({ id, events, notes, links, reload }: Given) {
  return (
    <ul class="card case-records">
      {events.map(({ title, at }) => (
        <li class="case-line">
          <Activity aria-hidden="true" />
          <span class="spread">
            {title}
            <small>{when(at)}</small>
          </span>
        </li>
      ))}
      {notes.map(({ text, author, at }) => (
        <li class="case-line">
          <NotebookPen aria-hidden="true" />
          <span class="spread lines">
            {text}
            <small>
              {author} · {when(at)}
            </small>
          </span>
        </li>
      ))}
      {links.map((link) => (
        <li key={link.id} class="case-line">
          <Link aria-hidden="true" />
          <span class="spread">
            {describeLink(link)}
            {link.has_password && <small>{t("With a password")}</small>}
          </span>
          <IconButton
            icon={Unlink}
            label={t("End it")}
            onClick={attempt(() => api("revoke_share_link", { id, link: link.id }).then(reload))}
            showLabel
          />
        </li>
      ))}
    </ul>
  );
}

function NoteForm({ id, reload }: Given) {
  const add = ({ text }: Values) =>
    api("add_case_note", { id, text: text("text") }).then(reload).then(closeDialog);
  return (
    <Form submit={t("Add the note")} onSubmit={add}>
      <Field name="text" label={t("Note")} type="lines" required />
    </Form>
  );
}

function LinkForm({ id, reload }: Given) {
  const create = async ({ text }: Values) => {
    const given = { id, name: text("name"), expires_in: text("expires_in"), password: text("password") };
    const { link, expires } = await api("share_case", given);
    const note = t("It shows the clips and your name, but no notes, until {0}.", when(expires));
    reload();
    openDialog(t("The link is ready"), <LinkToSend path={link} note={note} />);
  };
  return (
    <Form submit={t("Create the link")} onSubmit={create}>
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
    </Form>
  );
}
