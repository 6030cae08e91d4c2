// Users and wall screens: invite them, and choose their cameras.
import { useState } from "preact/hooks";
import { Monitor, Pencil, UserPlus } from "lucide-preact";
import { api } from "../api";
import { announce, attempt, openDialog } from "../ui/Dialog";
import { Check, Choices, Field, Form, Option, Pending, Values, cameraOptions, plain } from "../ui/Form";
import { IconButton } from "../ui/IconButton";
import { formatWhen } from "../format";
import { LinkToSend } from "../ui/LinkToSend";
import { Grant, InvitationOut, RemovedUserOut, UserOut } from "../operations";
import { groupsOf, useCameraName, useShared } from "../session";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";

const ROLES: Option[] = [
  ["", t("Only chosen cameras")],
  ["viewer", t("Watches all cameras")],
  ["operator", t("Operates all cameras")],
  ["admin", t("Administrator")],
];
export const ROLE_HINTS: Record<string, string> = {
  viewer: t("Watches and searches, and changes no settings."),
  operator: t("Also changes cameras, and can delete footage by shortening how long it is kept."),
  admin: t("Can do everything, also delete footage and invite people."),
};
const GRANTED = ["viewer", "operator"] as const;

const showInvitation = ({ name, link, invited_until }: InvitationOut) =>
  openDialog(
    t("Invitation for {0}", name),
    <LinkToSend
      path={link}
      note={t("This link works once, until {0}.", formatWhen(Date.parse(invited_until!)))}
    />,
  );

const loadUsers = async () => {
  const [users, removed] = await Promise.all([api("list_users", {}), api("list_removed_users", {})]);
  return { items: users.items, removed: removed.items };
};

/** Asks a question, and names the API tokens that end with the user. Without tokens, `always` decides. */
async function confirmEnd(id: string, question: string, always: boolean): Promise<boolean> {
  const tokens = (await api("list_user_tokens", { id })).items.map((token) => token.name || token.id);
  if (!tokens.length) return !always || confirm(question);
  return confirm(`${question}\n${t("The tokens that this user has made end for good: {0}", tokens.join(", "))}`);
}

export function PeopleSettings() {
  const { session } = useShared();
  const nameOf = useCameraName();
  const { data, trouble, reload } = useLoad(loadUsers);
  const open = (title: string, kind: string, user?: UserOut) =>
    openDialog(title, <UserForm {...{ kind, user, reload }} />);
  const factsOf = (user: UserOut) => [
    user.kind === "screen" && t("Wall screen"),
    user.kind === "ingress" && "Home Assistant",
    user.role && Object.fromEntries(ROLES)[user.role],
    ...user.grants.flatMap(({ groups = [], cameras = [] }) => [...groups, ...cameras.map(nameOf)]),
    !user.role && !user.grants.length && t("No cameras yet"),
    !user.confirmed && t("Messages and tokens pause until the next sign-in"),
    user.invited_until && t("Invited"),
    !user.enabled && t("Disabled"),
  ];
  return (
    <>
      <div class="bar">
        <IconButton
          icon={UserPlus}
          label={t("Invite a person")}
          class="main"
          onClick={() => open(t("Invite a person"), "person")}
          showLabel
        />
        <IconButton
          icon={Monitor}
          label={t("Add a wall screen")}
          onClick={() => open(t("Add a wall screen"), "screen")}
          showLabel
        />
      </div>
      {(trouble || !data) && <Pending trouble={trouble} />}
      <ul class="rows">
        {data?.items.map((user) => (
          <li key={user.id}>
            <div class="row-text">
              <b>{user.name}</b>
              <small>{factsOf(user).filter(Boolean).join(" · ")}</small>
            </div>
            {user.id !== session.user && (
              <IconButton
                icon={Pencil}
                label={t("Change {0}", user.name)}
                onClick={() => open(user.name, user.kind, user)}
              />
            )}
          </li>
        ))}
      </ul>
      {!!data?.removed.length && <RemovedUsers users={data.removed} reload={reload} />}
    </>
  );
}

function RemovedUsers({ users, reload }: { users: RemovedUserOut[]; reload: () => void }) {
  const readmit = async ({ id, name }: RemovedUserOut) => {
    await api("readmit_user", { id }).then(reload);
    announce(t("{0} may come again, as a new user", name));
  };
  return (
    <>
      <h2>{t("Removed and kept out")}</h2>
      <ul class="rows">
        {users.map((user) => (
          <li key={user.id}>
            <div class="row-text">
              <b>{user.name}</b>
              <small>{`${user.kind === "ingress" ? "Home Assistant" : "OpenID"} · ${formatWhen(Date.parse(user.removed))}`}</small>
            </div>
            <button type="button" onClick={attempt(() => readmit(user))}>
              {t("Let in again")}
            </button>
          </li>
        ))}
      </ul>
    </>
  );
}

function UserForm({ kind, user, reload }: { kind: string; user?: UserOut; reload: () => void }) {
  const [role, setRole] = useState<string>(user?.role ?? "");
  const save = async ({ text, all }: Values) => {
    const grants = GRANTED.map((role) => ({
      role,
      groups: all(`${role}-groups`),
      cameras: all(`${role}-cameras`),
    })).filter(({ groups, cameras }) => groups.length || cameras.length);
    const permissions = kind === "oidc" ? {} : { role: (role || null) as UserOut["role"], grants };
    if (user) {
      const { id, role, grants, enabled } = user;
      const disables = enabled && !text("enabled");
      const demotes = "role" in permissions && permissions.role !== "admin";
      const question = disables ? t("Disable {0}?", user.name) : t("Change {0}", user.name);
      if ((disables || demotes) && !(await confirmEnd(id, question, false))) return;
      await api("change_user", { id, enabled: !!text("enabled"), ...permissions });
      announce(t("Change saved"), () => api("change_user", { id, role, grants, enabled }).then(reload));
    } else
      showInvitation(
        await api("invite_user", { name: text("name"), kind: kind as "person" | "screen", ...permissions }),
      );
    reload();
  };
  const remove = async ({ id, name }: UserOut) => {
    if (!(await confirmEnd(id, t("Remove {0}?", name), true))) return;
    await api("remove_user", { id }).then(reload);
    announce(t("{0} was removed", name));
  };
  const grants = user?.grants ?? [];
  return (
    <Form
      submit={user ? t("Save") : t("Create the invitation")}
      onSubmit={save}
      beside={
        user && (
          <>
            {!["oidc", "ingress"].includes(kind) && (
              <button
                type="button"
                onClick={attempt(() =>
                  api("renew_invitation", { id: user.id }).then(showInvitation).then(reload),
                )}
              >
                {t("New invitation")}
              </button>
            )}
            <button type="button" onClick={attempt(() => remove(user))}>
              {t("Remove")}
            </button>
          </>
        )
      }
    >
      {user ? (
        <Check name="enabled" label={t("May sign in")} initial={user.enabled} />
      ) : (
        <Field name="name" label={t("Name")} required />
      )}
      {kind === "screen" && (
        <small>{t("A wall screen shows only live pictures, and stays signed in.")}</small>
      )}
      {kind === "oidc" ? (
        <small>{t("The groups at your provider decide the role.")}</small>
      ) : (
        <>
          <Field
            name="role"
            label={t("Role")}
            options={ROLES.slice(0, kind === "screen" ? 2 : 4)}
            initial={role}
            onValue={setRole}
            hint={kind !== "screen" ? ROLE_HINTS[role] : undefined}
          />
          {!role && <GrantChoices role="viewer" grants={grants} />}
          {kind !== "screen" && ["", "viewer"].includes(role) && (
            <details>
              <summary>{t("May also draw zones, see behind masks and save clips of…")}</summary>
              <p class="dim">{ROLE_HINTS.operator}</p>
              <GrantChoices role="operator" grants={grants} />
            </details>
          )}
        </>
      )}
    </Form>
  );
}

function GrantChoices({ role, grants }: { role: string; grants: Grant[] }) {
  const { cameras } = useShared();
  const own = grants.filter((grant) => grant.role === role);
  return (
    <>
      <Choices
        name={`${role}-groups`}
        label={t("Groups")}
        options={plain(groupsOf(cameras))}
        initial={own.flatMap((each) => each.groups ?? [])}
      />
      <Choices
        name={`${role}-cameras`}
        label={t("Cameras")}
        options={cameraOptions(cameras)}
        initial={own.flatMap((each) => each.cameras ?? [])}
      />
    </>
  );
}
