SOURCE_CRC: int

class PlainRuns:
    """Runs of plain blocks, at most one for each socket."""

    def begin(
        self,
        fd: int,
        tables: tuple[tuple[bytearray, ...], bytes, bytes],
        index: int,
        until: int,
        loop_due: float,
        scale: float,
        tracks: list[tuple[int, int, int]],
        gather_s: float = ...,
        /,
    ) -> None:
        """Take the blocks from `index` to before `until`; a track is (channel, seq, origin)."""

    def send_due(
        self, now: float, late_s: float, /
    ) -> tuple[list[tuple[int, int]], list[tuple[int, bytes]]]:
        """Send all due blocks.

        Returns:
            (fd, index) of each run's first block that was later than `late_s`, and (fd, unsent end
            of the last block) of each run that needs its player. A run needs its player when the
            block `until` is due, or when the kernel has not taken a whole block.
        """

    def progress(self, fd: int, /) -> tuple[int, int, tuple[int, ...]]:
        """The next index, the bytes sent since the last call, and the next sequence numbers."""

    def end(self, fd: int, /) -> None:
        """Forget a run."""
