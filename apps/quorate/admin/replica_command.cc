#include "admin/replica_command.h"

#include <algorithm>
#include <map>
#include <random>
#include <vector>

#include <CLI/CLI.hpp>

#include "base/text.h"
#include "cluster/client.h"
#include "cluster/zookeeper_login.h"
#include "codec/field_list.h"
#include "dev/status_output.h"
#include "server/command_line/command_line.h"
#include "server/command_line/output.h"
#include "server/members/compare_calls.h"
#include "terminal/progress.h"

namespace quorate {
namespace {

constexpr std::string_view kCompareCommand = "quorate replica compare";
constexpr client::CallLimits kCompareLimits{.call_timeout_ms = 60'000};

class ReplicaComparer {
 public:
  ReplicaComparer(ClusterClient& cluster, const MembershipView& view) : cluster_(cluster), view_(view) {}

  /// Learns the member's groups.
  [[nodiscard]] Status add_member(const NodeResponse& member) {
    QUORATE_TRY(member.view);
    const std::string& endpoint = member.endpoint;
    const Result<std::string> response = call(endpoint, service::kInspectMethod, server::kComparableGroupsCall, "");
    QUORATE_TRY(response);
    using Groups = std::vector<server::ComparableGroup>;
    const Groups groups = codec::decode_message<Groups>(*response, server::kComparableGroupsFields).value_or(Groups());
    for (const server::ComparableGroup& group : groups) {
      groups_[group.id].name = group.name;
      groups_[group.id].endpoints.push_back(endpoint);
    }
    return {};
  }

  /// Prints each problem and a summary. Returns true if all replicas of all groups are equal.
  [[nodiscard]] bool compare_all() {
    std::size_t equal = 0;
    std::size_t different = 0;
    for (auto& [id, group] : groups_) {
      const Report report = compare(id, group);
      const std::string absent = join(report.absent, ", ", [this](NodeId one) { return view_.label(one.value()); });
      const std::string name = group.name + " (group " + std::to_string(id.value()) + ")";
      if (report.is_mismatch()) {
        ++different;
        print_line(name + " at log index " + std::to_string(report.index.value()) + ": " + report.detail +
                   (report.outcome == Report::Outcome::no_majority ? "; no majority agrees" : ""));
      } else if (report.outcome != Report::Outcome::equal) {
        print_line(name + " was not compared: " + report.detail);
      } else if (!absent.empty()) {
        print_line(name + " was compared without " + absent + "; the other replicas are equal");
      } else {
        ++equal;
      }
      ++finished_;
      records_ += report.records;
    }
    print_line("groups: " + std::to_string(equal) + " equal, " + std::to_string(different) + " different, " +
               std::to_string(finished_ - equal - different) + " incomplete; " + std::to_string(records_) + " records" +
               (different > 0 ? "\nNext: docs/operating/failures.md#data-inconsistency" : ""));
    return equal == finished_;
  }

 private:
  using Report = node::ComparisonReport;
  struct Group {
    std::string name;
    std::vector<std::string> endpoints;  ///< of the members that have a replica
  };

  /// Tries the group's members in turn as the coordinator. A member that has failed comes last.
  Report compare(GroupId id, Group& group) {
    std::ranges::stable_sort(group.endpoints, {}, [this](const std::string& one) { return failures_[one]; });
    cluster_.set_endpoints(group.endpoints);
    Report report;
    cluster_.try_each([&](const std::string& endpoint) {
      const Result<Report> result = compare_at(endpoint, id, group.name);
      report = result ? *result : Report{.outcome = Report::Outcome::not_compared, .detail = result.error().text};
      const bool has_failed = report.outcome == Report::Outcome::not_compared;
      failures_[endpoint] += has_failed ? 1 : 0;
      return !has_failed;
    });
    return report;
  }

  Result<Report> compare_at(const std::string& endpoint, GroupId id, const std::string& name) {
    const std::uint64_t ticket = std::uniform_int_distribution<std::uint64_t>()(random_);
    const std::string request =
        codec::encode_message(server::CompareRequest{id, ticket}, server::kCompareRequestFields);
    QUORATE_TRY(call(endpoint, service::kCommandMethod, server::kCompareCall, request));
    while (true) {
      const auto response = call(endpoint, service::kInspectMethod, server::kComparisonReportCall, request);
      QUORATE_TRY(response);
      const std::optional<Report> report = codec::decode_message<Report>(*response, node::kComparisonReportFields);
      if (!report) {
        return fail(ErrorCode::invalid, endpoint + " sent a malformed report");
      }
      progress_.report("comparing " + name + ", group " + std::to_string(finished_ + 1) + " of " +
                       std::to_string(groups_.size()) + "; " + std::to_string(records_ + report->records) + " records");
      if (report->outcome != Report::Outcome::running) {
        return *report;
      }
    }
  }

  Result<std::string> call(const std::string& endpoint, std::string_view method, std::string_view name,
                           std::string_view request) {
    const Result<std::string> response =
        cluster_.call(endpoint, method, service::encode_operator_request(name, request));
    QUORATE_TRY(response);
    return service::decode_operator_response(*response);
  }

  ClusterClient& cluster_;
  const MembershipView& view_;
  std::map<GroupId, Group> groups_;
  std::map<std::string, int> failures_;
  std::random_device random_;
  Progress progress_;
  std::size_t finished_ = 0;
  std::uint64_t records_ = 0;
};

}  // namespace

int replica_command(std::span<const std::string> arguments) {
  std::string endpoints = dev::default_endpoints();
  client::Security security;
  CLI::App app("check that the members have the same data", "quorate replica");
  app.require_subcommand(1);
  CLI::App& compare = *app.add_subcommand("compare", "compare the replicas of all services now");
  add_cluster_flags(compare, endpoints, security);
  add_zookeeper_login_flags(compare, security.operator_login);
  compare.footer(
      "Each member reads all of its data. A member that differs from a majority stops serving. Exits with 0 if all "
      "replicas were compared and are equal, and 1 otherwise.");
  if (const std::optional<int> ended = parse_command_line(app, arguments)) {
    return *ended;
  }
  ClusterClient cluster(endpoints, security, kCompareLimits);
  const Result<MembershipView> view = cluster.fetch_view();
  if (!view || !view->needs_leader()) {
    return print_error(kCompareCommand, view ? "this check needs a protocol with a log" : view.error().text);
  }
  ReplicaComparer comparer(cluster, *view);
  int exit_code = 0;
  for (const NodeResponse& member : cluster.query_all()) {
    if (const Status added = comparer.add_member(member); !added) {
      exit_code = print_error(kCompareCommand, "cannot list the groups of a member: " + added.error().text);
    }
  }
  return comparer.compare_all() ? exit_code : 1;
}

}  // namespace quorate
