"""The same random calls get the same answers from Seedbed as from moto.

S3_CALLS sets the number of calls for each seed, and S3_SEEDS the number of seeds. With `-s`, each test prints how often it has
met each deviation of moto.
"""

import logging
import os

import pytest
from moto.server import ThreadedMotoServer
from s3_calls import Call, Calls
from s3_reference import Reference, ask

CALLS, SEEDS = int(os.environ.get("S3_CALLS", 200)), int(os.environ.get("S3_SEEDS", 1))
# The fields whose values each server makes up for itself.
HANDLES = {"UploadId", "UploadIdMarker", "NextUploadIdMarker", "ContinuationToken", "NextContinuationToken"}


@pytest.mark.parametrize("seed", range(SEEDS))
def test_random_calls_get_the_answers_of_moto(plain, moto, seed):
    calls, reference, handles, differences = Calls(seed), Reference(moto), {}, []
    nodes = [plain.s3(at=machine) for machine in plain.running()]
    for number in range(CALLS):
        call = calls.draw()
        ours = ask(nodes[number % len(nodes)], call)
        theirs = reference.answer(Call(call.action, translated(call.arguments, handles)))
        for field in {"UploadId", "NextContinuationToken"} & ours.keys() & theirs.keys():
            if call.action != "list_parts":
                handles[ours[field]] = theirs[field]
        if difference := differing_fields(translated(ours, handles), theirs):
            differences.append(f"call {number}: {call}\n    (ours, theirs): {difference}")
            # After a change that only one side has made, all further answers could differ.
            if ("Error" in ours) != ("Error" in theirs) and not call.action.startswith(("get", "head", "list")):
                break
        calls.learn(call, ours)
    print(f"\n{number + 1} calls; corrections of moto: {dict(+reference.corrections)}")
    assert not differences, "\n".join(differences)


def differing_fields(ours, theirs):
    return {name: (ours.get(name), theirs.get(name)) for name in ours | theirs if ours.get(name) != theirs.get(name)}


def translated(value, handles):
    """The same with moto's handles in the place of ours."""
    if isinstance(value, list):
        return [translated(item, handles) for item in value]
    if not isinstance(value, dict):
        return value
    return {name: handles.get(field, field) if name in HANDLES else translated(field, handles) for name, field in value.items()}


@pytest.fixture(scope="module")
def moto():
    """The address of a new server of moto."""
    logging.getLogger("werkzeug").setLevel(logging.ERROR)
    server = ThreadedMotoServer("127.0.0.1", port=0, verbose=False)
    server.start()
    yield f"http://127.0.0.1:{server.get_host_and_port()[1]}"
    server.stop()
