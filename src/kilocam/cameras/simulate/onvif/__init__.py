"""A simulated ONVIF device. It is written from the standard and shares no code with the client."""

from kilocam.cameras.simulate.onvif.device import SimulatedDevice
from kilocam.cameras.simulate.onvif.media_service import DeviceProfile
from kilocam.cameras.simulate.onvif.messages import SoapFault, SoapRequest

__all__ = ["DeviceProfile", "SimulatedDevice", "SoapFault", "SoapRequest"]
