// Choices for this browser, and the user's own password, codes and passkeys.
import { api } from "../api";
import { announce, attempt, openDialog } from "../ui/Dialog";
import { Field, Form, Option, Trouble } from "../ui/Form";
import { LANGUAGES, t } from "../i18n";
import { NewPassword } from "./Invitation";
import { QrCode } from "../ui/LinkToSend";
import { addPasskey, hasPasskeys } from "./passkeys";
import { restart, useShared } from "../session";
import { useLoad } from "../ui/useLoad";

const AUTOMATIC: Option = ["", t("As the browser")];
const PREFERENCES: [string, string, Option[]][] = [
  ["language", t("Language"), [AUTOMATIC, ...Object.entries(LANGUAGES)]],
  ["theme", t("Colours"), [AUTOMATIC, ["light", t("Light")], ["dark", t("Dark")]]],
  [
    "clock",
    t("Show times by"),
    [
      ["", t("The clock at the cameras")],
      ["browser", t("My own clock")],
    ],
  ],
];

export function AccountSettings() {
  return (
    <div class="narrow form">
      <Form
        submit={t("Apply")}
        onSubmit={async ({ text }) => {
          for (const [name] of PREFERENCES) localStorage.setItem(name, text(name));
          restart();
        }}
      >
        {PREFERENCES.map(([name, label, options]) => (
          <Field key={name} {...{ name, label, options }} initial={localStorage.getItem(name) ?? ""} />
        ))}
      </Form>
      {useShared().session.user && <Secrets />}
    </div>
  );
}

const CurrentPassword = () => (
  <Field
    name="current_password"
    label={t("Your present password")}
    type="password"
    autocomplete="current-password"
    required
  />
);

const changePassword = () =>
  openDialog(
    t("Change the password"),
    <Form
      submit={t("Change it and sign out everywhere")}
      onSubmit={({ text }) =>
        api("change_password", {
          current_password: text("current_password"),
          password: text("password"),
        }).then(() => restart("#/"))
      }
    >
      <CurrentPassword />
      <NewPassword />
    </Form>,
  );

function Secrets() {
  const { data: user, trouble, reload } = useLoad(() => api("get_account", {}));
  if (user?.kind !== "person") return <Trouble text={trouble} />;
  const saved = () => {
    reload();
    announce(t("Change saved"));
  };
  const switchCodes = async () => {
    const { key, uri } = user.uses_codes ? { key: "", uri: "" } : await api("propose_code_key", {});
    openDialog(
      t("One-time codes"),
      <Form
        submit={t("Save")}
        onSubmit={({ text }) =>
          api("set_code_key", { key, code: text("code"), current_password: text("current_password") }).then(
            saved,
          )
        }
      >
        {key && (
          <>
            <p>{t("Scan this with an authenticator app, or type the key there.")}</p>
            <QrCode text={uri} />
            <code>{key}</code>
            <Field
              name="code"
              label={t("Code from your app")}
              autocomplete="one-time-code"
              inputMode="numeric"
              required
            />
          </>
        )}
        <CurrentPassword />
      </Form>,
    );
  };
  const newPasskey = () =>
    openDialog(
      t("Add a passkey"),
      <Form
        submit={t("Save")}
        onSubmit={({ text }) => addPasskey(user, text("name"), text("current_password")).then(saved)}
      >
        <Field name="name" label={t("Name of the device")} required />
        <CurrentPassword />
      </Form>,
    );
  return (
    <>
      <h2>{t("Signed in as {0}", user.name)}</h2>
      <div class="bar">
        <button onClick={changePassword}>{t("Change the password")}</button>
        <button onClick={attempt(switchCodes)}>
          {user.uses_codes ? t("Turn one-time codes off") : t("Turn one-time codes on")}
        </button>
        <button disabled={!hasPasskeys} onClick={newPasskey}>
          {t("Add a passkey")}
        </button>
      </div>
      {!hasPasskeys && <small>{t("Passkeys need an address with https and a host name.")}</small>}
      <ul class="rows">
        {user.passkeys.map(({ id, name }) => (
          <li key={id}>
            <b class="spread">{name}</b>
            <button onClick={attempt(() => api("remove_passkey", { id }).then(saved))}>{t("Remove")}</button>
          </li>
        ))}
      </ul>
    </>
  );
}
