// Which stream of a camera costs what, which one is recorded and analysed, and where other programs read them.
import { api } from "../api";
import { Pending, Trouble } from "../ui/Form";
import { formatBitrate, formatBytes } from "../format";
import { CameraStreamOut, CameraStreamsOut } from "../operations";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";
import "./streams.css";

const RENEW_MS = 5000;

const FITS: Record<NonNullable<CameraStreamsOut["fit"]>, string> = {
  same: t("Both streams show the same picture."),
  squeezed: t("The sub stream is squeezed. Analysis corrects that."),
  cropped: t("The sub stream is cropped. Objects outside of it are not detected."),
  letterboxed: t("The sub stream has borders. Analysis cuts them off."),
};
const ROWS: [string, (stream: CameraStreamOut) => string | number | false][] = [
  [t("Picture"), (each) => each.width && `${each.width} × ${each.height}, ${each.codec}`],
  [t("Frames a second"), (each) => each.fps],
  [t("Bit rate"), (each) => each.bitrate_bps && formatBitrate(each.bitrate_bps)],
  [t("Disk space a day"), (each) => each.bytes_per_day && formatBytes(each.bytes_per_day)],
  [t("Is recorded"), (each) => each.recorded && t("yes")],
  [t("Is analysed"), (each) => each.analysed && t("yes")],
];

const nameOf = ({ name }: CameraStreamOut): string => (name === "main" ? t("Main stream") : t("Sub stream"));

export function RestreamAddresses({ camera }: { camera: string }) {
  const urls = useLoad(() => api("get_streams", { id: camera }), [camera]).data?.restream_urls;
  if (!urls?.length) return null;
  return (
    <details class="restream">
      <summary>{t("RTSP addresses for other programs")}</summary>
      {urls.map((url) => (
        <code key={url}>{url.replace("HOST", location.hostname)}</code>
      ))}
      <small class="dim">{t("Replace TOKEN with a token from the settings.")}</small>
    </details>
  );
}

export function StreamCosts({ camera }: { camera: string }) {
  const { data, trouble } = useLoad(() => api("get_streams", { id: camera }), [camera], RENEW_MS);
  if (!data) return <Pending trouble={trouble} />;
  const problem = data.items.find(({ name }) => name === "sub")?.reason;
  const fallsBack = data.items.some(({ name, analysed }) => name === "main" && analysed);
  return (
    <div class="streams" data-testid="streams">
      <table>
        <thead>
          <tr>
            <td />
            {data.items.map((each) => (
              <th key={each.name} scope="col">
                {nameOf(each)}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {ROWS.map(([title, valueOf]) => (
            <tr key={title}>
              <th scope="row">{title}</th>
              {data.items.map((each) => (
                <td key={each.name}>{valueOf(each) || "–"}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      {problem && fallsBack ? (
        <Trouble text={t("The sub stream fails, so the main stream is analysed: {0}", problem)} />
      ) : (
        data.fit && <small class="dim">{FITS[data.fit]}</small>
      )}
    </div>
  );
}
