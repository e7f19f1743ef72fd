// `quorate range show-transactions`: the cluster's time, the safe point and its blockers, and old locks.
// `quorate range gc` advances the safe point, and `release-safe-point` removes a blocker.
//
// Only a range's leader knows its old locks, so the command queries every member.

#include <algorithm>
#include <cstdio>
#include <utility>

#include "base/utc_text.h"
#include "cluster/status.h"
#include "codec/json.h"
#include "range/paged_reader.h"
#include "range/subcommands.h"
#include "ranges/admin/key_text.h"
#include "ranges/admin/transaction_messages.h"
#include "server/command_line/output.h"

namespace quorate::range_cli {
namespace {

using ranges::TransactionsReport;

struct ClusterReport {
  /// The report of the member with the latest safe point, with the other members' old locks added.
  TransactionsReport all;
  std::vector<NodeId> silent;
  ranges::mvcc::Timestamp min_safe_point = 0;
};

Result<ClusterReport> collect_reports(RangeClient& client) {
  ClusterReport cluster;
  for (const ranges::NodeTotals& one : client.nodes().nodes) {
    cluster.silent.push_back(one.node.id);
  }
  std::vector<TransactionsReport> reports;
  for (const std::string& response : client.query_all_members(ranges::kReportCall)) {
    const std::optional<TransactionsReport> report = ranges::decode_transactions_report(response);
    if (report && std::ranges::count(reports, report->node, &TransactionsReport::node) == 0) {
      std::erase(cluster.silent, report->node);
      reports.push_back(*report);
    }
  }
  if (reports.empty()) {
    return fail(ErrorCode::io, "no member has responded", "run `quorate doctor` to find the cause");
  }
  std::ranges::sort(reports, {}, [](const TransactionsReport& one) { return std::pair(one.safe_point, one.now); });
  cluster.min_safe_point = reports.front().safe_point;
  TransactionsReport& all = cluster.all = std::move(reports.back());
  reports.pop_back();
  for (const TransactionsReport& other : reports) {
    all.gc_backlog = std::max(all.gc_backlog, other.gc_backlog);
    all.ranges_with_old_locks += other.ranges_with_old_locks;
    all.old_locks.insert(all.old_locks.end(), other.old_locks.begin(), other.old_locks.end());
  }
  std::ranges::sort(all.old_locks, {}, [](const ranges::OldLock& old) { return old.lock.start_ts; });
  return cluster;
}

std::uint64_t time_left_ms(const TransactionsReport& report, const ranges::ServiceSafePoint& service_safe_point) {
  return service_safe_point.expires_ms - ranges::mvcc::physical_ms_of(report.now);
}

std::string report_json(const RangeClient& client, const ClusterReport& cluster) {
  const TransactionsReport& all = cluster.all;
  const auto service_safe_point_json = [&all](const ranges::ServiceSafePoint& service_safe_point) {
    return json::Object()
        .text("name", ranges::key_text(service_safe_point.name))
        .number("timestamp", service_safe_point.at)
        .number("expires_in_ms", time_left_ms(all, service_safe_point))
        .done();
  };
  const auto lock_json = [&all](const ranges::OldLock& old) {
    return json::Object()
        .number("range", old.range.value())
        .text("key", ranges::key_text(old.lock.key.view()))
        .text("primary", ranges::key_text(old.lock.primary.view()))
        .number("start_timestamp", old.lock.start_ts)
        .number("age_ms", all.age_ms_of(old.lock.start_ts))
        .done();
  };
  return json::Object()
      .number("timestamp", all.now)
      .number("safe_point", all.safe_point)
      .number("retention_ms", all.retention_ms)
      .text("standstill", all.reason)
      .add("holds", json::list(all.service_safe_points, service_safe_point_json))
      .number("gc_backlog_ranges", all.gc_backlog)
      .number("ranges_with_old_locks", all.ranges_with_old_locks)
      .add("old_locks", json::list(all.old_locks, lock_json))
      .add("silent_nodes",
           json::list(cluster.silent, [&client](NodeId node) { return json::text(client.name_of(node)); }))
      .done();
}

std::string summary_text(const RangeClient& client, const ClusterReport& cluster) {
  const TransactionsReport& all = cluster.all;
  const auto with_age = [&all](ranges::mvcc::Timestamp ts) {
    return timestamp_text(ts) + ", " + ranges::age_text(all.age_ms_of(ts)) + " ago";
  };
  std::vector<std::vector<std::string>> rows = {
      {"timestamp", all.now == 0 ? "none issued yet" : timestamp_text(all.now)},
      {"safe point", all.safe_point == 0 ? "none yet: all versions are kept" : with_age(all.safe_point)},
      {"retention", all.retention_ms == 0 ? "none" : ranges::age_text(all.retention_ms)},
      {"ranges awaiting GC", std::to_string(all.gc_backlog)},
      {"held back", all.reason.empty() ? "no" : all.reason}};
  for (const ranges::ServiceSafePoint& service_safe_point : all.service_safe_points) {
    rows.push_back({"service safe point", ranges::key_text(service_safe_point.name) + " at " +
                                              with_age(service_safe_point.at) + "; it expires in " +
                                              ranges::age_text(time_left_ms(all, service_safe_point))});
  }
  std::string old_locks = "none";
  if (const std::uint64_t count = all.ranges_with_old_locks; count > 0) {
    old_locks = "in " + std::to_string(count) + (count == 1 ? " range" : " ranges");
  }
  if (!cluster.silent.empty()) {
    old_locks += "; no response from " + client.names_of(cluster.silent);
  }
  rows.push_back({"old locks", old_locks});
  return table_of(std::move(rows));
}

std::string old_locks_text(const TransactionsReport& all) {
  std::vector<std::vector<std::string>> rows = {{"RANGE", "AGE", "TRANSACTION", "KEY", "PRIMARY KEY"}};
  for (const ranges::OldLock& old : all.old_locks) {
    rows.push_back({std::to_string(old.range.value()), ranges::age_text(all.age_ms_of(old.lock.start_ts)),
                    std::to_string(old.lock.start_ts), ranges::key_text(old.lock.key.view()),
                    ranges::key_text(old.lock.primary.view())});
  }
  return all.old_locks.empty() ? "" : "\n" + table_of(std::move(rows));
}

}  // namespace

std::string timestamp_text(ranges::mvcc::Timestamp ts) {
  return std::to_string(ts) + " (" + utc_text(static_cast<std::int64_t>(ranges::mvcc::physical_ms_of(ts))) + ")";
}

Status show_transactions(RangeClient& client, const Options& options) {
  const Result<ClusterReport> cluster = collect_reports(client);
  QUORATE_TRY(cluster);
  const std::string text = options.is_json() ? report_json(client, *cluster) + "\n"
                                             : summary_text(client, *cluster) + old_locks_text(cluster->all);
  print_text(text);
  return {};
}

Status release_safe_point(RangeClient& client, const Options& options) {
  const std::string& text = options.released_service_id;
  const Result<ClusterReport> cluster = collect_reports(client);
  QUORATE_TRY(cluster);
  const std::string name = ranges::parse_key_text(text).value_or(text);
  if (std::ranges::count(cluster->all.service_safe_points, name, &ranges::ServiceSafePoint::name) == 0) {
    return fail(ErrorCode::not_found, "there is no service safe point `" + text + "`",
                "run `quorate range show-transactions` to list them");
  }
  const Status released = client.repeat([&]() -> Status {
    QUORATE_TRY(set_service_safe_point(client, {.name = name}));
    return {};
  });
  return released ? show_transactions(client, options) : released;
}

Status acknowledge_rollback(RangeClient& client, const Options& options) {
  QUORATE_TRY(client.run_admin_command(ranges::AcknowledgeRollbackCommand()));
  print_line(options.is_json() ? json::Object().text("state", "acknowledged").done()
                               : "the rollback is acknowledged; no data was changed");
  return {};
}

Status collect_garbage(RangeClient& client, const Options& options) {
  ranges::mvcc::Timestamp target = 0;
  Status status = client.repeat([&]() -> Status {
    const Result<ranges::mvcc::Timestamp> now = take_timestamp(client);
    QUORATE_TRY(now);
    target = *now - std::min(*now, ranges::mvcc::timestamp_at(1000ULL * options.keep_s));
    QUORATE_TRY(client.call(Access::root, ranges::kGcCall, ranges::encode_timestamp_call(target)));
    return {};
  });
  for (std::uint64_t left = UINT64_MAX; status && left != 0;) {  // each step of progress restarts the timeout
    status = client.repeat([&]() -> Status {
      const Result<ClusterReport> cluster = collect_reports(client);
      QUORATE_TRY(cluster);
      if (cluster->min_safe_point < target) {
        const std::string& reason = cluster->all.reason;
        return fail(ErrorCode::busy, "the safe point has not advanced yet" + (reason.empty() ? "" : ": " + reason));
      }
      const bool has_fallen = cluster->all.gc_backlog < left;
      left = std::min(left, cluster->all.gc_backlog);
      return has_fallen ? Status() : fail(ErrorCode::busy, "ranges awaiting GC: " + std::to_string(left));
    });
  }
  return status ? show_transactions(client, options) : status;
}

}  // namespace quorate::range_cli
