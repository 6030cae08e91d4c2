"""Opens a camera of any kind: one that streams, or one whose pictures are fetched."""

from collections.abc import Callable

from kilocam.cameras.ingest.connect import HANDSHAKE_S, CameraConnection, Dialler
from kilocam.cameras.ingest.errors import ConnectFailed
from kilocam.cameras.ingest.gstreamer_source import PipelineRunner, connect_camera
from kilocam.cameras.ingest.media_clock import ArrivalClock
from kilocam.cameras.ingest.piece_sink import PieceSink
from kilocam.cameras.ingest.rtsp_session import RtspSession
from kilocam.cameras.ingest.snapshot_address import SnapshotAddress, parse_snapshot_address
from kilocam.cameras.ingest.snapshot_session import SnapshotConnection, SnapshotSession
from kilocam.cameras.ingest.transport.certificate_pins import CertificatePins
from kilocam.cameras.ingest.transport.choice import TransportChoice
from kilocam.core import CameraSession
from kilocam.core.types.camera_options import Transport

type AnyConnection = CameraConnection | SnapshotConnection
type AnySession = RtspSession | SnapshotSession


async def open_camera(
    address: str,
    dialler: Dialler,
    runner: PipelineRunner | None,
    *,
    within_s: float = HANDSHAKE_S,
    transport: Transport | TransportChoice = "tcp",
    pins: CertificatePins | None = None,
) -> AnyConnection:
    """Fetch the first picture of a snapshot address; other addresses go to `connect_camera`.

    Raises:
        ConnectFailed: the camera gives no footage; the text has cause and remedy.
    """
    snapshots = parse_snapshot_address(address)
    if snapshots and (fetched := await _fetch_first(snapshots, dialler, pins, within_s)):
        return fetched
    return await connect_camera(
        address, dialler, runner, within_s=within_s, transport=transport, pins=pins
    )


async def _fetch_first(
    address: SnapshotAddress, dialler: Dialler, pins: CertificatePins | None, within_s: float
) -> SnapshotConnection | None:
    """Fetch the first picture. None if the address was only guessed to give snapshots, wrongly."""
    from kilocam.cameras.ingest.snapshot_client import (  # imports h11
        NoSnapshotAddress,
        SnapshotClient,
    )

    client = SnapshotClient(address, dialler, pins, within_s)
    try:
        picture = await client.fetch()
    except BaseException as error:
        client.close()
        if isinstance(error, NoSnapshotAddress) and not address.is_certain:
            return None
        raise
    return SnapshotConnection(
        connection=client,
        source=address.shown,
        rest=picture,
        transport="",
        fingerprint=client.fingerprint,
    )


def quirks_of(connected: AnyConnection) -> tuple[str, ...]:
    """The quirks that the camera has shown in its RTSP handshake."""
    if isinstance(connected, SnapshotConnection):
        return ()
    return tuple(sorted(connected.handshake.quirks))


def start_session(
    *,
    session: CameraSession,
    connected: AnyConnection,
    sink: PieceSink,
    arrival_clock: ArrivalClock,
    now_us: int,
    last_freeze: Callable[[], tuple[int, int]],
    on_end: Callable[[AnySession, ConnectFailed], None],
    session_count: Callable[[], int] = lambda: 1,
) -> AnySession:
    """Create the session object that reads an open connection; see `RtspSession` for arguments."""
    if isinstance(connected, SnapshotConnection):
        return SnapshotSession(
            session=session,
            connected=connected,
            sink=sink,
            arrival_clock=arrival_clock,
            now_us=now_us,
            on_end=on_end,
        )
    return RtspSession(
        session=session,
        connected=connected,
        sink=sink,
        arrival_clock=arrival_clock,
        now_us=now_us,
        last_freeze=last_freeze,
        on_end=on_end,
        session_count=session_count,
    )
