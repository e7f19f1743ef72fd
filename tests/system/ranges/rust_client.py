"""TiKV's client for Rust. Its own integration tests need API v2, and raw keys at the same port, so the folder `rust` has ours."""

import os
import pathlib
import shutil
import subprocess

from processes import ROOT
from ranges import Bank, RangeCluster, TxnNode

TARGET = ROOT / "build" / "peers" / "tikv" / "rust"


def check_rust(directory, options):
    """crates.io's tikv-client: pessimistic and optimistic transfers, with all kinds of commit."""
    assert shutil.which("cargo"), "this part needs Rust: https://rustup.rs"
    subprocess.run(["cargo", "build", "--quiet", "--locked", "--target-dir", TARGET], cwd=pathlib.Path(__file__).with_name("rust"), check=True)
    cluster = RangeCluster(directory, 3, node_type=TxnNode)
    try:
        Bank.split(cluster.start(), 10)
        ended = subprocess.run([TARGET / "debug" / "rust-bank", *cluster.tikv_addresses], stderr=subprocess.PIPE, text=True, timeout=600,
                               env={**os.environ, "RUST_BACKTRACE": "0"})
        assert ended.returncode == 0, ended.stderr[-3000:]
    finally:
        cluster.kill_all()
