#pragma once
// Counters of one connection or of the whole server, as four-letter words and metrics show them.

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "base/histogram.h"
#include "base/time.h"
#include "zookeeper/service/znode_report.h"

namespace quorate::zookeeper {

struct Latencies {
  std::uint64_t count = 0;
  std::int64_t min_ms = 0;
  std::int64_t max_ms = 0;
  std::int64_t total_ms = 0;

  void add(Duration latency) {
    const std::int64_t ms = std::chrono::duration_cast<std::chrono::milliseconds>(latency).count();
    min_ms = count == 0 ? ms : std::min(min_ms, ms);
    max_ms = std::max(max_ms, ms);
    total_ms += ms;
    ++count;
  }
  [[nodiscard]] double average_ms() const {
    return count == 0 ? 0 : static_cast<double>(total_ms) / static_cast<double>(count);
  }
};

/// Latency statistics that also keep a histogram, for quantiles.
struct DetailedLatencies : Latencies {
  void add(Duration latency) {
    Latencies::add(latency);
    times.add(latency);
  }
  Histogram times{kFineLatencyBounds};
};

struct Traffic {
  std::uint64_t received = 0;  ///< requests, including connect requests and four-letter words
  std::uint64_t sent = 0;      ///< responses and events
  Latencies latencies{};
};

/// Totals since the server started, or since the last `srst`.
struct ServerTraffic : Traffic {
  DetailedLatencies reads;
  DetailedLatencies updates;
  SizeRange response_bytes;
  std::uint64_t received_bytes = 0;
  std::uint64_t sent_bytes = 0;
  std::uint64_t event_bytes = 0;               ///< the part of `sent_bytes` that is watch events
  std::uint64_t plain_remote_connections = 0;  ///< without TLS, from other machines
  std::uint64_t plain_local_connections = 0;   ///< without TLS, from this machine
  std::uint64_t connect_requests = 0;
  std::uint64_t continued_sessions = 0;    ///< connect requests that resume a session
  std::uint64_t rejected_connections = 0;  ///< connections refused because of a limit
  std::uint64_t dropped_connections = 0;   ///< connections that the client closed without ending its session
  std::uint64_t rejected_requests = 0;     ///< requests that were too large, individually or in total
  std::uint64_t throttle_waits = 0;        ///< requests that had to wait in the request throttle
  std::uint64_t throttled_requests = 0;    ///< requests that waited too long in the throttle, and failed
  std::uint64_t dropped_requests = 0;      ///< requests whose connection ended while they waited in the throttle
  std::uint64_t failed_requests = 0;       ///< requests refused or lost in a failover; excludes errors like "no node"
  std::uint64_t failed_authentications = 0;
  std::uint64_t failed_handshakes = 0;        ///< failed TLS handshakes
  std::uint64_t expired_without_session = 0;  ///< connections that timed out before their ConnectRequest
};

}  // namespace quorate::zookeeper
