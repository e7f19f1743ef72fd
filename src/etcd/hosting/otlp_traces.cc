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

/// The field numbers of OTLP's messages, from opentelemetry/proto.
namespace otlp {
struct AnyValue {
  static constexpr std::uint32_t kStringValue = 1;
};
struct KeyValue {
  static constexpr std::uint32_t kKey = 1, kValue = 2;
};
struct Resource {
  static constexpr std::uint32_t kAttributes = 1;
};
struct InstrumentationScope {
  static constexpr std::uint32_t kName = 1;
};
struct Status {
  static constexpr std::uint32_t kCode = 3;
};
struct Span {
  static constexpr std::uint32_t kTraceId = 1, kSpanId = 2, kTraceState = 3, kParentSpanId = 4, kName = 5, kKind = 6;
  static constexpr std::uint32_t kStartTime = 7, kEndTime = 8, kAttributes = 9, kStatus = 15;
};
struct ScopeSpans {
  static constexpr std::uint32_t kScope = 1, kSpans = 2;
};
struct ResourceSpans {
  static constexpr std::uint32_t kResource = 1, kScopeSpans = 2;
};
struct ExportRequest {
  static constexpr std::uint32_t kResourceSpans = 1;
};
}  // namespace otlp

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
  add_bytes(value, otlp::AnyValue::kStringValue, text);
  codec::Writer pair;
  add_bytes(pair, otlp::KeyValue::kKey, key);
  add_bytes(pair, otlp::KeyValue::kValue, value.view());
  add_bytes(to, field, pair.view());
}

/// Encodes an ExportTraceServiceRequest.
std::string encode_export(const TracingOptions& options, std::string_view spans) {
  codec::Writer resource;
  add_attribute(resource, otlp::Resource::kAttributes, "service.name", options.service_name);
  if (!options.instance_id.empty()) {
    add_attribute(resource, otlp::Resource::kAttributes, "service.instance.id", options.instance_id);
  }
  codec::Writer scope;
  add_bytes(scope, otlp::InstrumentationScope::kName, "quorate");
  codec::Writer scope_spans;
  add_bytes(scope_spans, otlp::ScopeSpans::kScope, scope.view());
  scope_spans.bytes(spans);
  codec::Writer resource_spans;
  add_bytes(resource_spans, otlp::ResourceSpans::kResource, resource.view());
  add_bytes(resource_spans, otlp::ResourceSpans::kScopeSpans, scope_spans.view());
  codec::Writer request;
  add_bytes(request, otlp::ExportRequest::kResourceSpans, resource_spans.view());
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
  add_bytes(span, otlp::Span::kTraceId, parent.has_value() ? parent->trace_id : random_bytes(entropy_, 16));
  add_bytes(span, otlp::Span::kSpanId, random_bytes(entropy_, 8));
  if (parent.has_value()) {
    add_bytes(span, otlp::Span::kTraceState, call.metadata("tracestate"));
    add_bytes(span, otlp::Span::kParentSpanId, parent->span_id);
  }
  add_bytes(span, otlp::Span::kName, name);
  add_number(span, otlp::Span::kKind, kServer);
  add_fixed64(span, otlp::Span::kStartTime, static_cast<std::uint64_t>((end - (loop_.now() - call.began())).count()));
  add_fixed64(span, otlp::Span::kEndTime, static_cast<std::uint64_t>(end.count()));
  add_attribute(span, otlp::Span::kAttributes, "rpc.system.name", "grpc");
  add_attribute(span, otlp::Span::kAttributes, "rpc.method", name);
  add_attribute(span, otlp::Span::kAttributes, "rpc.response.status_code", kCodes[static_cast<std::size_t>(code)]);
  if (is_fault_of_server(code)) {
    codec::Writer status;
    add_number(status, otlp::Status::kCode, kError);
    add_bytes(span, otlp::Span::kStatus, status.view());
  }
  codec::Writer field;
  add_bytes(field, otlp::ScopeSpans::kSpans, span.view());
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
