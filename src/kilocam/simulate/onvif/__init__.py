"""A simulated ONVIF device. It is written from the standard and shares no code with the client."""

from kilocam.simulate.onvif.device import SimulatedDevice
from kilocam.simulate.onvif.media_service import DeviceProfile
from kilocam.simulate.onvif.messages import SoapFault, SoapRequest

__all__ = ["DeviceProfile", "SimulatedDevice", "SoapFault", "SoapRequest"]
