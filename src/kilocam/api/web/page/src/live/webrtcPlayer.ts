// Live pictures by WebRTC (WHEP): nearer to now than by MediaSource, where its packets get through.

const START_MS = 3000; // without a picture by then, the other way is taken
const HIDDEN_MS = 10_000;
const SILENT_MS = 600; // with several servers: no packet for so long, and another one is asked
const LOOK_MS = 100;
const BLOCKED = "webrtc-blocked";

/** Plays until it is closed; `lost` is called when it has no picture, or none any more. */
export class WebrtcPlayer {
  /** Whether there is no use in trying: some browsers have it turned off, some networks let none of
   * its packets through, which this tab remembers. */
  static get blocked(): boolean {
    return !("RTCPeerConnection" in window) || sessionStorage.getItem(BLOCKED) !== null;
  }

  private connection: RTCPeerConnection | null = null;
  private session = "";
  private late = 0;
  private hidden = 0;

  constructor(
    private readonly video: HTMLVideoElement,
    private readonly url: string,
    private readonly say: (trouble: string) => void,
    private readonly lost: () => void,
  ) {
    video.addEventListener("playing", this.playing);
    document.addEventListener("visibilitychange", this.shownOrHidden);
    this.connect();
  }

  close(): void {
    this.video.removeEventListener("playing", this.playing);
    document.removeEventListener("visibilitychange", this.shownOrHidden);
    this.disconnect();
  }

  private readonly playing = (): void => {
    clearTimeout(this.late);
    this.say("");
  };

  /** A tab nobody sees takes no pictures. */
  private readonly shownOrHidden = (): void => {
    clearTimeout(this.hidden);
    if (document.hidden) this.hidden = window.setTimeout(() => this.disconnect(), HIDDEN_MS);
    else if (!this.connection) this.connect();
  };

  private disconnect(): void {
    clearTimeout(this.late);
    clearTimeout(this.hidden);
    this.connection?.close();
    this.connection = null;
    this.video.srcObject = null;
    hangUp(this.session);
    this.session = "";
  }

  private connect(): void {
    const connection = new RTCPeerConnection();
    const fail = () => {
      if (this.connection === connection) this.lost();
    };
    this.connection = connection;
    this.late = window.setTimeout(() => {
      const answered = this.session !== "";
      if (answered && connection.connectionState !== "connected") sessionStorage.setItem(BLOCKED, "");
      fail();
    }, START_MS);
    connection.onconnectionstatechange = () => {
      if (["disconnected", "failed", "closed"].includes(connection.connectionState)) fail();
    };
    connection.ontrack = ({ track }) => {
      track.onmute = fail; // the server hung up
      this.video.srcObject = new MediaStream([track]);
    };
    this.offer(connection, fail).catch(fail);
  }

  private async offer(connection: RTCPeerConnection, fail: () => void): Promise<void> {
    connection.addTransceiver("video", { direction: "recvonly" });
    await connection.setLocalDescription();
    const answer = await fetch(this.url, {
      method: "POST",
      headers: { "Content-Type": "application/sdp" },
      body: connection.localDescription!.sdp,
    });
    if (!answer.ok) throw new Error(answer.statusText);
    const session = answer.headers.get("Location") ?? "";
    if (this.connection !== connection) return hangUp(session); // closed meanwhile
    this.session = session;
    await connection.setRemoteDescription({ type: "answer", sdp: await answer.text() });
    if (answer.headers.has("Kilocam-Failover")) await this.untilSilent(connection).then(fail);
  }

  /** A server that dies says nothing, and browsers take many seconds to notice. */
  private async untilSilent(connection: RTCPeerConnection): Promise<void> {
    let [packets, heard, changes, usual] = [0, 0, 0, 0];
    while (this.connection === connection) {
      await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
      let count = 0;
      (await connection.getStats()).forEach((each) => {
        if (each.type === "inbound-rtp") count += each.packetsReceived;
      });
      const pause = performance.now() - heard;
      if (count > packets) {
        // Some cameras send one picture a second, or fewer.
        if (changes++) usual = Math.max(pause, 0.9 * usual);
        [packets, heard] = [count, performance.now()];
      } else if (changes > 3 && pause > Math.max(SILENT_MS, 1.5 * usual)) return;
    }
  }
}

function hangUp(session: string): void {
  if (session) void fetch(session, { method: "DELETE", keepalive: true }).catch(() => undefined);
}
