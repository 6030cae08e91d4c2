// Keeps a camera turning while a control is held. The server stops it if the commands cease.
import { api, ApiError } from "../api";

export type Velocity = { pan: number; tilt: number; zoom: number };

const RENEW_MS = 700;
const MOVE_S = 2; // outlasts a slow answer

/** Sends one command at a time, so that a stop never overtakes its move. */
export class Steering {
  private wanted: Velocity | null = null;
  private isSent = true;
  private isSending = false;
  private timer = 0;

  constructor(
    private readonly id: string,
    private readonly onTrouble: (text: string) => void,
  ) {}

  move(velocity: Velocity): void {
    this.onTrouble("");
    this.want(velocity);
  }

  stop(): void {
    if (this.wanted) this.want(null);
  }

  private want(velocity: Velocity | null): void {
    clearTimeout(this.timer);
    this.wanted = velocity;
    this.isSent = false;
    if (velocity) this.timer = window.setTimeout(() => this.want(velocity), RENEW_MS);
    if (!this.isSending) void this.send();
  }

  private async send(): Promise<void> {
    const { id } = this;
    this.isSending = true;
    while (!this.isSent) {
      this.isSent = true;
      try {
        if (this.wanted) await api("move_camera", { id, ...this.wanted, seconds: MOVE_S });
        else await api("stop_camera", { id });
      } catch (error) {
        this.onTrouble((error as Error).message);
        this.stop();
        // Somebody else turns the camera, and a stop would end their move.
        if (error instanceof ApiError && error.status === 409) this.isSent = true;
      }
    }
    this.isSending = false;
  }
}
