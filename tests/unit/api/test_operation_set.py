from kilocam.api.catalogue import Catalogue, EndpointSet, endpoint
from kilocam.core.types.api_model import ApiModel, Nothing
from kilocam.fleet import Role
from kilocam.fleet.access import BinaryAnswer, Caller


class Name(ApiModel):
    name: str


class Greetings(EndpointSet):
    @endpoint(name="greet", summary="", method="GET", path="/a", needs=Role.VIEWER)
    @endpoint(name="greet_again", summary="", method="GET", path="/b", needs=Role.ADMIN)
    async def greet(self, caller: Caller, given: Nothing) -> Name:
        return Name(name=caller.tenant)

    @endpoint(
        name="export",
        summary="",
        method="POST",
        path="/c",
        needs=Role.OPERATOR,
        gives=BinaryAnswer,
        begin=lambda self: self.greet,
    )
    async def export(self, caller: Caller, given: Name) -> object:
        return BinaryAnswer(content_type="text/plain", body=given.name.encode())


def test_methods_become_operations_in_their_order_with_their_types():
    catalogue = Catalogue()
    Greetings().register(catalogue)
    assert [(each.name, each.needs, each.takes, each.gives) for each in catalogue] == [
        ("greet", Role.VIEWER, Nothing, Name),
        ("greet_again", Role.ADMIN, Nothing, Name),
        ("export", Role.OPERATOR, Name, BinaryAnswer),
    ]


def test_each_object_gets_operations_of_its_own():
    for greetings in (Greetings(), Greetings()):
        catalogue = Catalogue()
        greetings.register(catalogue)
        assert catalogue["export"].call == greetings.export
        assert catalogue["export"].begin == greetings.greet
