#include "doctor/command.h"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <optional>
#include <ranges>
#include <utility>
#include <vector>

#include <CLI/CLI.hpp>

#include "cluster/zones.h"
#include "codec/json.h"
#include "dev/cluster.h"
#include "dev/status_output.h"
#include "doctor/diagnosis.h"
#include "doctor/directory_findings.h"
#include "server/command_line/command_line.h"
#include "server/command_line/output.h"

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
  int timeout = 5;  ///< seconds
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

Diagnosis examine_stopped(const DoctorOptions& options) {
  Diagnosis diagnosis;
  std::vector<server::StoppedDirectory> directories;
  for (const std::string& path : options.directories) {
    if (Result<server::StoppedDirectory> found = server::inspect_stopped_directory(path)) {
      directories.push_back(std::move(*found));
      diagnosis.checked += (diagnosis.checked.empty() ? "the data in '" : ", '") + path + "'";
    } else {
      diagnosis.failed_requests.push_back(found.error().text);
    }
  }
  diagnosis.summary = describe_directories(directories);
  diagnosis.findings = examine_directories(directories);
  return diagnosis;
}

void print_diagnosis(const Diagnosis& diagnosis, bool is_json) {
  json::Object timeouts;
  std::string timeouts_text;
  for (const auto& [member, timeout_ms] : diagnosis.election_timeouts_ms) {
    timeouts.number(member, timeout_ms);
    timeouts_text += (timeouts_text.empty() ? "" : ", ") + member + " " + std::to_string(timeout_ms) + " ms";
  }
  if (diagnosis.election_timeouts_ms.size() > kMaxListedMembers) {
    const auto [min, max] = std::ranges::minmax(std::views::values(diagnosis.election_timeouts_ms));
    timeouts_text = std::to_string(min) + " to " + std::to_string(max) + " ms";
  }
  if (is_json) {
    std::puts(json::Object()
                  .flag("healthy", diagnosis.findings.empty() && diagnosis.failed_requests.empty())
                  .add("findings", findings_as_json(diagnosis.findings))
                  .add("not_seen", json::texts(diagnosis.failed_requests))
                  .text("looked_at", diagnosis.checked)
                  .add("not_looked_at", json::texts(diagnosis.not_checked))
                  .add("election_timeouts_ms", timeouts.done())
                  .done()
                  .c_str());
    return;
  }
  for (const std::string& reason : diagnosis.failed_requests) {
    print_error(kDoctor, reason);
  }
  std::fputs(diagnosis.summary.c_str(), stdout);
  std::fputs(describe_findings(diagnosis.findings).c_str(), stdout);
  if (diagnosis.findings.empty() && diagnosis.failed_requests.empty()) {
    print_line("no problems found in " + diagnosis.checked);
  }
  if (!timeouts_text.empty()) {
    print_line("effective election timeout: " + timeouts_text);
  }
  for (const std::string& gap : diagnosis.not_checked) {
    print_line("not checked: " + gap);
  }
}

}  // namespace

int doctor_command(std::span<const std::string> arguments) {
  DoctorOptions options;
  CLI::App app(
      "diagnose problems and suggest fixes, most urgent first; exits with 0 if there are no problems, 1 if there are, "
      "and 2 if the check could not be run",
      std::string(kDoctor));
  add_cluster_flags(app, options.endpoints, options.security);
  app.add_option("--data-dir", options.directories,
                 "check the data directories of stopped members instead, or the cluster in a `quorate dev` directory; "
                 "read-only");
  add_format_flag(app, options.format);
  add_seconds_flag(app, "--timeout", options.timeout, "timeout per node, in seconds");
  if (const std::optional<int> ended = parse_command_line(app, arguments)) {
    return *ended;
  }
  expand_dev_folder(options);
  ClusterClient cluster(options.endpoints, options.security, options.timeout * 1000);
  const Diagnosis diagnosis =
      options.directories.empty() ? examine_running(cluster, kLinkTimeout) : examine_stopped(options);
  print_diagnosis(diagnosis, options.format == "json");
  const auto is_problem = [](const Finding& finding) { return finding.kind != health::kStandbyFinding; };
  if (std::ranges::any_of(diagnosis.findings, is_problem)) {
    return 1;
  }
  return diagnosis.failed_requests.empty() ? 0 : 2;
}

}  // namespace quorate
