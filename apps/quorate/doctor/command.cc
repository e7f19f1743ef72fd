#include "doctor/command.h"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <map>
#include <optional>
#include <ranges>
#include <thread>
#include <utility>
#include <vector>

#include <CLI/CLI.hpp>

#include "base/text.h"
#include "cluster/finding.h"
#include "cluster/probes.h"
#include "cluster/product_findings.h"
#include "cluster/status.h"
#include "codec/json.h"
#include "dev/cluster.h"
#include "dev/status_output.h"
#include "doctor/bundle_file.h"
#include "doctor/cluster_diagnosis.h"
#include "doctor/directory_findings.h"
#include "doctor/version_hold.h"
#include "server/command_line/command_line.h"
#include "server/command_line/output.h"
#include "space/quota_findings.h"
#include "terminal/progress.h"

namespace quorate {
namespace {

constexpr std::string_view kDoctor = "quorate doctor";
/// Members that have just started may need this long to connect to each other.
constexpr auto kLinkTimeout = std::chrono::seconds(3);

struct DoctorOptions {
  std::string endpoints = dev::default_endpoints();
  std::vector<std::string> directories;
  client::Security security;
  std::string format;
  std::string bundle;  ///< its path; empty if none is wanted
  int timeout = 5;     ///< seconds
};

struct DoctorReport {
  std::string heading;  ///< a table of the directories; empty for a running cluster
  doctor::Diagnosis diagnosis;
  bool is_of_running_cluster = false;
  std::string details;
  std::vector<std::string> failures;  ///< of requests
  std::string checked;
  std::vector<std::string> not_checked;                      ///< checks that cannot be run from here
  std::map<std::string, std::int64_t> election_timeouts_ms;  ///< the effective timeouts, by member name
  std::vector<doctor::BundledMember> members;                ///< only with --bundle
};

/// Replaces a `quorate dev` directory with its running nodes or, if all are stopped, with their data directories.
void expand_dev_folder(DoctorOptions& options) {
  if (options.directories.size() != 1) {
    return;
  }
  std::optional<dev::ClusterDirectory> folder = dev::ClusterDirectory::find(options.directories.front());
  if (!folder || folder->nodes().empty()) {
    return;
  }
  const dev::Cluster cluster(std::move(*folder));
  options.endpoints = dev::running_endpoints(cluster);
  options.directories.clear();
  if (options.endpoints.empty()) {
    for (const dev::NodePlan& node : cluster.nodes()) {
      options.directories.push_back(cluster.folder().data_directory(node));
    }
  }
}

DoctorReport examine_stopped(const DoctorOptions& options) {
  DoctorReport report;
  std::vector<server::StoppedDirectory> directories;
  for (const std::string& path : options.directories) {
    if (Result<server::StoppedDirectory> found = server::inspect_stopped_directory(path)) {
      directories.push_back(std::move(*found));
      report.checked += (report.checked.empty() ? "the data in '" : ", '") + path + "'";
    } else {
      report.failures.push_back(found.error().text);
    }
  }
  report.heading = doctor::describe_directories(directories);
  for (Finding& finding : doctor::examine_directories(directories)) {
    report.diagnosis.problems.push_back({.cause = std::move(finding)});
  }
  return report;
}

/// True if a problem could be caused by a recent start: members need a moment to connect to each other and to discover
/// the leaders.
bool may_be_starting(const std::vector<NodeResponse>& responses) {
  const auto is_usual_at_start = [](const Problem& problem) {
    const std::string& kind = problem.cause.kind;
    return kind == "member_partitioned" || kind == "link_missing" || kind == "no_leader" ||
           kind == "member_without_leader";
  };
  return best_view(responses) != nullptr &&
         std::ranges::any_of(doctor::diagnose_cluster({.responses = responses}, kProductFindings).problems,
                             is_usual_at_start);
}

std::vector<NodeResponse> query_started_members(ClusterClient& cluster, const v1::DescribeRequest& wanted) {
  const auto deadline = std::chrono::steady_clock::now() + kLinkTimeout;
  Progress progress(Progress::Style::one_line);
  std::vector<NodeResponse> responses = cluster.query_all(wanted);
  while (std::chrono::steady_clock::now() < deadline && may_be_starting(responses)) {
    progress.report("waiting for members that may just have started");
    std::this_thread::sleep_for(std::chrono::seconds(1));
    responses = cluster.query_all(wanted);
  }
  return responses;
}

DoctorReport examine_running(const DoctorOptions& options) {
  ClusterClient cluster(options.endpoints, options.security, options.timeout * 1000);
  cluster.announce_waits(kDoctor);
  v1::DescribeRequest wanted;
  wanted.set_history_since_ms(options.bundle.empty() ? 0 : 1);
  const doctor::ClusterObservations observed = observe_cluster(cluster, query_started_members(cluster, wanted));
  DoctorReport report;
  if (!options.bundle.empty()) {
    report.members = collect_bundled_members(cluster, observed.responses);
  }
  const MembershipView* const view = best_view(observed.responses);
  if (view == nullptr) {
    const bool may_be_stopped = std::ranges::any_of(observed.responses, [](const NodeResponse& one) {
      return one.view.error().code == ErrorCode::connection_refused;
    });
    report.failures = {explain_missing_view(observed.responses).text +
                       (may_be_stopped ? ". If all members are stopped, check their data: --data-dir DIRECTORY" : "")};
    return report;
  }
  const doctor::ClusterDiagnosis diagnosis = doctor::diagnose_cluster(observed, kProductFindings);
  const health::ClusterSummary& summary = diagnosis.summary;
  report.diagnosis = static_cast<const doctor::Diagnosis&>(diagnosis);
  report.is_of_running_cluster = true;
  const std::string tables = (view->node.tree().empty() ? "" : describe_members(*view) + "\n") +
                             describe_zones(observed.ranges.zones, summary);
  report.details = tables.empty() ? "" : "\n" + tables;
  if (const Version version = view->node.cluster_version(); doctor::find_version_hold(summary, version).limit != 0) {
    report.details += doctor::describe_cluster_version(summary, version) + "\n";
  }
  report.details += describe_backups(summary);
  report.checked = summary.scope();
  report.not_checked = summary.gaps();
  for (const health::NodeReport& node : summary.reports()) {
    if (const std::optional<Duration> timeout = node.election_timeout()) {
      report.election_timeouts_ms[node.name] = *timeout / std::chrono::milliseconds(1);
    }
  }
  return report;
}

std::string doctor_report_as_json(const DoctorReport& report) {
  json::Object timeouts;
  for (const auto& [member, timeout_ms] : report.election_timeouts_ms) {
    timeouts.number(member, timeout_ms);
  }
  json::Object out;
  out.flag("healthy", report.diagnosis.problems.empty() && report.failures.empty());
  if (report.is_of_running_cluster) {
    add_diagnosis(report.diagnosis, out);
  } else {
    out.add("findings", problems_as_json(report.diagnosis.problems));
  }
  return out.add("not_seen", json::texts(report.failures))
      .text("looked_at", report.checked)
      .add("not_looked_at", json::texts(report.not_checked))
      .add("election_timeouts_ms", timeouts.done())
      .done();
}

std::string describe_election_timeouts(const std::map<std::string, std::int64_t>& timeouts_ms) {
  if (timeouts_ms.size() > kMaxListedMembers) {
    const auto [min, max] = std::ranges::minmax(std::views::values(timeouts_ms));
    return std::to_string(min) + " to " + std::to_string(max) + " ms";
  }
  return join(timeouts_ms, ", ", [](const auto& one) { return one.first + " " + std::to_string(one.second) + " ms"; });
}

void print_doctor_report(const DoctorReport& report) {
  for (const std::string& reason : report.failures) {
    print_error(kDoctor, reason);
  }
  print_text(report.heading + describe_problems(report.diagnosis.problems));
  if (report.diagnosis.problems.empty() && report.failures.empty()) {
    print_line("no problems found in " + report.checked);
  }
  if (report.is_of_running_cluster) {
    print_line(terminal_text(report.diagnosis.tolerance_text()));
  }
  print_text(report.details);
  if (!report.election_timeouts_ms.empty()) {
    print_line("effective election timeout: " + describe_election_timeouts(report.election_timeouts_ms));
  }
  for (const std::string& gap : report.not_checked) {
    print_line("not checked: " + gap);
  }
}

}  // namespace

int doctor_command(std::span<const std::string> arguments, const std::string& commit) {
  DoctorOptions options;
  CLI::App app(
      "diagnose problems and suggest fixes, most urgent first; exits with 0 if there are no problems, 1 if there are, "
      "and 2 if the check could not be run",
      std::string(kDoctor));
  add_cluster_flags(app, options.endpoints, options.security);
  app.add_option("--data-dir", options.directories,
                 "check the data directories of stopped members instead, or the cluster in a `quorate dev` directory; "
                 "read-only");
  app.add_option("--bundle", options.bundle,
                 "also write a file for a bug report, with the releases, settings, findings, metrics and events of all "
                 "members, but no keys, values or secrets; with -, print only that")
      ->type_name("FILE");
  add_format_flag(app, options.format);
  add_seconds_flag(app, "--timeout", options.timeout, "timeout per node, in seconds");
  if (const std::optional<int> ended = parse_command_line(app, arguments)) {
    return *ended;
  }
  expand_dev_folder(options);
  DoctorReport report = options.directories.empty() ? examine_running(options) : examine_stopped(options);
  if (report.is_of_running_cluster) {
    ClusterClient cluster(options.endpoints, options.security, options.timeout * 1000);
    name_largest_prefix(cluster, report.diagnosis);
  }
  if (options.bundle == kBundleToStdout) {
    for (const std::string& reason : report.failures) {
      print_error(kDoctor, reason);
    }
  } else if (options.format == "json") {
    print_data(doctor_report_as_json(report));
  } else {
    print_doctor_report(report);
  }
  if (!options.bundle.empty()) {
    if (const Status written = write_bundle(options.bundle, commit, report.diagnosis, report.members); !written) {
      return print_error(kDoctor, written.error().text, 2);
    }
  }
  const auto needs_action = [](const Problem& problem) { return problem.cause.kind != health::kStandbyFinding; };
  if (std::ranges::any_of(report.diagnosis.problems, needs_action)) {
    return 1;
  }
  return report.failures.empty() ? 0 : 2;
}

}  // namespace quorate
