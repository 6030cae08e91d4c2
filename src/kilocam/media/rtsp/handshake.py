"""The RTSP handshake: from a URL to a playing session (RFC 2326 appendix D).

The requests are OPTIONS, DESCRIBE, SETUP for each wanted medium, and PLAY. A challenged request is
sent once more. The caller follows redirects. `quirks` lists the camera's deviations from the
protocol. After PLAY this class keeps the session alive and answers the camera's requests.
"""

from dataclasses import replace

from kilocam.media.rtsp.auth import Authenticator
from kilocam.media.rtsp.client import MatchedResponse, RtspClient
from kilocam.media.rtsp.describe_response import MediaOffer, read_offer
from kilocam.media.rtsp.errors import LocalProtocolError, RtspError, quote_peer_text
from kilocam.media.rtsp.handshake_result import Failed, FailureReason, Playing, Redirected
from kilocam.media.rtsp.keepalive import KeepAlive
from kilocam.media.rtsp.late_teardown import LateTeardown
from kilocam.media.rtsp.media_setups import MediaSetups, TransportRequest
from kilocam.media.rtsp.messages import (
    DEFAULT_LIMITS,
    NEED_DATA,
    NO_HEADERS,
    REASONS,
    Headers,
    MessageLimits,
    RawFrame,
    Request,
    Response,
    type_of_need_data,
)
from kilocam.media.rtsp.quirks import Quirk
from kilocam.media.rtsp.sdp import SdpMedia
from kilocam.media.rtsp.sdp_keys import MediumProtection, remove_keys
from kilocam.media.rtsp.session_request import LIVE_MEDIA, SessionRequest
from kilocam.media.rtsp.states import CLIENT_TRANSITIONS, ClientInput, ClientState
from kilocam.media.rtsp.transport import parse_session
from kilocam.media.rtsp.url import (
    CameraUrl,
    Credentials,
    join_control,
    parse_url,
    resolve_location,
    same_peer,
)

MAX_REDIRECTS = 5
_RTP_FRAME = 16
"""Size of a framed RTP packet up to the end of its SSRC."""
_MAX_DEAD_SOURCES = 8
_GSTREAMER_HINT = ", or begin its address with gst+rtsp://, which takes multicast and more"
_FINAL_SETUP_REFUSALS = frozenset({403, 404, 453, 503})
"""Status codes of a refused SETUP after which no other transport is tried. All other codes may mean
"unsupported transport", because many cameras do not use 461 for that."""
_KEY_REFUSED = 463


class Handshake:
    """Starts the stream of one camera.

    Args:
        url: the camera's URL, with or without credentials.
        credentials: replace those in the URL.
        cnonce: a random word, new for each connection (RFC 7616 section 3.3).
        user_agent: sent with each request.
        media: the kinds of media to set up.
        request: further headers, and another choice of media.
        transport: UDP, tunnel and SRTP; by default plain RTP over the RTSP connection.
        limits: limits for buffered data.

    Raises:
        LocalProtocolError: `url` is not a camera URL.
    """

    def __init__(
        self,
        url: str,
        credentials: Credentials | None = None,
        *,
        cnonce: str,
        user_agent: str = "Kilocam",
        media: frozenset[str] = frozenset({"video", "audio"}),
        request: SessionRequest = LIVE_MEDIA,
        transport: TransportRequest | None = None,
        limits: MessageLimits = DEFAULT_LIMITS,
    ) -> None:
        self._url = self._first_url = parse_url(url)
        self._credentials = credentials or self._url.credentials
        self._cnonce = cnonce
        self._user_agent = user_agent
        self._media_kinds = media
        self._session_request = request
        self._transport = transport or TransportRequest()
        self._is_udp = self._transport.open_ports is not None
        self._limits = limits
        self._state = ClientState.IDLE
        self._quirks: set[Quirk] = set()
        self._redirects = 0
        self._result: Playing | Redirected | Failed | None = None
        self._reset()

    def _reset(self) -> None:
        """Reset the state of the connection."""
        self._client = RtspClient(
            user_agent=self._user_agent,
            authenticator=self.make_authenticator(),
            limits=self._limits,
        )
        self._out = bytearray()
        self._challenged = False
        self._public: frozenset[str] = frozenset()
        self._sdp = b""
        self._offer = MediaOffer(base=self._url.wire, aggregate=self._url.wire)
        self._media_to_set_up: list[SdpMedia] = []
        self._protections: dict[str, MediumProtection] = {}
        self._setups = MediaSetups(self._transport)
        self._is_teardown_sent = False
        self._dead_sources: set[int] = set()
        self._given_up = False
        """Whether the handshake ended before the camera had answered."""
        self._refusal: Response | None = None
        self._timeout_s = 60
        self._early = bytearray()
        self._rest: bytes | None = None
        self._keep_alive: KeepAlive | None = None

    def make_authenticator(self) -> Authenticator | None:
        """Create the authenticator.

        After a redirect to another host, it refuses Basic (quirk 5).
        """
        if self._credentials is None:
            return None
        trusted = same_peer(self._first_url, self._url)
        return Authenticator(self._credentials, cnonce=self._cnonce, basic=trusted)

    @property
    def address(self) -> tuple[str, int]:
        """Host and port to connect to."""
        return self._url.host, self._url.port

    @property
    def target(self) -> CameraUrl:
        """The current URL, with its secrets."""
        return self._url

    @property
    def server_ports(self) -> dict[int, int]:
        """The camera's UDP port for each channel, as far as it has named them."""
        return self._setups.server_ports

    @property
    def tls(self) -> bool:
        """Whether the connection must be encrypted."""
        return self._url.tls

    @property
    def url(self) -> str:
        """The URL without secrets, for display."""
        return str(self._url)

    @property
    def quirks(self) -> frozenset[Quirk]:
        """Quirks found so far."""
        return frozenset(self._quirks | self._client.quirks | self._setups.quirks)

    @property
    def dead_sources(self) -> frozenset[int]:
        """SSRCs of packets that arrived before PLAY was sent: they are from an earlier session."""
        return frozenset(self._dead_sources)

    @property
    def answered(self) -> bool:
        """Whether the host of the first URL has answered, and so speaks RTSP."""
        return self._redirects > 0 or self.peer_answered

    @property
    def peer_answered(self) -> bool:
        """Whether the current host has answered; after a redirect this is the new host."""
        silent = self._state in (ClientState.IDLE, ClientState.OPTIONS) or self._given_up
        return self._challenged or not silent

    # -- handshake

    def start(self) -> bytes:
        """Return the first request. Call it on each new connection."""
        self._move(ClientInput.START)
        return self._request("OPTIONS", self._url.wire)

    def receive_data(self, data: bytes) -> None:
        """Process received bytes; `b""` means that the camera closed the connection."""
        if self._state is ClientState.IDLE or self._rest is not None:
            raise LocalProtocolError("the handshake accepts no data before start() or after rest()")
        if data:
            self._client.receive_data(data)
        elif self._state not in (ClientState.PLAYING, ClientState.ENDED):
            requested = self._state.upper()
            self._fail(
                FailureReason.PROTOCOL, f"closed the connection instead of answering {requested}"
            )

    def data_to_send(self) -> bytes:
        """Return the bytes that are ready to send."""
        data = bytes(self._out)
        self._out.clear()
        return data

    def next_event(self) -> Playing | Redirected | Failed | type_of_need_data:
        """The handshake's result, returned once; NEED_DATA before and after."""
        while self._result is None and self._state not in (
            ClientState.IDLE,
            ClientState.PLAYING,
            ClientState.ENDED,
        ):
            try:
                event = self._client.next_event()
                if event is NEED_DATA:
                    return NEED_DATA
                self._handle(event)
            except RtspError as error:
                self._fail(FailureReason.PROTOCOL, f"broke the protocol: {error}")
        result, self._result = self._result, None
        return NEED_DATA if result is None else result

    def rest(self) -> bytes:
        """Received bytes after the response to PLAY: the first interleaved packets."""
        if self._state is not ClientState.PLAYING or self._rest is not None:
            raise LocalProtocolError("rest() is to be called once, after Playing")
        self._rest = bytes(self._early) + self._client.take_rest()
        self._early.clear()
        return self._rest

    def _handle(self, event: MatchedResponse | Request | RawFrame) -> None:
        match event:
            case RawFrame():
                self._handle_frame(event)
            case Request():
                self._out += self._client.answer(event)
            case MatchedResponse():
                self._handle_answer(event.request, event.response)

    def _handle_frame(self, early: RawFrame) -> None:
        """Store the session's packets that arrive before the response to PLAY (quirk 14).

        Packets that arrive before the PLAY request belong to an earlier, broken session (quirk 10).
        """
        if self._state is not ClientState.PLAY:
            if len(early.data) >= _RTP_FRAME and len(self._dead_sources) < _MAX_DEAD_SOURCES:
                self._dead_sources.add(
                    int.from_bytes(early.data[_RTP_FRAME - 4 : _RTP_FRAME], "big")
                )
            return
        self._quirks.add(Quirk.DATA_BEFORE_PLAY)
        ours = not self._is_udp and early.channel in self._setups.channels
        if ours and len(self._early) + len(early.data) <= self._limits.max_unread:
            self._early += early.data

    def _handle_answer(self, request: Request, response: Response) -> None:
        if response.status == 401:
            self._handle_challenge(request, response)
        elif 300 <= response.status < 400:
            self._handle_redirect(request, response)
        elif self._state is ClientState.OPTIONS:
            self._handle_options(response)
        elif self._state is ClientState.SETUP:
            self._handle_setup(response)
        elif response.status >= 300:
            self._refuse(request, response)
        elif self._state is ClientState.DESCRIBE:
            self._handle_description(response)
        else:
            self._handle_play(response)

    def _handle_challenge(self, request: Request, response: Response) -> None:
        authenticator = self._client.authenticator
        challenges = response.headers.get_all("WWW-Authenticate")
        if len(challenges) > 1:
            self._quirks.add(Quirk.SEVERAL_CHALLENGES)
        if authenticator is None:
            self._fail(
                FailureReason.UNAUTHORIZED, "wants a user and a password; put them into its URL"
            )
        elif not authenticator.challenged(challenges) or self._challenged:
            self._fail(
                FailureReason.UNAUTHORIZED,
                "refused the user or the password (401); check both in its URL",
            )
        else:
            self._challenged = True
            self._move(ClientInput.CHALLENGED)
            self._out += self._client.send(request)

    def _handle_redirect(self, request: Request, response: Response) -> None:
        location = response.headers.get("Location")
        if not location:
            self._refuse(request, response)
            return
        self._redirects += 1
        if self._redirects > MAX_REDIRECTS:
            self._fail(
                FailureReason.REDIRECT_LOOP,
                f"redirected more than {MAX_REDIRECTS} times; give the final URL",
            )
            return
        try:
            target = resolve_location(location, self._url)
        except LocalProtocolError:
            self._fail(
                FailureReason.PROTOCOL,
                f"redirected to {quote_peer_text(location)}, which is no camera URL",
            )
            return
        self._quirks |= self._client.quirks | {Quirk.REDIRECTED}
        self._url = target
        if target.credentials is not None:
            self._credentials, self._first_url = target.credentials, target
        self._reset()
        self._move(ClientInput.REDIRECTED)
        self._result = Redirected(address=self.address, tls=self.tls, url=self.url)

    def _handle_options(self, response: Response) -> None:
        """Continue after any response to OPTIONS; some cameras do not support it (quirk 4)."""
        if response.status >= 300:
            self._quirks.add(Quirk.NO_OPTIONS)
        methods = ",".join(response.headers.get_all("Public"))
        self._public = frozenset(word.strip().upper() for word in methods.split(","))
        self._advance(ClientInput.ANSWERED)
        accept = Headers.of(accept="application/sdp")
        self._out += self._request("DESCRIBE", self._url.wire, accept)

    def _handle_description(self, response: Response) -> None:
        # UDP leaves the encrypted connection, so only SRTP keeps the footage secret.
        needs_srtp = self._is_udp and self.tls
        sdp, self._protections = remove_keys(response.body, prefer_srtp=needs_srtp)
        if self._transport.secret:
            response = replace(response, body=sdp)
        offer = read_offer(
            response, self._url, self._media_kinds, self._session_request.choose_media
        )
        self._sdp, self._offer, self._media_to_set_up = sdp, offer, list(offer.media)
        self._quirks |= offer.quirks
        if not self._media_to_set_up:
            self._fail(
                FailureReason.UNSUPPORTED,
                f"offers no medium that can be recorded (it offers: "
                f"{quote_peer_text(offer.offered)}); "
                f"check the path of its URL{_GSTREAMER_HINT if self._sdp else ''}",
            )
            return
        protections = [self._protections.get(medium.control) for medium in offer.media]
        if problem := next((p.problem for p in protections if p and p.problem), ""):
            self._fail(FailureReason.UNSUPPORTED, f"demands SRTP, but {problem}; switch SRTP off")
        elif needs_srtp and not all(p and p.is_required for p in protections):
            text = 'would send over UDP without encryption; set transport = "tcp"'
            self._fail(FailureReason.UNSUPPORTED, text, is_transport=True)
        else:
            self._advance(ClientInput.ANSWERED)
            self._set_up_next()

    def _set_up_next(self) -> None:
        medium = self._media_to_set_up[0]
        url = join_control(self._offer.base, medium.control)
        headers = self._setups.headers(url, self._protections.get(medium.control))
        self._out += self._request("SETUP", url, headers)

    def _handle_setup(self, response: Response) -> None:
        medium = self._media_to_set_up.pop(0)
        if response.status == _KEY_REFUSED and not self._setups.uses_mki:
            self._setups.uses_mki = True  # Axis cameras take a key only with an MKI (quirk 19)
            self._media_to_set_up.insert(0, medium)
        elif response.status >= 300:
            self._quirks.add(Quirk.SETUP_REFUSED)
            self._refusal = self._refusal or response
        else:
            self._take_session(response)
            if not self._setups.accept(medium, self._protections.get(medium.control), response):
                self._refuse_transport("answered SETUP with another transport", None)
                return
        if self._media_to_set_up:
            self._advance(ClientInput.MORE_MEDIA)
            self._set_up_next()
        elif self._refusal is not None and not self._setups.media:
            self._refuse_transport(f"answered {_status(self._refusal)} to SETUP", self._refusal)
        else:
            self._advance(ClientInput.MEDIA_SET_UP)
            # Parrot cameras only play with a Range header (quirk 11).
            self._out += self._request(
                "PLAY", self._offer.aggregate, Headers.of(range="npt=0.000-")
            )

    def _take_session(self, response: Response) -> None:
        session, timeout_s = parse_session(response.headers.get("Session"))
        if self._client.session is None:
            self._client.session = session
            if session is not None and timeout_s is None:
                self._quirks.add(Quirk.NO_SESSION_TIMEOUT)
        elif session is not None and session != self._client.session:
            self._quirks.add(Quirk.CHANGED_SESSION)  # the first ID stays in use (quirk 7)
        self._timeout_s = timeout_s or self._timeout_s

    def _refuse_transport(self, what: str, refusal: Response | None) -> None:
        status = refusal.status if refusal else 0
        self._fail(
            FailureReason.UNSUPPORTED if status in (0, 461) else FailureReason.REFUSED,
            f"{what} when {'UDP' if self._is_udp else 'TCP'} was asked for; check which transports "
            f'it allows and set transport = "auto"{_GSTREAMER_HINT}',
            status,
            is_transport=status not in _FINAL_SETUP_REFUSALS,
        )

    def _handle_play(self, response: Response) -> None:
        self._take_session(response)
        if response.headers.get("RTP-Info") is None:
            self._quirks.add(Quirk.NO_RTP_INFO)
        self._move(ClientInput.ANSWERED)
        self._keep_alive = KeepAlive(
            self._client, self._offer.aggregate, self._public, self._timeout_s
        )
        self._result = Playing(
            sdp=self._sdp,
            media=tuple(self._setups.media),
            session_timeout_s=self._timeout_s,
            others=tuple(self._setups.others),
            srtp=tuple(self._setups.srtp),
            headers=response.headers,
        )

    # -- while playing

    def handle_message(self, message: bytes) -> bytes:
        """Process an RTSP message found between frames; return the answer, mostly empty."""
        return b"" if self._keep_alive is None else self._keep_alive.handle_message(message)

    @property
    def keep_alive_due_us(self) -> int | None:
        """When `keep_alive` will return the next request; None before its timer runs."""
        return self._keep_alive.deadline_us if self._keep_alive else None

    def keep_alive(self, now_us: int) -> bytes | None:
        """Return a keep-alive request if one is due. The first call starts the timer."""
        if self._keep_alive is None or self._state is not ClientState.PLAYING:
            return None
        return self._keep_alive.due(now_us)

    def teardown(self) -> bytes:
        """Return a TEARDOWN request (quirk 10): send it once and do not wait for the response.

        Call it after a failed handshake, too. Cameras allow few sessions, and an open one stays
        until its timeout.
        """
        self._given_up = not self.peer_answered
        self._move(ClientInput.TEARDOWN)
        if self._client.session is None or self._is_teardown_sent:
            return b""
        self._is_teardown_sent = True
        return self._request("TEARDOWN", self._offer.aggregate)

    def late_teardown(self) -> LateTeardown | None:
        """Prepare this session's TEARDOWN for a new connection; None without a session."""
        session = self._client.session
        if session is None:
            return None
        return LateTeardown(
            self._offer.aggregate,
            session,
            user_agent=self._user_agent,
            authenticator=self.make_authenticator(),
        )

    # -- helpers

    def _request(self, method: str, url: str, headers: Headers = NO_HEADERS) -> bytes:
        headers = self._session_request.headers_for(method, headers)
        if self._transport.is_tunnel and url.startswith("rtsps://"):
            url = url.replace("rtsps", "rtsp", 1)
        return self._client.send(Request(method=method, url=url, headers=headers))

    def _advance(self, step: ClientInput) -> None:
        """Continue with the next request, which may be challenged again."""
        self._challenged = False
        self._move(step)

    def _move(self, step: ClientInput) -> None:
        following = CLIENT_TRANSITIONS.get((self._state, step))
        if following is None:
            raise LocalProtocolError(
                f"the handshake is in state {self._state}, which does not allow {step!s}"
            )
        self._state = following

    def _refuse(self, request: Request, response: Response) -> None:
        answer = _status(response)
        if response.status in (404, 410):
            reason, advice = FailureReason.NOT_FOUND, "check the path of its URL"
        else:
            reason, advice = FailureReason.REFUSED, "see the camera's log"
        text = f"answered {answer} to {request.method}; {advice}"
        self._fail(reason, text, response.status, is_transport=response.status == 461)

    def _fail(
        self, reason: FailureReason, what: str, status: int = 0, *, is_transport: bool = False
    ) -> None:
        self._given_up = not self.peer_answered
        self._move(ClientInput.FAILED)
        text = f"camera {self.url} {what}"
        self._result = Failed(reason=reason, text=text, status=status, is_transport=is_transport)


def _status(response: Response) -> str:
    reason = response.reason or REASONS.get(response.status, "")
    return f"{response.status} {quote_peer_text(reason)[1:-1]}".strip()
