"""Generates the messages of the installed python-etcd3 again, as Debian's package of it does. ./dev runs this once.

Its last release contains code of protoc 3.6, which today's protobuf loads only with its slow implementation in Python.
"""

import os
import pathlib
import subprocess

os.environ["PROTOCOL_BUFFERS_PYTHON_IMPLEMENTATION"] = "python"

from etcd3 import etcdrpc  # noqa: E402
from google.protobuf.descriptor_pb2 import FileDescriptorSet  # noqa: E402

PACKAGE = "etcd3/etcdrpc/"


def main():
    files = FileDescriptorSet()
    for module in (etcdrpc.kv_pb2, etcdrpc.auth_pb2, etcdrpc.rpc_pb2):
        file = files.file.add()
        file.ParseFromString(module.DESCRIPTOR.serialized_pb)
        file.name = PACKAGE + file.name
        file.dependency[:] = [PACKAGE + name for name in file.dependency]
    modules = pathlib.Path(etcdrpc.__file__).parents[2]
    command = ["protoc", "--descriptor_set_in=/dev/stdin", f"--python_out={modules}", *(file.name for file in files.file)]
    subprocess.run(command, input=files.SerializeToString(), check=True)


if __name__ == "__main__":
    main()
