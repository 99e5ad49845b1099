"""What `cloud address` writes into the folder of a stopped machine."""

import os

import pytest
from clouds import Cloud, run


@pytest.fixture
def alpha(tmp_path):
    with Cloud(tmp_path) as cloud:
        alpha = cloud.add_machine("alpha")
        run(cloud.program, "cloud", "found", "--name", "alpha", "--dir", alpha.folder, "--host", alpha.host, "--only")
        yield alpha


def move_to_port(machine, port, status=0):
    return run(machine.cloud.program, "cloud", "address", "--dir", machine.folder, "--port", port, status=status)


def test_a_new_port_moves_all_three_listeners(alpha):
    move_to_port(alpha, "7600")
    text = (alpha.folder / "NODE.toml").read_text()
    for offset in range(3):
        assert f"{alpha.host}:{7600 + offset}" in text
        assert f"{alpha.host}:{7500 + offset}" not in text
    assert f"{alpha.host}:7600" in (alpha.folder / "env").read_text()


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give a file to another user")
def test_root_leaves_the_files_of_another_user_alone(alpha):
    file = alpha.folder / "NODE.toml"
    os.chown(file, 1, 1)
    assert "as that user" in move_to_port(alpha, "7600", status=2).err
    assert file.stat().st_uid == 1
