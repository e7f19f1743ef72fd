#include "etcd/hosting/otlp_traces.h"

#include <array>
#include <chrono>
#include <utility>

#include "codec/writer.h"
#include "net/client/rpc_client.h"

namespace quorate::etcd {
namespace {

constexpr Duration kBatchInterval = std::chrono::seconds(1);
constexpr int kCollectorTimeoutMs = 1000;
constexpr std::uint64_t kMillion = 1'000'000;
constexpr std::string_view kExport = "/opentelemetry.proto.collector.trace.v1.TraceService/Export";

// The gRPC status codes, by their OpenTelemetry names.
constexpr std::array<std::string_view, 17> kCodes = {
    "OK",        "CANCELLED",      "UNKNOWN",           "INVALID_ARGUMENT",   "DEADLINE_EXCEEDED",
    "NOT_FOUND", "ALREADY_EXISTS", "PERMISSION_DENIED", "RESOURCE_EXHAUSTED", "FAILED_PRECONDITION",
    "ABORTED",   "OUT_OF_RANGE",   "UNIMPLEMENTED",     "INTERNAL",           "UNAVAILABLE",
    "DATA_LOSS", "UNAUTHENTICATED"};

bool is_fault_of_server(rpc::Code code) {
  switch (code) {
    case rpc::Code::unknown:
    case rpc::Code::deadline_exceeded:
    case rpc::Code::unimplemented:
    case rpc::Code::internal:
    case rpc::Code::unavailable:
    case rpc::Code::data_loss: return true;
    default: return false;
  }
}

// ---- protobuf

void add_bytes(codec::Writer& to, std::uint32_t field, std::string_view bytes) {
  to.varint(field << 3 | 2U);
  to.sized_bytes(bytes);
}

void add_number(codec::Writer& to, std::uint32_t field, std::uint64_t number) {
  to.varint(field << 3);
  to.varint(number);
}

void add_fixed64(codec::Writer& to, std::uint32_t field, std::uint64_t number) {
  to.varint(field << 3 | 1U);
  to.u64(number);
}

/// Adds a KeyValue with a string value.
void add_attribute(codec::Writer& to, std::uint32_t field, std::string_view key, std::string_view text) {
  codec::Writer value;
  add_bytes(value, 1, text);
  codec::Writer pair;
  add_bytes(pair, 1, key);
  add_bytes(pair, 2, value.view());
  add_bytes(to, field, pair.view());
}

/// Encodes an ExportTraceServiceRequest.
std::string encode_export(const TracingOptions& options, std::string_view spans) {
  codec::Writer resource;
  add_attribute(resource, 1, "service.name", options.service_name);
  if (!options.instance_id.empty()) {
    add_attribute(resource, 1, "service.instance.id", options.instance_id);
  }
  codec::Writer scope;
  add_bytes(scope, 1, "quorate");
  codec::Writer scope_spans;
  add_bytes(scope_spans, 1, scope.view());
  scope_spans.bytes(spans);
  codec::Writer resource_spans;
  add_bytes(resource_spans, 1, resource.view());
  add_bytes(resource_spans, 2, scope_spans.view());
  codec::Writer request;
  add_bytes(request, 1, resource_spans.view());
  return request.take();
}

// ---- traceparent

/// Returns -1 for any other character.
int lower_hex_digit_value(char c) {
  if (c >= '0' && c <= '9') {
    return c - '0';
  }
  if (c >= 'a' && c <= 'f') {
    return c - 'a' + 10;
  }
  return -1;
}

/// Decodes hexadecimal digits to bytes. Returns an empty string if `digits` is not lower-case hexadecimal, or is all
/// zeros.
std::string from_hex(std::string_view digits) {
  std::string bytes;
  bool has_value = false;
  for (std::size_t i = 0; i < digits.size(); ++i) {
    const char c = digits[i];
    const int value = lower_hex_digit_value(c);
    if (value < 0) {
      return {};
    }
    has_value = has_value || value != 0;
    if (i % 2 == 0) {
      bytes.push_back(static_cast<char>(value << 4));
    } else {
      bytes.back() = static_cast<char>(bytes.back() | value);
    }
  }
  return has_value ? bytes : std::string();
}

std::string random_bytes(env::Entropy& entropy, std::size_t count) {
  codec::Writer bytes;
  while (bytes.size() < count) {
    bytes.u64(entropy.next());
  }
  return bytes.take();
}

}  // namespace

std::optional<TraceParent> parse_trace_parent(std::string_view header) {
  // "00-<32 digits>-<16 digits>-<2 digits>"; later versions may append more fields.
  constexpr std::size_t kSize = 55;
  const bool has_dashes = header.size() >= kSize && header[2] == '-' && header[35] == '-' && header[52] == '-';
  const bool has_later_fields = header.size() > kSize && !header.starts_with("00") && header[kSize] == '-';
  const bool has_form = has_dashes && (header.size() == kSize || has_later_fields);
  if (!has_form || header.starts_with("ff")) {
    return {};
  }
  if (!header.starts_with("00") && from_hex(header.substr(0, 2)).empty()) {
    return {};
  }
  TraceParent parent{from_hex(header.substr(3, 32)), from_hex(header.substr(36, 16)), false};
  const std::string_view flags = header.substr(53, 2);
  const std::string set = from_hex(flags);
  const bool has_bad_flags = set.empty() && flags != "00";
  if (parent.trace_id.empty() || parent.span_id.empty() || has_bad_flags) {
    return {};
  }
  parent.is_sampled = !set.empty() && (set[0] & 1) != 0;
  return parent;
}

OtlpTraces::OtlpTraces(const TracingOptions& options, posix::EventLoop& loop, server::EventLog& log)
    : options_(options), loop_(loop), log_(log), worker_("traces") {}

OtlpTraces::~OtlpTraces() {
  if (waiting_ > 0 && !is_sending_) {
    send_batch(0);
    worker_.drain();
  }
}

void OtlpTraces::on_call_end(const rpc::Call& call, rpc::Code code) {
  if (call.began() == Instant()) {
    return;  // inner calls, which the server makes on behalf of a client's call, are not traced
  }
  const std::optional<TraceParent> parent = parse_trace_parent(call.metadata("traceparent"));
  const std::uint64_t rate = options_.samples_per_million;
  if (parent.has_value() ? !parent->is_sampled : rate == 0 || entropy_.next() % kMillion >= rate) {
    return;
  }
  if (waiting_ >= kMaxWaiting) {
    ++dropped_;
    return;
  }
  constexpr std::uint64_t kServer = 2;  // a SpanKind
  constexpr std::uint64_t kError = 2;   // a StatusCode
  const auto end =
      std::chrono::duration_cast<std::chrono::nanoseconds>(std::chrono::system_clock::now().time_since_epoch());
  const std::string_view name = std::string_view(call.method().path).substr(1);
  codec::Writer span;
  add_bytes(span, 1, parent.has_value() ? parent->trace_id : random_bytes(entropy_, 16));
  add_bytes(span, 2, random_bytes(entropy_, 8));
  if (parent.has_value()) {
    add_bytes(span, 3, call.metadata("tracestate"));
    add_bytes(span, 4, parent->span_id);
  }
  add_bytes(span, 5, name);
  add_number(span, 6, kServer);
  add_fixed64(span, 7, static_cast<std::uint64_t>((end - (loop_.now() - call.began())).count()));
  add_fixed64(span, 8, static_cast<std::uint64_t>(end.count()));
  add_attribute(span, 9, "rpc.system.name", "grpc");
  add_attribute(span, 9, "rpc.method", name);
  add_attribute(span, 9, "rpc.response.status_code", kCodes[static_cast<std::size_t>(code)]);
  if (is_fault_of_server(code)) {
    codec::Writer status;
    add_number(status, 3, kError);
    add_bytes(span, 15, status.view());
  }
  codec::Writer field;
  add_bytes(field, 2, span.view());
  spans_.append(field.view());
  ++waiting_;
  if (!timer_.is_armed()) {
    timer_.arm(loop_.now() + kBatchInterval);
  }
}

void OtlpTraces::send_batch(std::uint64_t) {
  if (is_sending_) {
    return;  // on_sent() schedules the next batch
  }
  is_sending_ = true;
  worker_.add([request = encode_export(options_, std::exchange(spans_, {})), count = std::exchange(waiting_, 0),
               address = options_.address, loop = loop_.shared_task_runner(), owner = std::weak_ptr(self_)] {
    const Result<std::string> response = client::call_node(address, kExport, request, kCollectorTimeoutMs);
    loop->post([owner, count, result = response ? Status() : std::unexpected(response.error())] {
      if (const std::shared_ptr<OtlpTraces*> traces = owner.lock()) {
        (*traces)->on_sent(count, result);
      }
    });
  });
}

void OtlpTraces::on_sent(std::uint64_t count, const Status& result) {
  is_sending_ = false;
  (result ? sent_ : dropped_) += count;
  if (!result) {
    log_.warn("cannot export traces to the collector; they are dropped",
              {{"collector", options_.address}, {"error", result.error().without_advice()}});
  }
  if (waiting_ > 0 && !timer_.is_armed()) {
    timer_.arm(loop_.now() + kBatchInterval);
  }
}

void OtlpTraces::add_metrics(server::Metrics& metrics) const {
  for (const auto& [result, count] : {std::pair("sent", sent_), std::pair("dropped", dropped_)}) {
    metrics.counter("quorate_trace_spans_total", "Trace spans sent to the collector or dropped, by result.",
                    static_cast<double>(count), {{"result", result}});
  }
}

}  // namespace quorate::etcd
