// Live pictures: fragmented MP4 over a WebSocket into a MediaSource. A JSON message begins a stream
// of some MIME type, every other one is media; {"detail": …} says why there is no picture.
import { formatMoment } from "../format";
import { avoidH265, isH265, withH265 } from "../h265";
import { parseAnswer } from "../serverText";
import { t } from "../i18n";

const KEEP_S = 15;
const FAR_S = 1.5; // further behind the newest picture than this: jump
const LATE_S = 0.4; // so much is left to play when the next picture comes: play a little faster
const NEAR_S = 0.2; // until so little is left
// WebKitGTK's decoder holds some pictures back. With too little left, it does not wait as other
// browsers do, but drops the pictures that come out late. So this much is never counted as left.
const RESERVE_S = /Apple/.test(navigator.vendor) && /Linux/.test(navigator.platform) ? 0.35 : 0;
const JUMP_MS = 5000; // a decoder that needs long for its first picture would never get there
const RETRY_MS = 2000;
const SOON_MS = 100; // after a stream broke off: behind a load balancer another server has it
const SOON_TRIES = 2;
const STEADY_MS = 1000; // a stream that lasted so long has earned quick tries
const RETRY_MOST_MS = 15_000; // whoever is refused for long asks seldom
const HIDDEN_MS = 10_000;
const LOOK_MS = 1000;
const OLD_MS = 5000; // a picture that stands for so long is said to be old
const SILENT_MS = 20_000; // a connection on which nothing comes for so long is taken for dead
const QUEUE = 400;

declare global {
  interface Window {
    ManagedMediaSource?: typeof MediaSource; // iPhones have no other
  }
}

const mediaSource = (): typeof MediaSource | undefined => window.MediaSource ?? window.ManagedMediaSource;

export class MsePlayer {
  /** Whether this browser can play what comes; iPhones can since iOS 17.1. */
  static get possible(): boolean {
    return mediaSource() !== undefined;
  }

  private socket: WebSocket | null = null;
  private source: MediaSource | null = null;
  private buffer: SourceBuffer | null = null;
  private queue: ArrayBuffer[] = [];
  private retry = 0;
  private wait = RETRY_MS;
  private soon = SOON_TRIES; // quick tries that are left
  private hidden = 0;
  private closed = false;
  private heard = 0; // when something last came, by performance.now()
  private moved = 0; // when the picture last went on
  private jumped = -JUMP_MS;
  private hasPlayed = false;
  private mime = "";
  private readonly looking: number;
  private readonly shownOrHidden = () => this.follow(!document.hidden);

  constructor(
    private readonly video: HTMLVideoElement,
    private readonly url: string,
    private readonly say: (trouble: string) => void,
  ) {
    document.addEventListener("visibilitychange", this.shownOrHidden);
    video.addEventListener("waiting", this.catchUp);
    video.addEventListener("timeupdate", this.wentOn);
    video.addEventListener("error", this.fallBack);
    video.disableRemotePlayback = true; // a ManagedMediaSource does not open without it
    this.looking = window.setInterval(() => this.look(), LOOK_MS);
    this.connect();
  }

  close(): void {
    this.closed = true;
    document.removeEventListener("visibilitychange", this.shownOrHidden);
    this.video.removeEventListener("waiting", this.catchUp);
    this.video.removeEventListener("timeupdate", this.wentOn);
    this.video.removeEventListener("error", this.fallBack);
    clearInterval(this.looking);
    clearTimeout(this.hidden);
    this.disconnect();
    this.video.removeAttribute("src");
    this.video.load();
  }

  /** A tab nobody sees takes no pictures. */
  private follow(visible: boolean): void {
    clearTimeout(this.hidden);
    this.heard = this.moved = performance.now();
    if (!visible) this.hidden = window.setTimeout(() => this.disconnect(), HIDDEN_MS);
    else if (this.socket) this.catchUp();
    else this.connect();
  }

  private readonly wentOn = (): void => {
    if (this.video.seeking || !this.video.currentTime) return;
    this.moved = performance.now();
    this.hasPlayed = true;
    if (this.socket) this.say(""); // without one the rest of the buffer plays
  };

  /** A network that dies says nothing: the picture just stands, and the socket stays open. */
  private look(): void {
    const now = performance.now();
    if (document.hidden) return;
    if (this.hasPlayed && now - this.moved > OLD_MS) this.say(this.old());
    if (!this.socket || now - this.heard <= SILENT_MS) return;
    if (!this.hasPlayed) this.say(t("The server sends no picture; trying again"));
    this.connect();
  }

  /** H.265 has failed: connect again for H.264. */
  private readonly fallBack = (): void => {
    if (!isH265(this.mime)) return;
    this.mime = "";
    avoidH265();
    this.connect();
  };

  private old(): string {
    const since = Date.now() - (performance.now() - this.moved);
    return t("No new picture since {0}", formatMoment(since));
  }

  private disconnect(): void {
    clearTimeout(this.retry);
    const { socket } = this;
    this.socket = null;
    socket?.close();
  }

  private connect(): void {
    this.disconnect(); // one socket at a time: a retry that waits would open a second
    const socket = new WebSocket(withH265(this.url));
    let told = "";
    let begun = Infinity;
    socket.binaryType = "arraybuffer";
    socket.onmessage = (message) => {
      if (this.socket !== socket) return;
      this.heard = performance.now();
      if (typeof message.data !== "string") return this.append(message.data as ArrayBuffer);
      const first = parseAnswer(message.data) as { mime?: string; detail?: string };
      if (!first.mime) return void (told = first.detail ?? "");
      begun = Math.min(begun, this.heard);
      this.begin(first.mime);
    };
    socket.onclose = () => {
      if (this.socket !== socket) return;
      this.socket = null;
      if (performance.now() - begun > STEADY_MS) this.soon = SOON_TRIES;
      if (!told && this.soon) {
        this.soon--;
        this.retry = window.setTimeout(() => this.connect(), SOON_MS * (1 + Math.random()));
        return;
      }
      const trouble = this.hasPlayed ? this.old() : t("No live picture");
      this.say(told || t("{0}; trying again", trouble));
      this.retry = window.setTimeout(() => this.connect(), this.wait);
      this.wait = Math.min(RETRY_MOST_MS, 1.5 * this.wait);
    };
    this.heard = performance.now();
    this.socket = socket;
  }

  private begin(mime: string): void {
    const Source = mediaSource();
    this.wait = RETRY_MS;
    this.queue = [];
    this.buffer = null;
    this.mime = mime;
    if (!Source?.isTypeSupported(mime)) {
      if (isH265(mime)) return this.fallBack();
      this.say(t("This browser cannot play {0}", mime));
      this.disconnect();
      return;
    }
    const source = new Source();
    this.source = source;
    this.video.src = URL.createObjectURL(source);
    source.addEventListener("sourceopen", () => {
      URL.revokeObjectURL(this.video.src);
      if (this.source !== source || this.closed) return;
      const buffer = source.addSourceBuffer(mime);
      buffer.addEventListener("updateend", () => this.pump());
      this.buffer = buffer;
      this.pump();
    });
    void this.video.play().catch(() => undefined); // muted video may; if not, a click does it
  }

  private append(data: ArrayBuffer): void {
    if (this.queue.length > QUEUE) {
      // Nobody fed the buffer for long: begin anew at the newest picture.
      this.connect();
      return;
    }
    this.queue.push(data);
    this.pump();
  }

  private pump(): void {
    const { buffer } = this;
    if (!buffer || buffer.updating || this.source?.readyState !== "open") return;
    this.catchUp();
    if (buffer.buffered.length) {
      const start = buffer.buffered.start(0);
      const end = buffer.buffered.end(buffer.buffered.length - 1);
      if (end - start > 2 * KEEP_S) return buffer.remove(start, end - KEEP_S);
    }
    const next = this.queue.shift();
    if (!next) return;
    if (!this.queue.length) this.chooseSpeed();
    try {
      buffer.appendBuffer(next);
    } catch {
      this.socket?.close(); // the buffer is beyond use: connect anew
    }
  }

  /** Faster when late, slower when early. WebKitGTK halts at each change, so there are few. */
  private chooseSpeed(): void {
    const { buffered } = this.buffer!;
    const { video } = this;
    if (!buffered.length) return;
    const left = buffered.end(buffered.length - 1) - video.currentTime - RESERVE_S;
    const late = left > (video.playbackRate > 1 ? NEAR_S : LATE_S);
    const early = RESERVE_S > 0 && left < (video.playbackRate < 1 ? NEAR_S : 0);
    video.playbackRate = late ? 1.15 : early ? 0.8 : 1;
  }

  /** Stay close to the newest picture: jump when far behind. */
  private readonly catchUp = (): void => {
    const { video, buffer } = this;
    if (!buffer?.buffered.length || video.seeking) return;
    const last = buffer.buffered.length - 1;
    const start = buffer.buffered.start(last);
    const behind = buffer.buffered.end(last) - video.currentTime - RESERVE_S;
    const now = performance.now();
    const far = behind > FAR_S && !this.queue.length && now - this.jumped > JUMP_MS;
    if (far || video.currentTime < start) {
      this.jumped = now;
      video.currentTime = Math.max(start, buffer.buffered.end(last) - 0.15 - RESERVE_S);
    }
    if (video.paused) void video.play().catch(() => undefined);
  };
}
