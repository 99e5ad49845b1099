"""These tests run the program that the variable SEEDBED names. They find aws, rclone and restic on the PATH."""

import itertools
import sys

import pytest
from clouds import Cloud

BUCKETS = itertools.count()


def pytest_runtest_setup() -> None:
    if sys.platform != "linux":
        pytest.skip("the tests of clouds need Linux: many loopback addresses, /proc and namespaces")


@pytest.fixture(scope="module")
def plain(tmp_path_factory):
    """Three machines without TLS, which the tests of one file share. They stop after it, because idle nodes take CPU time."""
    with Cloud(tmp_path_factory.mktemp("plain"), tls=False) as cloud:
        yield cloud.found("beta", "gamma")


@pytest.fixture(scope="module")
def secure(tmp_path_factory):
    """The same with TLS."""
    with Cloud(tmp_path_factory.mktemp("secure")) as cloud:
        yield cloud.found("beta", "gamma")


@pytest.fixture(scope="module")
def bucket_maker(plain):
    """A client of boto3 takes long to make."""
    return plain.s3()


@pytest.fixture
def bucket(bucket_maker):
    """The name of a new bucket in `plain`."""
    name = f"bucket-{next(BUCKETS)}"
    bucket_maker.create_bucket(Bucket=name)
    return name
