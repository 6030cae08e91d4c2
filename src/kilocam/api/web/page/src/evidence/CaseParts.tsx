// The parts of a case that both its sender and its receiver see.
import { Download, ShieldCheck } from "lucide-preact";
import { IconButton } from "../ui/IconButton";
import { KeptClipOut } from "../operations";
import { CLOCK_PARTS, DATE_PARTS, formatBytes, shownZone } from "../format";
import { locale, t } from "../i18n";
import "./cases.css";

/** Evidence is read later and elsewhere, so its times always have year and zone. */
export function formatInFull(from: string, to?: string): string {
  const format = new Intl.DateTimeFormat(locale, {
    ...DATE_PARTS,
    ...CLOCK_PARTS,
    year: "numeric",
    second: to ? "2-digit" : undefined,
    timeZone: shownZone(),
    timeZoneName: "short",
  });
  return to ? format.formatRange(Date.parse(from), Date.parse(to)) : format.format(Date.parse(from));
}

type Clips = { clips: KeptClipOut[]; urlOf: (clip: string) => string; pictureOf?: (clip: string) => string };
const MAX_PREPARED = 9;

export function ClipList({ clips, urlOf, pictureOf }: Clips) {
  return (
    <div class="case-clips">
      {clips.map((clip, n) => (
        <article key={clip.id} class="card">
          <video
            src={urlOf(clip.id)}
            poster={n < MAX_PREPARED ? pictureOf?.(clip.id) : undefined}
            aria-label={clip.camera_name}
            preload={n < 4 ? "metadata" : "none"}
            controls
            playsInline
          />
          <div class="case-line">
            <span class="spread">
              <b>{clip.camera_name}</b>
              <small>{formatInFull(clip.start, clip.end)}</small>
              {clip.recorded < 0.99 && <small>{t("{0} % recorded", Math.floor(100 * clip.recorded))}</small>}
              {clip.left_out && <span class="trouble">{clip.left_out}</span>}
            </span>
            <IconButton
              icon={Download}
              label={t("Download MP4 ({0})", formatBytes(clip.size))}
              href={urlOf(clip.id)}
              download
            />
          </div>
        </article>
      ))}
    </div>
  );
}

/** What a receiver compares with the ZIP file; the first fingerprint is the present one. */
export function Signature({ fingerprints, clips = [] }: { fingerprints: string[]; clips?: KeptClipOut[] }) {
  return (
    <details class="case-signature">
      <summary>
        <ShieldCheck aria-hidden="true" /> {t("Signature and hashes")}
      </summary>
      <p>{t("The ZIP file has a printable report, which says how to check its signature.")}</p>
      <dl>
        {fingerprints.map((each, n) => [
          <dt>{n ? t("Fingerprint of an earlier key") : t("Fingerprint of this installation")}</dt>,
          <dd data-testid="fingerprint">{each}</dd>,
        ])}
        {clips.map(({ camera_name, start, sha256 }) => [
          <dt>
            SHA-256 · {camera_name} · {formatInFull(start)}
          </dt>,
          <dd>{sha256}</dd>,
        ])}
      </dl>
    </details>
  );
}
