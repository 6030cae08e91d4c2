"""The words for each kind of problem: in Health, in messages, in `doctor` and in Home Assistant.

After a change, run `python -m tools.clients`, which copies them into the web UI.
"""

from typing import NamedTuple

from kilocam.core.languages import capitalise, translatable, translate

_CHECK_CAMERA = translatable("Check its settings and its network.")
_SEE_DETAILS = translatable("The details tell why. Kilocam keeps trying.")
_READ_LOG = translatable("The log on the server tells why.")
_SEE_HEALTH = translatable("The details in Health tell what to do.")

PROBLEM_KINDS: dict[str, tuple[str, ...]] = {
    "data_disk_full": (translatable("The disk of the database is running full"),
        translatable("Free space there. On a full disk, no events or settings are stored.")),
    "database_away": (translatable("The database does not answer"),
        translatable("Recording and live video go on. Check the database and its disk."),
        "settings/machines"),
    "shard_away": (translatable("A shard does not answer"),
        translatable("Its tenants are still recorded, but their events wait. "
                     "Check its database server.")),
    "shard_problem": (translatable("A shard needs attention"),
        translatable("It takes no new tenants.")),
    "not_stored": (translatable("Footage is not stored"),
        translatable("Check the disk: it is full, slow or broken."), "settings/storage"),
    "space_not_freed": (translatable("Deleting footage frees no space"),
        translatable("Delete the snapshots or hard links that keep it, or add disk space."),
        "settings/storage"),
    "machine_away": (translatable("Machine is away"),
        translatable("Check its power and its network."), "settings/machines"),
    "site_silent": (translatable("A site does not answer"),
        translatable("Check its power and its network.")),
    "site_problem": (translatable("A site needs attention"),
        translatable("Sign in there, and open Health.")),
    "site_clock": (translatable("The clocks of a site and its central server differ"),
        translatable("Set a time server on both.")),
    "link_down": (translatable("No link to the central server"),
        translatable("Recording goes on here. The details tell why.")),
    "machine_clock": (translatable("The server's clock is wrong"),
        translatable("Set a time server on this machine.")),
    "short_of_memory": (translatable("Too little memory"),
        translatable("Add memory, or switch off what the details name.")),
    "process_down": (translatable("A process is not ready"), _READ_LOG, "settings/machines"),
    "process_restarting": (translatable("A process keeps crashing"),
        _READ_LOG, "settings/machines"),
    "disk_failing": (translatable("A disk does not work"),
        translatable("Check the disk: it is full, slow or broken."), "settings/storage"),
    "frozen": (translatable("Frozen picture"), translatable("Restart the camera.")),
    "covered": (translatable("Covered"), translatable("Check what is in front of its lens.")),
    "black": (translatable("Black picture"),
        translatable("Check its lens and its night light, or restart it.")),
    "offline": (translatable("Offline"), translatable("Check its power and its network.")),
    "camera_id_reused": (translatable("A camera has the id of a removed one"),
        translatable("It is not recorded. Give it another id in the settings file.")),
    "bad_video": (translatable("Faulty video"), _CHECK_CAMERA),
    "moved": (translatable("Camera moved"),
        translatable("Turn it back, or check its masks and zones.")),
    "turned_away": (translatable("A camera is turned away from its masks"),
        translatable("Viewers see nothing of it. Turn it back, or confirm its masks in its live "
                     "view.")),
    "out_of_focus": (translatable("Out of focus"), translatable("Clean its lens, or focus it.")),
    "footage_missing": (translatable("Stored footage is missing"),
        translatable("Bring it back, or accept the loss in the settings for storage."),
        "settings/storage"),
    "footage_hidden": (translatable("A mount hides older footage"),
        translatable("The details tell how to get it back.")),
    "short_of_space": (translatable("Too little disk space"),
        translatable("Footage will be deleted earlier than planned."), "settings/storage"),
    "not_copied": (translatable("Footage is not copied"),
        translatable("Check the object store and the network to it."), "settings/store"),
    "backup_failing": (translatable("No new backup was made"), _SEE_HEALTH, "settings/backup"),
    "not_analysed": (translatable("Footage is not analysed"),
        translatable("Events and messages are missing."), "system"),
    "mostly_skipped": (translatable("Analysis skips most footage"),
        translatable("Events and messages are missing."), "system"),
    "model_problem": (translatable("A model or its device does not work"),
        translatable("Add the model again, or check the device that the details name."),
        "settings/models"),
    "endpoint_failing": (translatable("A language model does not answer"), _SEE_DETAILS),
    "restream_failing": (translatable("The restream does not work"), _SEE_DETAILS),
    "task_failing": (translatable("A background task keeps failing"), _SEE_DETAILS),
    "task_restarted": (translatable("A background task has failed"),
        translatable("Kilocam has started it again. The log on the server tells why.")),
    "output_failing": (translatable("An output fails"),
        translatable("Check its receiver. Events wait until it works."), "settings/outputs"),
    "alerts_paused": (translatable("The alerts or API tokens of a user are paused"),
        translatable("Ask the user to sign in again, or remove the user."), "settings/people"),
    "alert_masked": (translatable("A mask keeps an alert from firing"),
        translatable("Masks hide a camera's own detections. Let the alert wait for people, "
                     "vehicles or a drawn rule."), "notifications"),
    "output_stopped": (translatable("An output does not run"),
        translatable("No machine sends its events."), "settings/outputs"),
    "machine_problem": (translatable("A machine needs attention"),
        _SEE_HEALTH, "settings/machines"),
    "not_thinned": (translatable("Old footage is not thinned"), _SEE_HEALTH, "settings/storage"),
    "model_not_added": (translatable("A model could not be added"),
        translatable("Add the model again."), "settings/models"),
    "wrong_clock": (translatable("Wrong clock"), translatable("Set a time server in the camera.")),
    "low_frame_rate": (translatable("Low frame rate"), _CHECK_CAMERA),
    "low_bit_rate": (translatable("Low bit rate"), _CHECK_CAMERA),
    "onvif_failing": (translatable("ONVIF does not work"), _CHECK_CAMERA),
    "no_sub_stream": (translatable("The sub stream fails"), _CHECK_CAMERA),
}  # fmt: skip
"""The most harmful first: title, advice, and the page for its repair, unless that is a camera's."""

PROBLEM_CAUSES = {
    "refused": translatable("The camera refuses connections."),
    "timed_out": translatable("The camera does not answer."),
    "unauthorized": translatable("The user or the password is wrong."),
    "not_found": translatable("There is no video at this address."),
    "protocol_error": translatable("The camera answers with an error."),
    "ended_by_camera": translatable("The camera ended the connection."),
    "silent": translatable("The camera sends no video."),
    "stalled": translatable("The camera sends no video."),
    "site_away": translatable("Its site does not answer."),
    "unknown": translatable("No recorder reports this camera."),
    "overload": translatable("The processor is too busy, so events are missing."),
    "failed": translatable("The analysis of its video crashes, so events are missing."),
    "unreadable": translatable("Its footage cannot be read or decoded, so events are missing."),
    "codec": translatable("Its video codec is not supported. Choose H.264 in the camera."),
    "away": translatable("Its recorder or its database does not answer, so events are missing."),
    "rejected": translatable("The database rejects its events."),
}
"""They are more exact than the advice for `offline` and for problems of the analysis."""
_UNREACHABLE = ("refused", "timed_out", "silent", "stalled", "site_away")


class ProblemWords(NamedTuple):
    """What is wrong and what to do; `rank` is 0 for the most harmful kind."""

    title: str
    advice: str
    rank: int


def describe_problem(kind: str, cause: str = "") -> ProblemWords:
    """The words in the current language. A kind of a later version has only its name."""
    if kind not in PROBLEM_KINDS:
        return ProblemWords(capitalise(kind.replace("_", " ")), "", len(PROBLEM_KINDS))
    title, advice, *_ = PROBLEM_KINDS[kind]
    texts = [PROBLEM_CAUSES.get(cause, advice), *([advice] if cause in _UNREACHABLE else [])]
    advice = " ".join(map(translate, texts))
    return ProblemWords(translate(title), advice, [*PROBLEM_KINDS].index(kind))
