"""The commands that work on etcd's data, beside those of etcdctl."""

import pathlib
import tempfile
from collections.abc import Callable

from etcd_store import Store
from launchers import repository
from survey_rows import Job, Operation, Row, run_command


def new_path(store: Store) -> pathlib.Path:
    return pathlib.Path(tempfile.mkdtemp(dir=store.setup.directory)) / "new"


def program(store: Store) -> object:
    return "etcdctl" if store.setup.is_original else store.setup.binary


def ask(store: Store, *words: object) -> None:
    """Runs a command against the member."""
    run_command(program(store), *words, f"--endpoints={store.node.endpoint}")


def asking(*words: str) -> Callable[[Store], Operation]:
    return lambda store: lambda _: ask(store, *words)


def status(store: Store) -> Operation:
    return lambda _: ask(store, *(["endpoint"] if store.setup.is_original else []), "status")


def save(store: Store, *command: str) -> pathlib.Path:
    path = new_path(store)
    ask(store, *command, path)
    return path


def restore_snapshot(store: Store) -> Operation:
    snapshot = save(store, "snapshot", "save")
    return lambda _: run_command(program(store), "snapshot", "restore", snapshot, f"--data-dir={new_path(store)}")


def import_etcd(store: Store) -> Operation:
    source = new_path(store)
    run_command("etcdctl", "snapshot", "restore", save(store, "snapshot", "save"), f"--data-dir={source}")
    return lambda _: run_command(store.setup.binary, "import", "etcd", source, f"--data-dir={new_path(store)}")


def verify_backup(store: Store) -> Operation:
    repository = save(store, "backup", "create")
    return lambda _: run_command(store.setup.binary, "backup", "verify", repository)


def restore_backup(store: Store) -> Operation:
    repository = save(store, "backup", "create")
    return lambda _: run_command(store.setup.binary, "restore", repository, f"--data-dir={new_path(store)}")


def write_bundle(store: Store) -> Operation:
    return lambda _: ask(store, "doctor", f"--bundle={new_path(store)}")


def key_history(store: Store) -> Operation:
    """The archived log has one more put of each key."""
    archive = repository.Repository(new_path(store))
    with archive.archiver(store.node.cluster):
        archive.wait_until_archived("etcd")
        store.put_all(store.keys)
        archive.wait_until_archived("etcd")
    return lambda _: run_command(store.setup.binary, "backup", "history", archive.location, store.keys[0].decode())


def reload_settings(store: Store) -> Operation:
    file = new_path(store)
    file.write_text("ETCD_LOG_LEVEL=info\n")
    store.node.environment["QUORATE_ENVIRONMENT_FILE"] = str(file)
    store.node.stop()
    store.start()
    file.write_text("ETCD_LOG_LEVEL=warn\n")
    return lambda _: run_command(store.setup.binary, "reload", store.node.process.pid)


def start_after_kill(store: Store) -> Operation:
    store.node.kill()
    return lambda _: store.start()


ROWS: list[Row[Store]] = [
    Row("command/status", Job.CONSTANT, status),
    Row("command/member-list", Job.CONSTANT, asking("member", "list")),
    Row("command/doctor", Job.CONSTANT, asking("doctor"), has_original=False),
    Row("command/doctor-bundle", Job.CONSTANT, write_bundle, has_original=False),
    Row("command/usage", Job.LINEAR, asking("usage"), has_original=False),
    Row("command/snapshot-save", Job.LINEAR, lambda store: lambda _: save(store, "snapshot", "save"), is_once=True),
    Row("command/snapshot-restore", Job.LINEAR, restore_snapshot, is_once=True),
    Row("command/import-etcd", Job.LINEAR, import_etcd, is_once=True, has_original=False),
    Row("command/backup-create", Job.LINEAR, lambda store: lambda _: save(store, "backup", "create"), is_once=True, has_original=False),
    Row("command/backup-verify", Job.LINEAR, verify_backup, is_once=True, has_original=False),
    Row("command/restore", Job.LINEAR, restore_backup, is_once=True, has_original=False),
    Row("command/backup-history", Job.LINEAR, key_history, has_original=False),
    Row("command/reload", Job.CONSTANT, reload_settings, has_original=False),
    Row("command/start-after-kill", Job.LINEAR, start_after_kill, is_once=True),
]
