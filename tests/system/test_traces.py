"""Spans of calls reach an OpenTelemetry collector, and a collector that does not answer costs clients nothing."""

import contextlib
import importlib
import socket
import subprocess
import sys
import time
from concurrent import futures

import grpc
import pytest

from etcd_client import Client, pb
from processes import Cluster, wait_until

FOR_EVERY_PROTOCOL = False

# The parts of OTLP that are read here, with the field numbers of opentelemetry/proto/trace/v1/trace.proto.
MESSAGES = """syntax = "proto3";
package quorate_test_otlp;
message Value { string text = 1; }
message Attribute { string key = 1; Value value = 2; }
message Resource { repeated Attribute attributes = 1; }
message Status { string message = 2; int32 code = 3; }
message Span {
  bytes trace_id = 1;
  bytes span_id = 2;
  bytes parent_span_id = 4;
  string name = 5;
  int32 kind = 6;
  fixed64 start = 7;
  fixed64 end = 8;
  repeated Attribute attributes = 9;
  Status status = 15;
}
message ScopeSpans { repeated Span spans = 2; }
message ResourceSpans { Resource resource = 1; repeated ScopeSpans scope_spans = 2; }
message Request { repeated ResourceSpans resource_spans = 1; }
"""
TRACE, PARENT = "0af7651916cd43dd8448eb211c80319c", "b7ad6b7169203331"
SERVER, ERROR = 2, 2


def attributes(holder):
    return {attribute.key: attribute.value.text for attribute in holder.attributes}


@pytest.fixture(scope="module")
def messages(tmp_path_factory):
    folder = tmp_path_factory.mktemp("otlp")
    (folder / "quorate_test_otlp.proto").write_text(MESSAGES)
    subprocess.run(["protoc", f"--proto_path={folder}", f"--python_out={folder}", "quorate_test_otlp.proto"], check=True)
    sys.path.insert(0, str(folder))
    return importlib.import_module("quorate_test_otlp_pb2")


class Collector(grpc.GenericRpcHandler):
    """Keeps the spans that it gets, with the attributes of their resource."""

    def __init__(self, messages):
        self.received = []
        self._messages = messages
        self._server = grpc.server(futures.ThreadPoolExecutor(2), handlers=[self])
        self.address = f"127.0.0.1:{self._server.add_insecure_port('127.0.0.1:0')}"
        self._server.start()

    def service(self, details):
        assert details.method == "/opentelemetry.proto.collector.trace.v1.TraceService/Export"
        return grpc.unary_unary_rpc_method_handler(self._export, request_deserializer=self._messages.Request.FromString)

    def _export(self, request, _):
        for part in request.resource_spans:
            for scope in part.scope_spans:
                self.received += [(attributes(part.resource), span) for span in scope.spans]
        return b""

    def wait(self, count):
        wait_until(lambda: len(self.received) >= count, f"{count} spans; there are {len(self.received)}")
        taken, self.received = self.received, []
        return taken

    def close(self):
        self._server.stop(None)


def flags(address, *more):
    return ["--enable-distributed-tracing", f"--distributed-tracing-address={address}", *more]


def test_calls_that_their_client_traces(tmp_path, messages):
    with contextlib.closing(Collector(messages)) as collector, Cluster(
            tmp_path / "c", size=1, extra_flags=flags(collector.address, "--distributed-tracing-service-name=db",
                                                      "--distributed-tracing-instance-id=db-1")) as cluster:
        endpoint = cluster.start().nodes[0].endpoint
        began = time.time_ns()
        for flag in ("00", "01"):
            with contextlib.closing(Client(endpoint, metadata=[("traceparent", f"00-{TRACE}-{PARENT}-{flag}")])) as client:
                client.put(b"k", b"v")
                with contextlib.suppress(grpc.RpcError):
                    client.put(b"", b"v")
        with contextlib.closing(Client(endpoint)) as client:
            client.put(b"k", b"v")  # nobody asked for a trace
        spans = collector.wait(2)
        assert len(spans) == 2
        for resource, span in spans:
            assert resource == {"service.name": "db", "service.instance.id": "db-1"}
            assert (span.trace_id.hex(), span.parent_span_id.hex()) == (TRACE, PARENT)
            assert (span.name, span.kind, len(span.span_id)) == ("etcdserverpb.KV/Put", SERVER, 8)
            assert began <= span.start <= span.end <= time.time_ns()
            assert span.status.code == 0, "the client's mistake is no error of the server"
        assert [attributes(span)["rpc.response.status_code"] for _, span in spans] == ["OK", "INVALID_ARGUMENT"]
        assert spans[0][1].span_id != spans[1][1].span_id


def test_a_stream_is_traced_when_it_ends(tmp_path, messages):
    with contextlib.closing(Collector(messages)) as collector, Cluster(
            tmp_path / "c", size=1, extra_flags=flags(collector.address)) as cluster:
        endpoint = cluster.start().nodes[0].endpoint
        with contextlib.closing(Client(endpoint, metadata=[("traceparent", f"00-{TRACE}-{PARENT}-01")])) as client:
            events = client.watch(iter([pb.WatchRequest(create_request=pb.WatchCreateRequest(key=b"k"))]))
            assert next(events).created
            events.cancel()
        [(_, span)] = collector.wait(1)
        assert (span.name, attributes(span)["rpc.response.status_code"]) == ("etcdserverpb.Watch/Watch", "CANCELLED")


def test_calls_are_sampled(tmp_path, messages):
    with contextlib.closing(Collector(messages)) as collector, Cluster(
            tmp_path / "c", size=1, extra_flags=flags(collector.address, "--distributed-tracing-sampling-rate=1000000")) as cluster:
        node = cluster.start().nodes[0]
        with contextlib.closing(Client(node.endpoint)) as client:
            for _ in range(20):
                client.range(b"k")
        spans = [span for _, span in collector.wait(20)]
        assert len({span.trace_id for span in spans}) == len({span.span_id for span in spans}) == len(spans)
        assert not any(span.parent_span_id for span in spans)
        with contextlib.closing(Client(node.endpoint)) as client:
            client.range(b"k")
        assert node.stop() == 0
        assert collector.wait(1), "the last spans are sent when the node stops"


def test_a_collector_that_hangs_costs_nothing(tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as silent, Cluster(
            tmp_path / "c", size=1, extra_flags=flags(f"127.0.0.1:{silent.getsockname()[1]}",
                                                      "--distributed-tracing-sampling-rate=1000000")) as cluster:
        node = cluster.start().nodes[0]

        def dropped():
            return 'quorate_trace_spans_total{result="dropped"} 0' not in node.get("/metrics")[1]

        def puts_overtake_an_export():
            client.put(b"k", b"v")
            with silent.accept()[0] as export:
                for _ in range(100):
                    client.put(b"k", b"v")
                try:
                    while export.recv(65536, socket.MSG_DONTWAIT):
                        pass
                except BlockingIOError:
                    return True
                return False  # the node has given up on this export

        with contextlib.closing(Client(node.endpoint)) as client:
            client.put(b"k", b"v")
            wait_until(dropped, "spans are dropped")
            wait_until(puts_overtake_an_export, "puts succeed while an export waits")
        assert "cannot export traces to the collector" in node.log()
        assert node.stop() == 0
