// New users: the first administrator, and everybody with an invitation.
import { ComponentChildren } from "preact";
import { api } from "../api";
import { Field, Form, Trouble, Values } from "../ui/Form";
import { restart } from "../session";
import { Welcome } from "./SignInForm";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";

export const NewPassword = () => (
  <Field
    name="password"
    label={t("New password")}
    type="password"
    autocomplete="new-password"
    hint={t("10 characters or more")}
    required
  />
);

async function accept(invitation: string, password: string, next = "#/", onAccepted?: () => void): Promise<void> {
  const { tenant } = await api("check_invitation", { invitation });
  await api("accept_invitation", { invitation, password });
  localStorage.setItem("tenant", tenant);
  onAccepted?.();
  restart(next);
}

export function Invitation({ invitation }: { invitation: string }) {
  const { data, trouble } = useLoad(() => api("check_invitation", { invitation }));
  const isScreen = data?.kind === "screen";
  return (
    <Welcome title={data ? t("Welcome, {0}", data.name) : t("Invitation")}>
      <Trouble text={trouble} />
      {data && (
        <Form
          submit={isScreen ? t("Use this browser as a wall screen") : t("Start")}
          onSubmit={({ text }) => accept(invitation, text("password"))}
        >
          <input hidden readOnly autocomplete="username" value={data.name} />
          {!isScreen && <NewPassword />}
        </Form>
      )}
    </Welcome>
  );
}

type FirstProps = { next?: string; beside?: ComponentChildren; onCreated?: () => void };

/** The administrator of the printed link invites herself; `next` is the address to go on at. */
export function FirstAdministrator({ next, beside, onCreated }: FirstProps) {
  const create = async ({ text }: Values) => {
    const { id, link } = await api("invite_user", { name: text("name"), role: "admin" });
    await accept(link.split("/").at(-1)!, text("password"), next, onCreated).catch(async (error) => {
      await api("remove_user", { id });
      throw error;
    });
  };
  return (
    <Form submit={t("Create the administrator")} onSubmit={create} beside={beside}>
      <p>{t("Choose the name and the password with which you sign in from now on.")}</p>
      <Field name="name" label={t("Your name")} autocomplete="username" required />
      <NewPassword />
    </Form>
  );
}
