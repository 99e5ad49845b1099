"""The founder of release 9be9eca keeps its members in `key.roster`. `tests/stored/README.md` says how it was made.

The roster has signed addresses, so the nodes keep the loopback address 127.155.233.236 that they were made with.
"""

import json
import pathlib
import shutil
import tarfile

from deployment import empty, wait_for

STORED = pathlib.Path(__file__).parents[1] / "stored/9be9eca/founder.tar.xz"


def test_a_founder_without_its_data_knows_its_members_and_waits_for_them():
    with empty() as site:
        with tarfile.open(STORED) as archive:
            archive.extractall(site.folder, filter="tar")
        shutil.rmtree(site.folder / "desk/n0/data")
        (revoked,) = json.loads((site.folder / "desk/n0/key.roster").read_text())["revoked"]
        desk, laptop = (site.add(name, relayed=False) for name in ("desk/n0", "laptop"))

        desk.start()
        wait_for("a founder that waits", lambda: b"not synced" in desk.ask("GET", "/readyz").body)
        keys = site.seedbed("key", "list", at=[desk]).stdout
        assert f"{laptop.address.host}:{laptop.address.port}" in keys and f"revoked  {revoked}" in keys

        laptop.start()
        site.wait_until_ready()
        assert desk.ask("GET", "collections/items/documents/stock").json() == {"_id": "stock", "n": 1000}
