"""German and Spanish over HTTP: answers, searches and titles."""

import pytest
import pytest_asyncio
from tests.fakes.question_gateway import question_gateway, store_two_minutes

from kilocam.core.languages import use_language

pytestmark = pytest.mark.asyncio(loop_scope="module")


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def gateway(postgres, tmp_path_factory):
    footage = store_two_minutes(tmp_path_factory.mktemp("log"))
    async with question_gateway(postgres, tmp_path_factory.mktemp("data"), footage) as made:
        await made.fill(speech="Hilfe, der Hund ist weg")
        yield made


async def search(gateway, query):
    async with gateway.client() as client:
        answer = await client.post("/v1/search", json={"query": query})
    return [each["title"] for each in answer.raise_for_status().json()["items"]]


@pytest.mark.parametrize(
    ("question", "parts"),
    [
        ("Wie viele rote Autos waren am Tor?", ["1 rotes Auto", "fehlen Aufnahmen"]),
        ("War ein brauner Hund im Hof?", ["Ja. Ein brauner Hund war von"]),
        ("War eine weiße Katze da?", ["keine weiße Katze gesehen"]),
        ("Hat jemand Hilfe gesagt?", ['Ja. Ein gesprochener Satz mit "hilfe"']),
        ("War jemand länger als 2 Minuten da?", ["keine Person (mindestens 2 min lang)"]),
        ("Ist der Hund entlaufen?", ["Vielleicht.", "Ein einzelnes Bild"]),
        ("Kam seit Ostern jemand?", ["„ostern“"]),
        ("¿Cuántos coches hubo en el portón?", ["2 coches en gate", "Faltan grabaciones"]),
        ("¿Hubo una bici roja?", ["ninguna bicicleta roja"]),
        ("¿Cuándo vino la última persona?", ["La última persona: persona de azul"]),
        ("Avísame si vienen coches azules entre semana", ["azul", "de lunes a viernes"]),
    ],
)
async def test_the_answer_has_the_language_of_the_question(gateway, question, parts):
    answer = (await gateway.ask(question))["answer"]
    assert all(part in answer for part in parts), answer


@pytest.mark.parametrize(
    ("question", "cause"),
    [
        ("Wie viele rote Autos waren am Tor?", "(keine Antwort)"),
        ("¿Cuántos coches hubo en el portón?", "(sin respuesta)"),
    ],
)
async def test_the_coverage_has_the_language_of_the_question(gateway, question, cause):
    assert cause in (await gateway.ask(question))["coverage"]


@pytest.mark.parametrize(
    ("query", "title"),
    [
        ("rotes Auto am Tor", "red car at gate"),
        ("perros en el patio", "brown dog at yard"),
        ("der Hund ist weg", 'speech "Hilfe, der Hund ist weg" at yard'),
    ],
)
async def test_a_search_is_translated_unless_a_text_has_its_words(gateway, query, title):
    assert (await search(gateway, query))[0] == title


@pytest.mark.parametrize(
    ("language", "titles"),
    [
        ("de", {"rotes Auto bei gate", "Auto in Blau und Weiß bei gate"}),
        ("es", {"coche rojo en gate", "coche de color azul y blanco en gate"}),
    ],
)
async def test_titles_have_the_language_of_the_site(gateway, language, titles):
    with use_language(language):
        assert set(await search(gateway, "cars")) == titles
