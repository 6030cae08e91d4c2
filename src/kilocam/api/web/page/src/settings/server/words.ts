// Titles of the server's forms, and words for their fields. A setting without words here still has
// its field: under "More settings", with its key and the server's description.
import * as icons from "lucide-preact";
import { SettingField } from "../../operations";
import { t } from "../../i18n";

export type FormName = SettingField["form"];
/** `summary` is the key whose value the list of forms shows. */
type FormWords = { title: string; Icon: icons.LucideIcon; about: string; summary: string; gap?: string };

export const FORMS: Record<FormName, FormWords> = {
  llm: {
    title: t("Language model"),
    Icon: icons.MessagesSquare,
    about: t("It answers any question and describes incidents. Pictures go to its server."),
    summary: "llm.model",
  },
  mail: { title: t("Mail"), Icon: icons.Mail, about: t("A digest of the day before, each morning. “Test” sends a message."), summary: "mail.host" },
  restream: {
    title: t("Restream"),
    Icon: icons.Radio,
    about: t("Gives the cameras by RTSP to other programs, such as Home Assistant. Each camera's form shows its address."),
    summary: "rtsp.listen",
  },
  folders: {
    title: t("Footage folders"),
    Icon: icons.FolderOpen,
    about: t("Several folders share the cameras. If a disk fails, the next one takes over."),
    summary: "storage.path",
    gap: t("Adding a folder leaves no gap. Removing one, or switching encryption, stops the recording for some seconds."),
  },
  store: {
    title: t("NAS or object store"),
    Icon: icons.Cloud,
    about: t("Keeps a copy of all footage, and the old footage that the disks have no room for."),
    summary: "storage.cold",
    gap: t("Switching the object store on or off stops the recording for some seconds."),
  },
  backup: {
    title: t("Backups"),
    Icon: icons.DatabaseBackup,
    about: t("Each night, Kilocam saves cameras, events, users and keys. An old backup is deleted only after the new one is verified."),
    summary: "backup.path",
  },
  detector: { title: t("Detector"), Icon: icons.ScanEye, about: t("The model that finds objects, and the device on which it runs."), summary: "analysis.detector" },
  speech: { title: t("Speech recognition"), Icon: icons.Speech, about: t("Kilocam writes down what is said near cameras with a microphone."), summary: "site.language" },
  address: { title: t("Public address"), Icon: icons.Globe, about: t("Links in messages and mails lead to it."), summary: "http.public_url" },
  oidc: { title: "OpenID", Icon: icons.Fingerprint, about: t("Users sign in at your provider. Accounts with a password keep working."), summary: "oidc.issuer" },
};

const EMPTY_IS_OFF = t("Empty: off.");

/** The fields that most people need, in the order of their form. */
export const USUAL: Record<string, [label: string, example?: string, hint?: string]> = {
  "llm.base_url": [t("Address of the server"), "http://localhost:11434/v1", t("Ollama, llama.cpp, vLLM, OpenAI or another with its API, up to /v1.")],
  "llm.api_key": [t("API key"), "", t("Only if the server asks for one.")],
  "llm.model": [t("Model")],
  "mail.host": [t("Mail server"), "smtp.example.org", EMPTY_IS_OFF],
  "mail.security": [t("Encryption")],
  "mail.port": [t("Port"), t("Default")],
  "mail.user": [t("User")],
  "mail.secret": [t("Password")],
  "mail.sender": [t("Sender"), "kilocam@example.org"],
  "mail.to": [t("Recipients"), "me@example.org", t("One in each line.")],
  "mail.at": [t("Time of day"), "07:00"],
  "rtsp.listen": [t("Port"), "8554", t("Empty: off. For this machine alone, write 127.0.0.1:8554.")],
  "storage.path": [t("Folders"), "/mnt/footage", t("One in each line. Footage in a folder that you remove stays there, but does not play.")],
  "storage.cold": [t("Folder or address"), "file:///mnt/nas/kilocam", t("An empty folder on a mounted share, or s3://bucket/kilocam?endpoint=https://host. Empty: off. Footage in an earlier store stays there, but does not play.")],
  "storage.cold_access_key": [t("Access key"), "", t("Only for S3.")],
  "storage.cold_secret_key": [t("Secret key"), "", t("Only for S3.")],
  "backup.path": [t("Folder"), "/mnt/nas/backups", t("Best on another disk. Keep it as safe as a password. Empty: off.")],
  "backup.at": [t("Time of day"), "03:00"],
  "backup.keep": [t("Backups to keep"), "7"],
  "backup.footage": [t("Include all footage")],
  "analysis.detector": [t("Model"), "", t("Add further ones under Models.")],
  "analysis.accelerator": [t("Device"), "", t("All but cpu need a further package.")],
  "site.language": [t("Language"), "", t("Also that of messages and mails.")],
  "analysis.speech_model": [t("Model"), "", t("Add further ones under Models.")],
  "http.public_url": [t("Address"), "https://cams.example.org"],
  "oidc.issuer": [t("Address of the provider"), "https://login.example.org/realms/staff", EMPTY_IS_OFF],
  "oidc.client_id": [t("Client id")],
  "oidc.client_secret": [t("Client secret")],
  "oidc.roles": [t("Roles"), "it = admin", t("In each line a group of the provider, “=”, and admin, operator or viewer.")],
};

/** What a check of `kilocam doctor` has found out, if it has passed and if not. */
export const VERDICTS: Record<string, [string, string]> = {
  "model and pictures": [t("It sees pictures."), t("It does not see pictures.")],
  "model and descriptions": [t("It describes incidents."), t("It does not describe incidents.")],
  "model and context": [t("It takes long questions."), t("Its context is too short.")],
  "model and tools": [t("It calls tools."), t("It does not call tools.")],
};
