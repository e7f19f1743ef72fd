#include "space/command.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include <CLI/CLI.hpp>

#include "base/size_text.h"
#include "cluster/zookeeper_login.h"
#include "codec/json.h"
#include "dev/status_output.h"
#include "ranges/admin/key_text.h"
#include "server/command_line/argument_rules.h"
#include "server/command_line/command_line.h"
#include "server/command_line/output.h"
#include "space/scan.h"
#include "terminal/progress.h"
#include "terminal/table.h"

namespace quorate {
namespace {

constexpr std::string_view kUsageCommand = "quorate usage";
/// The web UI gives up on a request after 15 s.
constexpr auto kMaxPageScanTime = std::chrono::seconds(12);
constexpr std::size_t kMaxShownNameBytes = 80;

struct UsageQuery {
  std::string service{};  ///< empty: all
  std::string prefix{};   ///< as key_text()
  std::string sort = "size";
  std::size_t limit = 20;

  [[nodiscard]] usage::Measure measure() const {
    if (sort == "keys") {
      return usage::Measure::keys;
    }
    if (sort == "history") {
      return usage::Measure::history;
    }
    return sort == "recent" ? usage::Measure::recent : usage::Measure::bytes;
  }
};

struct ServiceUsage {
  std::string service;
  Result<usage::Report> report;
};

using OnUsagePage = std::function<Status(const std::string& service, const usage::Report&)>;

Result<std::vector<ServiceUsage>> collect_usage(ClusterClient& cluster, const UsageQuery& query,
                                                const OnUsagePage& on_page) {
  const std::optional<std::string> prefix = ranges::parse_key_text(query.prefix);
  if (!prefix) {
    return fail(ErrorCode::invalid, "the prefix has a backslash that does not begin \\xNN", "write it as \\x5c");
  }
  const std::vector<NodeResponse> members = cluster.query_all();
  if (best_view(members) == nullptr) {
    return std::unexpected(explain_missing_view(members));
  }
  const std::vector<std::string> services =
      query.service.empty() ? scannable_services(members) : std::vector{query.service};
  if (services.empty()) {
    return fail(ErrorCode::busy, "no member that responds serves any keys", "see `quorate status`");
  }
  std::vector<ServiceUsage> all;
  for (const std::string& service : services) {
    all.push_back({service, scan_usage(cluster, members, service, *prefix, std::bind_front(on_page, service))});
  }
  return all;
}

json::Object size_json(const usage::Size& size) {
  return json::Object()
      .number("keys", size.keys)
      .number("live_bytes", size.live_bytes)
      .number("old_versions", size.old_versions)
      .number("history_bytes", size.history_bytes)
      .number("recent_bytes", size.of(usage::Measure::recent));
}

std::string usage_json(const std::vector<ServiceUsage>& all, const UsageQuery& query) {
  const auto line_json = [](const usage::Line& line) {
    return json::Object()
        .text(line.row.is_key ? "key" : "prefix", ranges::key_text(line.row.name))
        .number("depth", line.depth)
        .add_all(size_json(line.row.size))
        .done();
  };
  const auto service_json = [&](const ServiceUsage& one) {
    json::Object out;
    out.text("service", one.service);
    if (!one.report) {
      return out.text("error", one.report.error().text).done();
    }
    const usage::Coverage& coverage = one.report->coverage;
    return out.add("total", size_json(one.report->total).done())
        .add("rows", json::list(usage::outline(*one.report, query.measure(), query.limit), line_json))
        .number("recent_seconds", coverage.recent_seconds)
        .flag("recent_is_estimated", coverage.is_recent_estimated)
        .flag("only_readable_keys", coverage.is_restricted)
        .done();
  };
  return json::Object().text("prefix", query.prefix).add("services", json::list(all, service_json)).done();
}

std::string usage_text(const std::string& service, const usage::Report& report, const UsageQuery& query) {
  const std::string about = report.coverage.is_recent_estimated ? "~" : "";
  std::vector<std::vector<std::string>> table = {{"PREFIX", "SHARE", "KEYS", "LIVE", "HISTORY", "RECENT"}};
  const auto add_line = [&](std::string name, const usage::Size& size) {
    const std::uint64_t whole = std::max<std::uint64_t>(report.total.of(query.measure()), 1);
    table.push_back({std::move(name), std::to_string((100 * size.of(query.measure()) + whole / 2) / whole) + "%",
                     std::to_string(size.keys), size_text(size.live_bytes), size_text(size.history_bytes),
                     about + size_text(size.of(usage::Measure::recent))});
  };
  add_line(service + (query.prefix.empty() ? "" : " " + query.prefix), report.total);
  for (const usage::Line& line : usage::outline(report, query.measure(), query.limit)) {
    std::string name = usage_row_text(line.row);
    if (name.size() > kMaxShownNameBytes) {
      name = name.substr(0, kMaxShownNameBytes / 2) + "..." + name.substr(name.size() - kMaxShownNameBytes / 2);
    }
    add_line(std::string(2 * (line.depth + 1), ' ') + name, line.row.size);
  }
  std::string text = table_of(std::move(table)) + "RECENT was written in " + recent_period_text(report.coverage);
  if (const usage::Row* const row = usage::main_row(report, usage::Measure::recent)) {
    text += "; the largest part is " + usage_row_text(*row) + " (" + about +
            size_text(row->size.of(usage::Measure::recent)) + ")";
  }
  return text + "\n" + (report.coverage.is_restricted ? "only the keys that this user may read are counted\n" : "");
}

}  // namespace

Result<std::string> usage_as_json(ClusterClient& cluster, std::string_view service, std::string_view prefix,
                                  std::string_view sort) {
  const UsageQuery query{.service = std::string(service), .prefix = std::string(prefix), .sort = std::string(sort)};
  const auto deadline = std::chrono::steady_clock::now() + kMaxPageScanTime;
  const auto check_time = [deadline](const std::string&, const usage::Report&) -> Status {
    if (std::chrono::steady_clock::now() > deadline) {
      return fail(ErrorCode::busy, "the scan takes too long for this page", "choose a prefix, or run `quorate usage`");
    }
    return {};
  };
  return collect_usage(cluster, query, check_time).transform([&](const auto& all) { return usage_json(all, query); });
}

int usage_command(std::span<const std::string> arguments) {
  std::string endpoints = dev::default_endpoints();
  std::string format = "simple";
  UsageQuery query;
  client::Security security;
  CLI::App app("show what takes the space: keys, live bytes, history and recent writes by prefix",
               std::string(kUsageCommand));
  app.add_option("PREFIX", query.prefix, "count only the keys that begin with this; \\xNN stands for any byte")
      ->check(may_be_empty());
  add_cluster_flags(app, endpoints, security);
  add_zookeeper_login_flags(app, security.operator_login);
  add_format_flag(app, format);
  app.add_option("--service", query.service, "only this service: etcd, zookeeper, ranges or transactions")
      ->check(CLI::IsMember({"etcd", "zookeeper", "ranges", "transactions"}));
  app.add_option("--sort", query.sort, "what to sort by: size (live and history), keys, history or recent")
      ->capture_default_str()
      ->check(CLI::IsMember({"size", "keys", "history", "recent"}));
  app.add_option("--limit", query.limit, "rows for each service")
      ->capture_default_str()
      ->check(CLI::Range(std::size_t{1}, usage::Ranking::kRows));
  app.footer(
      "Sizes are those of one replica, before compression. RECENT is the part that was written in the last hour. With "
      "authentication enabled, only the etcd keys that the user may read are counted, and ranges need the root role. "
      "Znodes need the right to back up the tree.");
  if (const std::optional<int> ended = parse_command_line(app, arguments)) {
    return *ended;
  }
  ClusterClient cluster(endpoints, security);
  cluster.announce_waits(kUsageCommand);
  const Result<std::vector<ServiceUsage>> all = [&] {
    Progress progress(Progress::Style::one_line);
    return collect_usage(cluster, query, [&progress](const std::string& service, const usage::Report& report) {
      progress.report(service + ": counted " + std::to_string(report.total.keys) + " keys, " +
                      size_text(report.total.bytes()));
      return Status();
    });
  }();
  if (!all) {
    return print_error(kUsageCommand, all.error().text);
  }
  std::vector<std::string> tables;
  bool has_failed = false;
  for (const auto& [service, report] : *all) {
    if (report) {
      tables.push_back(usage_text(service, *report, query));
    } else {
      print_error(kUsageCommand, service + " is left out: " + report.error().text);
      has_failed |= report.error().code != ErrorCode::permission_denied;
    }
  }
  format == "json" ? print_data(usage_json(*all, query)) : print_text(join(tables, "\n"));
  return has_failed || tables.empty() ? 1 : 0;
}

}  // namespace quorate
