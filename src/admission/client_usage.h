#pragma once
// The load that clients have caused on this node in the last seconds, by connection, user and key prefix.
//
// Invariants:
//   1. Memory is bounded: a full table forgets the half of its rows with the least load.
//   2. Costly requests are all counted. Cheap ones are sampled at high rates.
// On the loop. Wire format: docs/internals/formats/operator_calls.md.

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "env/clock.h"

namespace quorate::admission {

/// The operator call that returns a UsageReport. Its request is a login for the services with their own users.
inline constexpr std::string_view kUsageCall = "node/usage";

struct Usage {
  std::uint64_t requests = 0;
  std::uint64_t work_ns = 0;  ///< the cost, as FairQueue counts it
  std::uint64_t bytes = 0;    ///< of requests, responses and events
  std::uint64_t watches = 0;

  void add(const Usage& more) {
    *this = {requests + more.requests, work_ns + more.work_ns, bytes + more.bytes, watches + more.watches};
  }
};

struct UsageSource {
  std::string_view service;
  std::string_view user;  ///< empty for an anonymous client
  std::string_view connection;
  std::string_view key;  ///< the request's first key; empty if it has none
};

/// The numbers are sent to commands and must not change.
enum class UsageTable : std::uint8_t { clients = 0, users = 1, prefixes = 2 };
inline constexpr std::size_t kUsageTables = 3;

struct UsageReport {
  struct Row {
    UsageTable table{};
    std::string service;
    std::string name;  ///< any bytes
    Usage usage;
  };
  std::uint64_t period_ms = 0;  ///< the time that the rows cover
  std::vector<Row> rows;
  std::vector<std::string> withheld;  ///< the services whose rows the caller may not see
};
inline constexpr auto kUsageReportFields = [](auto& field, auto& report) {
  field(1, report.period_ms);
  field(2, report.rows, [](auto& inner, auto& row) {
    inner.in_order(row.table, row.service, row.name, row.usage.requests, row.usage.work_ns, row.usage.bytes,
                   row.usage.watches);
  });
  field(3, report.withheld);
};

/// Which rows a caller may see. They show keys and user names.
struct UsageRights {
  bool is_root = false;                     ///< decides for the services without a rule of their own
  std::map<std::string, bool> own_rules{};  ///< by service

  [[nodiscard]] bool allow_any() const;
  void apply_to(UsageReport& report) const;
};

class UsageTables {
 public:
  static constexpr std::size_t kMaxRows = 512;  ///< of each table
  /// A frontend reports the keys of about this many of its watches, and of at least one for each connection or stream.
  static constexpr std::size_t kSampledWatches = 4096;

  void add(const UsageSource& source, const Usage& usage);
  void append_to(std::vector<UsageReport::Row>& rows) const;

 private:
  using Rows = std::map<std::string, Usage, std::less<>>;  ///< the key is the service, a space and the name
  void add(UsageTable table, std::initializer_list<std::string_view> parts, const Usage& usage);

  std::array<Rows, kUsageTables> tables_;
  std::string key_;  ///< scratch space
};

/// The first two directories of a key. For a key without any, its start up to the first digit.
[[nodiscard]] std::string_view usage_prefix_of(std::string_view key);

class ClientUsage {
 public:
  static constexpr Duration kPeriod = std::chrono::seconds(5);

  explicit ClientUsage(const env::Clock& clock) : clock_(clock) {}

  /// Counts `requests` requests, or an event if that is 0. Calls `source()` only if they are in the sample.
  template <class Source>
  void count(std::uint64_t requests, Duration cost, std::uint64_t bytes, Source source) {
    const bool is_costly = cost >= std::chrono::microseconds(100);
    if (is_costly || ++skipped_ >= stride_) {
      const std::uint64_t weight = is_costly ? 1 : std::exchange(skipped_, 0);
      record(source(), {weight * requests, weight * static_cast<std::uint64_t>(cost.count()), weight * bytes});
    }
  }
  /// Covers between one and two periods. Several rows may have the same name.
  [[nodiscard]] UsageReport report(const UsageTables& watches);

 private:
  void record(const UsageSource& source, const Usage& usage);
  void rotate();

  const env::Clock& clock_;
  Instant began_ = clock_.now();  ///< of the current period
  UsageTables current_;
  UsageTables previous_;
  std::uint64_t samples_ = 0;  ///< in the current period
  std::uint64_t stride_ = 1;
  std::uint64_t skipped_ = 0;
};

}  // namespace quorate::admission
