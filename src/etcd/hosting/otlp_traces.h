#pragma once
// Implements --enable-distributed-tracing: exports a span for each sampled call to an OpenTelemetry collector, over
// OTLP/gRPC.
//
// Invariants:
//   1. A request never waits for the collector. A separate thread sends one batch at a time.
//   2. At most kMaxWaiting spans are queued. Further spans, and those that the collector rejects, are dropped and
//      counted.
//   3. A call is sampled if its `traceparent` header says so (W3C Trace Context). Without that header, calls are
//      sampled at random.
// Names and attributes are those of etcd, which uses otelgrpc. Owned by the node's etcd service, on the loop.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "env/posix/entropy.h"
#include "env/posix/loop.h"
#include "env/posix/worker_thread.h"
#include "env/timer.h"
#include "net/rpc/server.h"
#include "server/logging/event_log.h"
#include "server/metrics/metrics.h"

namespace quorate::etcd {

struct TracingOptions {
  bool is_on = false;
  std::string address = "localhost:4317";
  std::string service_name = "etcd";
  std::string instance_id;
  std::uint32_t samples_per_million = 0;  ///< sampling rate for calls without a valid `traceparent`
};

struct TraceParent {
  std::string trace_id;  ///< 16 bytes
  std::string span_id;   ///< 8 bytes
  bool is_sampled = false;
};

/// Parses a `traceparent` header. Returns nullopt if it is absent or invalid; the RPC then starts a new trace.
[[nodiscard]] std::optional<TraceParent> parse_trace_parent(std::string_view header);

class OtlpTraces {
 public:
  static constexpr std::size_t kMaxWaiting = 4096;

  OtlpTraces(const TracingOptions& options, posix::EventLoop& loop, server::EventLog& log);
  ~OtlpTraces();
  OtlpTraces(const OtlpTraces&) = delete;
  OtlpTraces& operator=(const OtlpTraces&) = delete;

  void on_call_end(const rpc::Call& call, rpc::Code code);
  void add_metrics(server::Metrics& metrics) const;

 private:
  void send_batch(std::uint64_t);
  void on_sent(std::uint64_t count, const Status& result);

  const TracingOptions& options_;
  posix::EventLoop& loop_;
  server::EventLog& log_;
  posix::SystemEntropy entropy_;
  std::string spans_;  ///< queued spans, encoded as fields of ScopeSpans
  std::uint64_t waiting_ = 0;
  std::uint64_t sent_ = 0;
  std::uint64_t dropped_ = 0;
  bool is_sending_ = false;
  /// Sends the next batch; armed while spans are queued.
  env::Timer timer_{loop_, Callback<>::to<&OtlpTraces::send_batch>(this)};
  /// Export results hold a weak pointer to this, so that they are ignored if they arrive after destruction.
  std::shared_ptr<OtlpTraces*> self_ = std::make_shared<OtlpTraces*>(this);
  posix::WorkerThread worker_;
};

}  // namespace quorate::etcd
