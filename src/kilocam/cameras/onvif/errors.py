"""Errors of the ONVIF client.

OnvifError
├── OnvifUnreachableError     no connection, or no answer in time
├── OnvifLoginError           the camera refuses the user or the password
├── OnvifAnswerError          the answer is not ONVIF, or is too large
└── OnvifFaultError           the camera refuses the operation
    └── OnvifUnsupportedError the camera lacks the service or the operation
"""

from kilocam.core import KilocamError


class OnvifError(KilocamError):
    """A call to an ONVIF device failed."""


class OnvifUnreachableError(OnvifError):
    """The device cannot be reached or does not answer in time."""


class OnvifLoginError(OnvifError):
    """The device refuses the login.

    Attributes:
        clock_advice: a sentence if the device's clock may be the reason; otherwise empty.
    """

    def __init__(self, message: str, clock_advice: str = "") -> None:
        super().__init__(f"{message}. {clock_advice}" if clock_advice else message)
        self.clock_advice = clock_advice


class OnvifAnswerError(OnvifError):
    """The answer of the device cannot be read."""


class OnvifFaultError(OnvifError):
    """The device answered with a SOAP fault.

    Attributes:
        codes: the fault's code and subcodes without prefixes, such as `("Sender", "NoProfile")`.
    """

    def __init__(self, message: str, codes: tuple[str, ...] = ()) -> None:
        super().__init__(message)
        self.codes = codes


class OnvifUnsupportedError(OnvifFaultError):
    """The device does not have the service or the operation."""
