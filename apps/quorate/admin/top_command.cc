#include "admin/top_command.h"

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <vector>

#include <CLI/CLI.hpp>

#include "admission/client_usage.h"
#include "base/size_text.h"
#include "cluster/key_space_calls.h"
#include "cluster/status.h"
#include "cluster/zookeeper_login.h"
#include "codec/field_list.h"
#include "codec/json.h"
#include "dev/status_output.h"
#include "net/client/rpc_client.h"
#include "ranges/admin/key_text.h"
#include "ranges/admin/messages.h"
#include "server/command_line/command_line.h"
#include "server/command_line/output.h"
#include "service/operator_call.h"
#include "terminal/table.h"

namespace quorate {
namespace {

constexpr std::size_t kDefaultTopRows = 10;

/// With one decimal place.
std::string rate_text(double rate) {
  const auto tenths = static_cast<std::uint64_t>(10 * rate + 0.5);
  return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10);
}

struct TopRow {
  std::string service;
  std::string name;
  double requests = 0;  ///< per second, like the next two
  double work_ms = 0;
  double bytes = 0;
  double watches = 0;
};

using TopColumn = double TopRow::*;

TopColumn top_column_named(std::string_view name) {
  if (name == "requests") {
    return &TopRow::requests;
  }
  if (name == "bytes") {
    return &TopRow::bytes;
  }
  if (name == "watches") {
    return &TopRow::watches;
  }
  return &TopRow::work_ms;
}

struct TopTables {
  std::array<std::vector<TopRow>, admission::kUsageTables> tables;
  std::vector<ranges::RangeReport> hot_keys;
  std::vector<Error> errors;       ///< of the members that are not included
  std::set<std::string> withheld;  ///< see UsageReport
  std::string coverage;            ///< empty unless some members cannot be queried from another machine
};

Result<admission::UsageReport> fetch_usage(const ClusterClient& cluster, const NodeResponse& member,
                                           const std::string& login) {
  QUORATE_TRY(member.view);
  const auto call = [&](std::string_view method) {
    const Result<std::string> sent =
        client::call_node(member.endpoint, method, service::encode_operator_request(admission::kUsageCall, login),
                          cluster.timeout_ms(), cluster.security());
    return sent ? service::decode_operator_response(*sent) : sent;
  };
  Result<std::string> response = call(service::kCommandMethod);
  if (!response && response.error().code == ErrorCode::permission_denied) {
    if (Result<std::string> without_root = call(service::kInspectMethod)) {
      response = std::move(without_root);
    }
  }
  QUORATE_TRY(response);
  const auto report = codec::decode_message<admission::UsageReport>(*response, admission::kUsageReportFields);
  if (!report || report->period_ms == 0) {
    return fail(ErrorCode::invalid, member.endpoint + " sent a malformed report");
  }
  return *report;
}

/// The ranges that cannot split, because most of their requests go to one key. Empty for a caller who is not root.
std::vector<ranges::RangeReport> fetch_hot_keys(const ClusterClient& cluster,
                                                const std::vector<NodeResponse>& members) {
  std::vector<ranges::RangeReport> all;
  for (const std::string& response : call_key_spaces(cluster, members, service::kCommandMethod, ranges::kHotKeysCall)) {
    const ranges::RangeList list = ranges::decode_range_list(response).value_or(ranges::RangeList());
    all.insert(all.end(), list.ranges.begin(), list.ranges.end());
  }
  std::ranges::stable_sort(all, std::greater<>(), &ranges::RangeReport::load);
  return all;
}

/// One response or failure for each member, although several endpoints may lead to it. A member that cannot be queried
/// from another machine is no failure.
std::vector<NodeResponse> distinct_members(const std::vector<NodeResponse>& responses) {
  const MembershipView* const view = best_view(responses);
  std::vector<NodeResponse> members;
  for (const NodeResponse& response : responses) {
    const auto is_local_elsewhere = [&response](const v1::MemberDescription& member) {
      return !doctor::can_be_queried(member) && doctor::is_endpoint_of(member, response.endpoint);
    };
    const bool is_needed = response.view ? response_of(members, response.view->node.id()) == nullptr
                                         : view == nullptr || std::ranges::none_of(view->members, is_local_elsewhere);
    if (is_needed) {
      members.push_back(response);
    }
  }
  return members;
}

std::string describe_coverage(const std::vector<NodeResponse>& responses) {
  const MembershipView* const view = best_view(responses);
  if (view == nullptr) {
    return "";
  }
  std::vector<std::string> covered;
  std::vector<std::string> others;
  for (const v1::MemberDescription& member : view->members) {
    if (response_of(responses, member.id()) != nullptr) {
      covered.push_back(view->label(member.id()));
    } else if (!doctor::can_be_queried(member)) {
      others.push_back(view->label(member.id()));
    }
  }
  return others.empty() ? ""
                        : "this covers only the clients of " + list_of_names(covered) + "; run `quorate top` on " +
                              list_of_names(others) + " for theirs";
}

/// Fails if no member has sent its report.
Result<TopTables> collect_top(ClusterClient& cluster, std::string_view sort, std::size_t max_rows,
                              const std::string& login = {}) {
  TopTables top;
  std::map<admission::UsageTable, std::map<std::string, TopRow>> sums;
  const std::vector<NodeResponse> members = distinct_members(cluster.query_all());
  top.coverage = describe_coverage(members);
  for (const NodeResponse& member : members) {
    const Result<admission::UsageReport> report = fetch_usage(cluster, member, login);
    if (!report) {
      top.errors.push_back(report.error());
      continue;
    }
    top.withheld.insert(report->withheld.begin(), report->withheld.end());
    const double seconds = static_cast<double>(report->period_ms) / 1e3;
    for (const auto& [table, service, name, usage] : report->rows) {
      TopRow& row =
          sums[table].try_emplace(service + " " + name, TopRow{service, ranges::key_text(name)}).first->second;
      row.requests += static_cast<double>(usage.requests) / seconds;
      row.work_ms += static_cast<double>(usage.work_ns) / 1e6 / seconds;
      row.bytes += static_cast<double>(usage.bytes) / seconds;
      row.watches += static_cast<double>(usage.watches);
    }
  }
  if (!top.errors.empty() && top.errors.size() == members.size()) {
    // The members were waiting for a ReadIndex, so their errors would call them unresponsive.
    if (const MembershipView* const view = best_view(members); view != nullptr && view->leader == 0) {
      return fail(ErrorCode::busy, "the list of clients needs a quorum, and the cluster has no leader");
    }
    return std::unexpected(top.errors.front());
  }
  top.hot_keys = fetch_hot_keys(cluster, members);
  top.hot_keys.resize(std::min(top.hot_keys.size(), max_rows));
  const TopColumn column = top_column_named(sort);
  for (std::size_t i = 0; i < top.tables.size(); ++i) {
    std::vector<TopRow>& rows = top.tables[i];
    for (auto& [key, row] : sums[static_cast<admission::UsageTable>(i)]) {
      rows.push_back(std::move(row));
    }
    std::ranges::stable_sort(rows, std::greater<>(), column);
    rows.resize(std::min(rows.size(), max_rows));
  }
  return top;
}

std::string json_of(const TopTables& top) {
  const auto row_json = [](const TopRow& row) {
    return json::Object()
        .text("service", row.service)
        .text("name", row.name)
        .add("requests_per_second", rate_text(row.requests))
        .add("work_ms_per_second", rate_text(row.work_ms))
        .number("bytes_per_second", static_cast<std::uint64_t>(row.bytes))
        .number("watches", static_cast<std::uint64_t>(row.watches))
        .done();
  };
  const auto hot_key_json = [](const ranges::RangeReport& range) {
    return json::Object()
        .text("key", ranges::key_text(range.hot_key))
        .number("range", range.descriptor.id.value())
        .number("requests_per_second", range.load)
        .done();
  };
  const auto& [clients, users, prefixes] = top.tables;
  return json::Object()
      .add("clients", json::list(clients, row_json))
      .add("users", json::list(users, row_json))
      .add("prefixes", json::list(prefixes, row_json))
      .add("hot_keys", json::list(top.hot_keys, hot_key_json))
      .text("coverage", top.coverage)
      .add("withheld", json::texts(top.withheld))
      .add("errors", json::list(top.errors, [](const Error& error) { return json::text(error.text); }))
      .done();
}

std::string text_of(const TopTables& top) {
  constexpr std::array kTitles = {"CLIENT", "USER", "PREFIX"};
  std::string text = top.coverage.empty() ? "" : top.coverage + "\n\n";
  for (std::size_t i = 0; i < kTitles.size(); ++i) {
    std::vector<std::vector<std::string>> lines = {
        {kTitles[i], "SERVICE", "REQUESTS/S", "WORK MS/S", "BYTES/S", "WATCHES"}};
    for (const TopRow& row : top.tables[i]) {
      lines.push_back({row.name, row.service, rate_text(row.requests), rate_text(row.work_ms),
                       size_text(static_cast<std::uint64_t>(row.bytes)),
                       std::to_string(static_cast<std::uint64_t>(row.watches))});
    }
    text += (i == 0 ? "" : "\n") + table_of(std::move(lines));
  }
  std::vector<std::vector<std::string>> keys = {{"HOT KEY", "RANGE", "REQUESTS/S"}};
  for (const ranges::RangeReport& range : top.hot_keys) {
    keys.push_back(
        {ranges::key_text(range.hot_key), std::to_string(range.descriptor.id.value()), std::to_string(range.load)});
  }
  return text + (top.hot_keys.empty() ? "" : "\n" + table_of(std::move(keys)));
}

}  // namespace

Result<std::string> top_as_json(ClusterClient& cluster, std::string_view sort) {
  const Result<TopTables> top = collect_top(cluster, sort, kDefaultTopRows);
  QUORATE_TRY(top);
  return json_of(*top);
}

int top_command(std::span<const std::string> arguments) {
  std::string endpoints = dev::default_endpoints();
  std::string format = "simple";
  std::string sort = "work";
  std::size_t max_rows = kDefaultTopRows;
  client::Security security;
  std::string zookeeper_login;
  CLI::App app("show the clients, users and key prefixes that cause the most load", "quorate top");
  add_cluster_flags(app, endpoints, security);
  add_zookeeper_login_flags(app, zookeeper_login);
  add_format_flag(app, format);
  app.add_option("--sort", sort, "the column to sort by: work, requests, bytes or watches")
      ->capture_default_str()
      ->check(CLI::IsMember({"work", "requests", "bytes", "watches"}));
  app.add_option("--limit", max_rows, "rows in each table")->capture_default_str()->check(CLI::Range(1, 1000));
  app.footer(
      "Rates cover the last 5 to 10 seconds. Work is an estimate of the main thread's time. With authentication "
      "enabled, this needs the root role. ZooKeeper's rows need the right to back up the tree instead. To refresh the "
      "output, run `watch quorate top`.");
  if (const std::optional<int> ended = parse_command_line(app, arguments)) {
    return *ended;
  }
  security.operator_login = zookeeper_login;  // for the audit log
  ClusterClient cluster(endpoints, security);
  cluster.announce_waits("quorate top");
  const Result<TopTables> top = collect_top(cluster, sort, max_rows, zookeeper_login);
  if (!top) {
    return print_error("quorate top", top.error().text);
  }
  format == "json" ? print_data(trim(json_of(*top), "\n")) : print_line(trim(text_of(*top), "\n"));
  for (const Error& error : top->errors) {
    print_error("quorate top", "a member is not included: " + error.text);
  }
  for (const std::string& name : top->withheld) {
    print_error("quorate top", "rows of " + name + " are left out, because they need the right to back it up");
  }
  return top->errors.empty() ? 0 : 1;
}

}  // namespace quorate
