// Passkeys (WebAuthn). Browsers offer them only with https or on localhost, never for IP addresses.
import { api } from "../api";
import { UserOut } from "../operations";
import { t } from "../i18n";

export const hasPasskeys =
  !!window.PublicKeyCredential?.prototype.toJSON && !/^[\d.]+$|:/.test(location.hostname);
const ALGORITHMS = [-7, -8, -257]; // ES256, EdDSA, RS256
const bytes = (text: string) => new TextEncoder().encode(text);

const answerOf = (asked: Promise<Credential | null>): Promise<Record<string, unknown>> =>
  asked.then(
    (credential) => ({ ...(credential as PublicKeyCredential).toJSON() }),
    () => Promise.reject(new Error(t("The passkey was not confirmed. Try again, or use your password."))),
  );

export async function addPasskey(user: UserOut, name: string, password: string): Promise<void> {
  const [{ challenge }, { user_handle }] = await Promise.all([
    api("get_sign_in_options", {}),
    api("prepare_passkey", {}),
  ]);
  const publicKey: PublicKeyCredentialCreationOptions = {
    challenge: bytes(challenge),
    rp: { name: "Kilocam" },
    user: { id: bytes(user_handle), name: user.name, displayName: user.name },
    pubKeyCredParams: ALGORITHMS.map((alg) => ({ type: "public-key", alg })),
    authenticatorSelection: { residentKey: "required", userVerification: "required" },
  };
  const credential = await answerOf(navigator.credentials.create({ publicKey }));
  await api("add_passkey", { name, challenge, credential, current_password: password });
}

export async function signInByPasskey(): Promise<void> {
  const { challenge } = await api("get_sign_in_options", {});
  const publicKey = { challenge: bytes(challenge), userVerification: "required" } as const;
  await api("sign_in_by_passkey", {
    challenge,
    credential: await answerOf(navigator.credentials.get({ publicKey })),
  });
}
