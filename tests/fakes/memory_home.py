"""A `Home` without a database."""

from kilocam.alerts.outputs.home_assistant.interfaces import HomeCamera, HomeState
from kilocam.core import KilocamError


class MemoryHome:
    def __init__(self, *cameras: str) -> None:
        self.cameras = {each: HomeCamera(name=each) for each in cameras}
        self.visits = {}
        self.has_footage = True

    async def load_state(self):
        return HomeState(cameras=dict(self.cameras))

    async def zone_visits(self, _items):
        return self.visits

    async def last_event(self, _camera):
        return None

    async def picture(self, camera, at_us):
        if not self.has_footage:
            raise KilocamError("no footage")
        return f"{camera} at {at_us}".encode()
