// An audio worklet: turns the microphone's sound into messages of 16-bit samples at 16 kHz.
const RATE = 16_000;
const MESSAGE_SAMPLES = 640; // 40 ms

class Microphone extends AudioWorkletProcessor {
  message = new DataView(new ArrayBuffer(2 * MESSAGE_SAMPLES));
  filled = 0;
  previous = 0;
  position = 0; // of the next sample to send, in samples of the microphone after `previous`

  process([[samples = []] = []]) {
    for (const sample of samples) {
      for (; this.position < 1; this.position += sampleRate / RATE)
        this.add(this.previous + (sample - this.previous) * this.position);
      this.position -= 1;
      this.previous = sample;
    }
    return true;
  }

  add(sample) {
    this.message.setInt16(2 * this.filled, 32_767 * Math.max(-1, Math.min(1, sample)), true);
    this.filled = (this.filled + 1) % MESSAGE_SAMPLES;
    if (this.filled === 0) this.port.postMessage(this.message.buffer.slice());
  }
}

registerProcessor("microphone", Microphone);
