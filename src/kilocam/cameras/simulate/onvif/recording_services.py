"""The services Recording, Search and Replay of a simulated device (ONVIF profile G)."""

import secrets
from collections import deque
from collections.abc import Sequence

from kilocam.cameras.simulate.camera import SimulatorCamera
from kilocam.cameras.simulate.onvif.card import SimulatedCard
from kilocam.cameras.simulate.onvif.device import SimulatedDevice
from kilocam.cameras.simulate.onvif.messages import SoapFault, SoapRequest, write_fields, write_time
from kilocam.media.rtsp import Credentials

_SOURCE = write_fields(
    "tt", SourceId="urn:camera", Name="camera", Location="", Description="", Address="urn:camera"
)


def card_of(
    device: SimulatedDevice, camera: SimulatorCamera, credentials: Credentials | None
) -> SimulatedCard:
    """A card with the clock and the host of a device."""
    return SimulatedCard(
        camera, lambda: device.clock_offset_s, credentials=credentials, host=device.host
    )


def add_cards(device: SimulatedDevice, cards: Sequence[SimulatedCard]) -> None:
    """Offer a recording for each card; several make the device a recorder of several cameras."""
    services = _RecordingServices(cards)
    device.add_service("recording", {"GetRecordings": services.list_recordings})
    device.add_service(
        "search",
        {"FindRecordings": services.begin_search, "GetRecordingSearchResults": services.end_search},
    )
    device.add_service("replay", {"GetReplayUri": services.give_replay_address})


class _RecordingServices:
    def __init__(self, cards: Sequence[SimulatedCard]) -> None:
        self._cards = {f"recording-{number}": card for number, card in enumerate(cards)}
        self._searches = deque[str](maxlen=16)

    def list_recordings(self, _: SoapRequest) -> str:
        return "".join(_write_item(token, card) for token, card in self._cards.items())

    def begin_search(self, _: SoapRequest) -> str:
        self._searches.append(secrets.token_hex(8))
        return write_fields("tse", SearchToken=self._searches[-1])

    def end_search(self, request: SoapRequest) -> str:
        self._searches.remove(request.text("SearchToken"))  # ValueError becomes a fault
        found = "".join(_write_information(token, card) for token, card in self._cards.items())
        state = write_fields("tt", SearchState="Completed")
        return f"<tse:ResultList>{state}{found}</tse:ResultList>"

    def give_replay_address(self, request: SoapRequest) -> str:
        card = self._cards.get(request.text("RecordingToken"))
        if card is None:
            raise SoapFault("ter:NoRecording", "there is no such recording")
        return write_fields("trp", Uri=card.url)


def _track_kinds(card: SimulatedCard) -> list[str]:
    return [track.media.capitalize() for track in card.camera.content.tracks]


def _write_item(token: str, card: SimulatedCard) -> str:
    tracks = "".join(
        f"<tt:Track>{write_fields('tt', TrackToken=f'{kind.upper()}001')}<tt:Configuration>"
        f"{write_fields('tt', TrackType=kind, Description='')}</tt:Configuration></tt:Track>"
        for kind in _track_kinds(card)
    )
    return (
        f"<trc:RecordingItem>{write_fields('tt', RecordingToken=token)}<tt:Configuration>"
        f"<tt:Source>{_SOURCE}</tt:Source>"
        f"{write_fields('tt', Content='', MaximumRetentionTime='PT0S')}</tt:Configuration>"
        f"<tt:Tracks>{tracks}</tt:Tracks></trc:RecordingItem>"
    )


def _write_information(token: str, card: SimulatedCard) -> str:
    first, last = (write_time((card.origin_us + at_us) / 1e6) for at_us in card.recorded_us())
    tracks = "".join(
        "<tt:Track>"
        + write_fields(
            "tt",
            TrackToken=f"{kind.upper()}001",
            TrackType=kind,
            Description="",
            DataFrom=first,
            DataTo=last,
        )
        + "</tt:Track>"
        for kind in _track_kinds(card)
    )
    return (
        f"<tt:RecordingInformation>{write_fields('tt', RecordingToken=token)}"
        f"<tt:Source>{_SOURCE}</tt:Source>"
        f"{write_fields('tt', EarliestRecording=first, LatestRecording=last, Content='')}{tracks}"
        f"{write_fields('tt', RecordingStatus='Recording')}</tt:RecordingInformation>"
    )
