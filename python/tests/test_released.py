"""The package keeps the names and parameters of the last release."""

import json

import pytest
from released import RELEASED, breaks, describe, describe_package


def test_the_package_keeps_what_it_has_released():
    released = json.loads(RELEASED.read_text(encoding="utf-8"))["names"]
    assert breaks(released, describe_package()) == []


def send(to, message=None, *, size=0):
    pass


@pytest.mark.parametrize(
    ("changed", "problem"),
    [
        (lambda node, message=None, *, size=0: None, "`to` is gone"),
        (lambda message=None, to=0, *, size=0: None, "`to` is gone, has moved"),
        (lambda to, /, message=None, *, size=0: None, "`to` is gone"),
        (lambda to, *, message=None, size=0: None, "`message` is gone"),
        (lambda to, message=None: None, "`size` is gone"),
        (lambda to, message, *, size=0: None, "the default of `message`"),
        (lambda to, message=None, *, size=1: None, "the default of `size`"),
        (lambda to, message=None, *, size=0, blob: None, "`blob` is now required"),
        (3, "from function to attribute"),
    ],
)
def test_a_breaking_change_of_a_function_is_found(changed, problem):
    assert problem in breaks(describe("send", send), describe("send", changed))[0]


def test_new_optional_parameters_break_nothing():
    def grown(to, message=None, delay=0, *, blob=None, size=0):
        pass

    assert breaks(describe("send", send), describe("send", grown)) == []


def test_lost_members_and_bases_are_found():
    class Released(TimeoutError):
        __module__ = "seedbed"

        def __init__(self):
            self.answers = {}

        def retry(self):
            pass

    class Present(OSError):
        __module__ = "seedbed"

    assert breaks(describe("Late", Released), describe("Late", Present)) == [
        "Late no longer derives from TimeoutError",
        "Late.answers is gone",
        "Late.retry is gone",
    ]
