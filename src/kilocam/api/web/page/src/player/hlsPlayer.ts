// Footage of the past through hls.js. The playlist carries wall times, so every picture knows its
// moment; gaps take no playing time.
import Hls, { Fragment, LevelDetails } from "hls.js/light";
import { footage, playlistUrl } from "../api";
import { localTimes } from "../format";
import { growingPlaylist } from "./growingPlaylist";
import { avoidH265, isH265, withH265 } from "../h265";
import { parseAnswer } from "../serverText";
import { t } from "../i18n";

const BEFORE_MS = 12_000; // loaded before the moment, so that a step back needs no new playlist
const RENEW_MS = 10_000;
const RETRY_MS = 2000;
const RETRY_MOST_MS = 15_000;
const AFTER_MS = 1_200_000;
const LEAST_MS = 1000; // less than this after the last segment is its own last picture
const LOOK_AHEAD_MS = 6 * 86_400_000;
const INTO_PICTURE_S = 0.015; // a step of one picture from here ends inside the next one
const HAVE_PICTURE = 2; // HTMLMediaElement.HAVE_CURRENT_DATA

export type PlayerCallbacks = { trouble: (text: string) => void; caughtUp: () => void };

export class HlsPlayer {
  private renewed = 0;
  private readonly gone = new AbortController();
  private hls: Hls | null = null;
  private details: LevelDetails | null = null;
  private until = 0;
  private start = 0; // media time of what was last asked for
  private picture: number | null = null; // media time of the last picture that appeared since
  private retry = 0;
  private wait = RETRY_MS;
  wanted: number; // the moment last asked for

  constructor(
    private readonly video: HTMLVideoElement,
    private readonly camera: string,
    at: number,
    private readonly report: PlayerCallbacks,
  ) {
    this.wanted = at;
    video.addEventListener("ended", this.goOn);
    video.addEventListener("error", this.fallBack);
    video.requestVideoFrameCallback(this.appeared);
    this.load(at);
  }

  /** Show the picture of a moment, or of the first one after it that exists. */
  seek(at: number): void {
    this.wanted = at;
    this.picture = null;
    if (this.video.ended) this.report.trouble("");
    const fragments = this.details?.fragments ?? [];
    const first = fragments[0];
    const last = fragments[fragments.length - 1];
    if (first && last && started(first) <= at && at < ended(last))
      this.video.currentTime = this.start = mediaTime(fragments, at);
    else this.load(at);
  }

  /** Wall time of the picture shown, in ms. */
  get now(): number {
    const { currentTime, paused, readyState, seeking } = this.video;
    const there = readyState >= HAVE_PICTURE && !seeking && currentTime > this.start - 0.5;
    // A slow device stops on an earlier picture than the video's clock says.
    const hasStopped = paused && currentTime > this.start + 0.001;
    const time = hasStopped && this.picture !== null ? this.picture + INTO_PICTURE_S : currentTime;
    return (there && this.wallTime(time)) || this.wanted;
  }

  private wallTime(time: number): number | null {
    const fragments = this.details?.fragments ?? [];
    const shown =
      fragments.find((f) => f.start <= time && time < f.start + f.duration) ??
      fragments[fragments.length - 1]; // at the very end
    return shown ? started(shown) + (time - shown.start) * 1000 : null;
  }

  /** Notes the moment of each picture at the video as it appears, for whoever takes it. */
  private readonly appeared = (_: number, picture: VideoFrameCallbackMetadata): void => {
    this.picture = picture.mediaTime;
    this.video.dataset.now = String(Math.round(this.wallTime(picture.mediaTime) ?? this.wanted));
    if (!this.gone.signal.aborted) this.video.requestVideoFrameCallback(this.appeared);
  };

  close(): void {
    this.video.removeEventListener("ended", this.goOn);
    this.video.removeEventListener("error", this.fallBack);
    this.gone.abort();
    clearTimeout(this.retry);
    this.hls?.destroy();
    this.hls = null;
  }

  private load(at: number): void {
    clearTimeout(this.retry);
    this.hls?.destroy();
    this.details = this.picture = null;
    this.until = at + AFTER_MS;
    const url = (to: number) => withH265(playlistUrl(this.camera, at - BEFORE_MS, to));
    const isFast = this.video.playbackRate > 2; // a short playlist would be over at once
    const hls = new Hls({
      pLoader: isFast ? undefined : growingPlaylist(url, at, this.until),
      autoStartLoad: false,
      // Seconds of media: at 16 times the speed a minute lasts four seconds.
      maxBufferLength: 60,
      maxMaxBufferLength: 120,
      backBufferLength: 60,
      liveSyncDurationCount: 1,
    });
    this.hls = hls;
    hls.on(Hls.Events.LEVEL_LOADED, (_, data) => {
      const first = this.details === null;
      this.details = data.details;
      if (!first) return;
      this.start = mediaTime(data.details.fragments, at);
      hls.startLoad(this.start);
      this.report.trouble("");
    });
    hls.on(Hls.Events.FRAG_LOADED, () => {
      this.wait = RETRY_MS;
      this.report.trouble("");
    });
    hls.on(Hls.Events.ERROR, (_, data) => {
      const isCodec = data.details === Hls.ErrorDetails.BUFFER_ADD_CODEC_ERROR;
      if ((isCodec || (data.fatal && data.type === Hls.ErrorTypes.MEDIA_ERROR)) && this.fallBack()) return;
      if (!data.fatal) return;
      if (data.type === Hls.ErrorTypes.MEDIA_ERROR) return hls.recoverMediaError();
      // Links end when masks or permissions change: there may be new ones.
      if (data.frag && [403, 404].includes(data.response?.code ?? 0) && Date.now() - this.renewed > RENEW_MS) {
        this.renewed = Date.now();
        return this.load(this.now);
      }
      hls.stopLoad();
      const status = data.response?.code ?? 0;
      if (status === 0 || status === 429 || status >= 500) this.tryAgain(hls);
      else void this.explain();
    });
    hls.loadSource(url(this.until));
    hls.attachMedia(this.video);
    void this.video.play().catch(() => undefined);
  }

  /** If H.265 has failed, load the same moment as H.264. */
  private readonly fallBack = (): boolean => {
    if (!this.details?.fragments.some((each) => isH265(each.initSegment?.url))) return false;
    avoidH265();
    this.load(this.now);
    return true;
  };

  /** The server is away or busy: go on where it stopped; what is loaded plays meanwhile. */
  private tryAgain(hls: Hls): void {
    const { video } = this;
    const plays = video.readyState > HAVE_PICTURE && !video.paused;
    if (!plays) this.report.trouble(t("The server does not answer; trying again"));
    this.retry = window.setTimeout(() => {
      if (this.details) hls.startLoad();
      else this.load(this.wanted);
    }, this.wait);
    this.wait = Math.min(RETRY_MOST_MS, 1.5 * this.wait);
  }

  private async explain(): Promise<void> {
    const url = playlistUrl(this.camera, this.wanted, this.until);
    const problem = await fetch(url)
      .then((answer) => answer.text())
      .then(parseAnswer)
      .catch(() => null);
    this.report.trouble(localTimes(problem?.detail ?? t("The footage cannot be loaded")));
  }

  /** The playlist is over: on with what is recorded next, or live when that is now. */
  private readonly goOn = async (): Promise<void> => {
    const { until, details } = this;
    if (until >= Date.now()) return this.report.caughtUp();
    const last = details?.fragments[details.fragments.length - 1];
    const from = last ? ended(last) : until; // the last segment may reach beyond the range
    const upTo = Math.min(Date.now(), from + LOOK_AHEAD_MS);
    const next = await footage(this.camera, from, upTo, this.gone.signal).catch(() => null);
    if (!next || this.until !== until) return;
    const range = next.ranges.find(({ end }) => Date.parse(end) > from + LEAST_MS);
    if (!range && next.away.length) return this.report.trouble(t("The footage after this picture is away"));
    if (!range) return this.report.trouble(t("Nothing is recorded after this picture"));
    this.wanted = Math.max(from, Date.parse(range.start));
    this.load(this.wanted);
  };
}

const started = (fragment: Fragment): number => fragment.programDateTime ?? 0;
const ended = (fragment: Fragment): number => started(fragment) + fragment.duration * 1000;

function mediaTime(fragments: Fragment[], at: number): number {
  const target = fragments.find((f) => ended(f) > at) ?? fragments[fragments.length - 1];
  if (!target) return 0;
  const inside = Math.min(Math.max(0, at - started(target)) / 1000, target.duration - 0.01);
  return target.start + inside;
}
