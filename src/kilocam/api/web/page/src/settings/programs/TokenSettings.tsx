// API tokens for programs and sites.
import { useState } from "preact/hooks";
import { KeyRound, Plus, Trash2 } from "lucide-preact";
import { api } from "../../api";
import { announce, attempt, openDialog } from "../../ui/Dialog";
import { CopyField } from "../../ui/CopyField";
import { EmptyState } from "../../ui/EmptyState";
import { Field, Form, Option, Pending, Values } from "../../ui/Form";
import { IconButton } from "../../ui/IconButton";
import { Operations, TokenList, TokenOut } from "../../operations";
import { ROLE_HINTS } from "../PeopleSettings";
import { formatDate } from "../../format";
import { inWords } from "../storage/durations";
import { useLoad } from "../../ui/useLoad";
import { t } from "../../i18n";

const ROLES: Record<string, string> = {
  viewer: t("Watches all cameras"),
  operator: t("Operates all cameras"),
  admin: t("Administrator"),
  site: t("Connects a site"),
};
const LIFETIMES: Option[] = [
  ["", t("No time limit")],
  ...["1d", "30d", "90d", "365d"].map((each): Option => [each, inWords(each)]),
];

async function loadValidTokens(): Promise<TokenOut[]> {
  const found: TokenOut[] = [];
  let cursor: string | null = null;
  do {
    const page: TokenList = await api("list_tokens", { cursor, limit: 500 });
    found.push(...page.items);
    cursor = page.next_cursor;
  } while (cursor);
  return found.filter(({ revoked, expires }) => !revoked && (!expires || Date.parse(expires) > Date.now()));
}

const factsOf = ({ role, created, expires }: TokenOut): string =>
  [
    ROLES[role] ?? ROLES.operator, // `service` has its permissions
    t("Created: {0}", formatDate(Date.parse(created))),
    expires ? t("Expires: {0}", formatDate(Date.parse(expires))) : t("No time limit"),
  ].join(" · ");

export function TokenSettings() {
  const { data: tokens, trouble, reload } = useLoad(loadValidTokens);
  const revoke = async ({ id, name }: TokenOut) => {
    if (!confirm(t("Revoke {0}? Programs that use it are locked out at once.", name || id))) return;
    await api("revoke_token", { id }).then(reload);
    announce(t("{0} was removed", name || id));
  };
  const add = () => openDialog(t("New token"), <TokenForm reload={reload} />);
  const offer = <IconButton icon={Plus} label={t("New token")} class="main" onClick={add} showLabel />;
  const purpose = t("A token lets a program, an assistant or a site use Kilocam.");
  if (!tokens) return <Pending trouble={trouble} />;
  if (!tokens.length)
    return (
      <EmptyState icon={KeyRound} title={t("No tokens yet")}>
        <p>{purpose}</p>
        {offer}
      </EmptyState>
    );
  return (
    <>
      <div class="bar">
        <p class="row-text dim">{purpose}</p>
        {offer}
      </div>
      <ul class="rows">
        {tokens.map((token) => (
          <li key={token.id}>
            <div class="row-text">
              <b>{token.name || token.id}</b>
              <small>{factsOf(token)}</small>
            </div>
            <IconButton
              icon={Trash2}
              label={t("Revoke {0}", token.name || token.id)}
              onClick={attempt(() => revoke(token))}
            />
          </li>
        ))}
      </ul>
    </>
  );
}

function TokenForm({ reload }: { reload: () => void }) {
  const [role, setRole] = useState("viewer");
  const create = async ({ text }: Values) => {
    const { token, name } = await api("create_token", {
      name: text("name").trim(),
      role: role as Operations["create_token"][0]["role"],
      expires_in: text("expires_in") || null,
    });
    reload();
    openDialog(name, <NewToken token={token} />);
  };
  return (
    <Form submit={t("Create the token")} onSubmit={create}>
      <Field name="name" label={t("Name")} hint={t("Of the program, or of the site")} required />
      <Field name="role" label={t("Role")} options={Object.entries(ROLES)} onValue={setRole} hint={ROLE_HINTS[role]} />
      <Field name="expires_in" label={t("Valid for")} options={LIFETIMES} />
    </Form>
  );
}

function NewToken({ token }: { token: string }) {
  return (
    <div class="form">
      <p>{t("Copy the token now. Kilocam cannot show it again.")}</p>
      <CopyField label={t("Token")} value={token} />
    </div>
  );
}
