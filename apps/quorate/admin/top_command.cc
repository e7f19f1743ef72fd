#include "admin/top_command.h"

#include <algorithm>
#include <array>
#include <map>
#include <vector>

#include <CLI/CLI.hpp>

#include "cluster/status.h"
#include "codec/field_list.h"
#include "codec/json.h"
#include "dev/status_output.h"
#include "net/client/rpc_client.h"
#include "ranges/admin/key_text.h"
#include "server/command_line/command_line.h"
#include "server/command_line/output.h"
#include "service/clients/client_usage.h"
#include "service/operator_call.h"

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

struct TopTables {
  std::array<std::vector<TopRow>, service::kUsageTables> tables;
  std::vector<Error> errors;  ///< of the members that are not included
};

Result<service::UsageReport> fetch_usage(const ClusterClient& cluster, const NodeResponse& member) {
  QUORATE_TRY(member.view);
  const Result<std::string> sent = client::call_node(member.endpoint, service::kCommandMethod,
                                                     service::encode_operator_request(service::kUsageCall, ""),
                                                     cluster.timeout_ms(), cluster.security());
  const Result<std::string> response = sent ? service::decode_operator_response(*sent) : sent;
  QUORATE_TRY(response);
  const auto report = codec::decode_message<service::UsageReport>(*response, service::kUsageReportFields);
  if (!report || report->period_ms == 0) {
    return fail(ErrorCode::invalid, member.endpoint + " sent a malformed report");
  }
  return *report;
}

/// Fails if no member has sent its report.
Result<TopTables> collect_top(ClusterClient& cluster, std::string_view sort, std::size_t max_rows) {
  TopTables top;
  std::map<service::UsageTable, std::map<std::string, TopRow>> sums;
  const std::vector<NodeResponse> members = cluster.query_all();
  for (const NodeResponse& member : members) {
    const Result<service::UsageReport> report = fetch_usage(cluster, member);
    if (!report) {
      top.errors.push_back(report.error());
      continue;
    }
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
    return std::unexpected(top.errors.front());
  }
  const auto column = sort == "requests"  ? &TopRow::requests
                      : sort == "bytes"   ? &TopRow::bytes
                      : sort == "watches" ? &TopRow::watches
                                          : &TopRow::work_ms;
  for (std::size_t i = 0; i < top.tables.size(); ++i) {
    std::vector<TopRow>& rows = top.tables[i];
    for (auto& [key, row] : sums[static_cast<service::UsageTable>(i)]) {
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
  const auto& [clients, users, prefixes] = top.tables;
  return json::Object()
      .add("clients", json::list(clients, row_json))
      .add("users", json::list(users, row_json))
      .add("prefixes", json::list(prefixes, row_json))
      .add("errors", json::list(top.errors, [](const Error& error) { return json::text(error.text); }))
      .done();
}

std::string text_of(const TopTables& top) {
  constexpr std::array kTitles = {"CLIENT", "USER", "PREFIX"};
  std::string text;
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
  return text;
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
  CLI::App app("show the clients, users and key prefixes that cause the most load", "quorate top");
  add_cluster_flags(app, endpoints, security);
  add_format_flag(app, format);
  app.add_option("--sort", sort, "the column to sort by: work, requests, bytes or watches")
      ->capture_default_str()
      ->check(CLI::IsMember({"work", "requests", "bytes", "watches"}));
  app.add_option("--limit", max_rows, "rows in each table")->capture_default_str()->check(CLI::Range(1, 1000));
  app.footer(
      "Rates cover the last 5 to 10 seconds. Work is an estimate of the main thread's time. With authentication "
      "enabled, this needs the root role. To refresh the output, run `watch quorate top`.");
  if (const std::optional<int> ended = parse_command_line(app, arguments)) {
    return *ended;
  }
  ClusterClient cluster(endpoints, security);
  const Result<TopTables> top = collect_top(cluster, sort, max_rows);
  if (!top) {
    return print_error("quorate top", top.error().text);
  }
  print_line(trim(format == "json" ? json_of(*top) : text_of(*top), "\n"));
  for (const Error& error : top->errors) {
    print_error("quorate top", "a member is not included: " + error.text);
  }
  return top->errors.empty() ? 0 : 1;
}

}  // namespace quorate
