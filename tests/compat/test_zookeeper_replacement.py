"""Scripts replace, rename and remove servers that start from a zoo.cfg, as fast as the servers' signs allow."""

import shutil

from processes import wait_for
from test_zookeeper_config import Ensemble, ask, client, start  # noqa: F401

FOR_EVERY_PROTOCOL = False


def wipe(server):
    server.end()
    shutil.rmtree(server.folder / "data" / "quorate")


def test_disks_are_replaced_in_turn(tmp_path, start):
    """The next disk goes as soon as the new server shows a sign of life that scripts wait for."""
    ensemble = Ensemble(tmp_path, 3, "4lw.commands.whitelist=*\n")
    ensemble.list(3)
    start(*ensemble.servers)
    with client(*ensemble.servers) as link:
        link.create("/kept", b"x")
    for server, (word, sign) in zip(ensemble.servers, [("srvr", "Mode: "), ("ruok", "imok"), ("isro", "rw")]):
        wipe(server)
        server.start()
        wait_for(lambda: sign in ask(server.port, word), 60, f"{word} says {sign}")
    ensemble.assert_one_cluster(3)
