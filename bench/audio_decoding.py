"""Measures the cost of decoding stored audio to 16 kHz mono, before speech recognition.

    python -m bench.audio_decoding

The result is CPU time in milliseconds per second of footage, for a camera with 2 Mbit/s and
different audio codecs. The second value is for footage almost without video. The difference is the
cost of skipping the video packets.
"""

import time

from testlib.audio_samples import Codec, encode_sound, tone
from testlib.encoded_audio import T0, Scene, sounding

from kilocam.analysis.enrichments.audio.audio_reader import AudioReader
from kilocam.analysis.pictures import StoredPieces

SECONDS, ROUNDS = 30, 5
CODECS: tuple[tuple[Codec, int], ...] = (
    ("mpeg4-generic", 16_000),
    ("pcmu", 8_000),
    ("opus", 48_000),
)


def cost_ms(footage: StoredPieces) -> float:
    """Cost per second of footage; the best of several rounds, because other load disturbs them."""
    rounds = []
    for _ in range(ROUNDS):
        begin = time.process_time()
        for _ in AudioReader()(footage, T0, T0 + SECONDS * 1_000_000):
            pass
        rounds.append(time.process_time() - begin)
    return min(rounds) * 1000 / SECONDS


def main() -> None:
    for codec, rate in CODECS:
        sound = encode_sound(tone(SECONDS, 500, rate), codec, rate)
        usual = Scene(sound=sound, seconds=SECONDS, picture_packets=9, picture_bytes=1390)
        footage = sounding(usual)
        mbit_s = sum(len(piece.payload) for _, piece in footage) * 8e-6 / SECONDS
        without = cost_ms(sounding(Scene(sound=sound, seconds=SECONDS, picture_bytes=1)))
        whole = cost_ms(footage)
        print(f"{codec:14} {mbit_s:.1f} Mbit/s  {whole:.2f} ms  without pictures {without:.2f} ms")


if __name__ == "__main__":
    main()
