#include "admin/status_command.h"

#include <cstdio>
#include <optional>
#include <string>
#include <vector>

#include <CLI/CLI.hpp>

#include "base/text.h"
#include "cluster/client.h"
#include "cluster/status.h"
#include "dev/status_output.h"
#include "server/command_line/command_line.h"
#include "server/command_line/output.h"

namespace quorate {

int status_command(std::span<const std::string> arguments) {
  std::string endpoints = dev::default_endpoints();
  std::string format = "simple";
  int timeout = 5;
  client::Security security;
  CLI::App app(
      "show the health of all members and services, including leaders, alarms and disk space; exits with 0 if the "
      "cluster is healthy and 1 otherwise",
      "quorate status");
  add_cluster_flags(app, endpoints, security);
  add_format_flag(app, format);
  add_seconds_flag(app, "--timeout", timeout, "timeout per node, in seconds");
  if (const std::optional<int> ended = parse_command_line(app, arguments)) {
    return *ended;
  }
  ClusterClient cluster(endpoints, security, timeout * 1000);
  const std::vector<NodeResponse> responses = cluster.query_all();
  ClusterStatus status = summarize_cluster(responses, fetch_zones(cluster, responses));
  status.protocols = fetch_protocols(cluster, responses);
  if (format == "json") {
    std::puts(status_as_json(status).c_str());
  } else if (status.view == nullptr) {
    const bool is_unreachable = !responses.empty() && find_refusal(responses) == nullptr;
    return print_error("quorate status",
                       (is_unreachable ? "no node is reachable: " : "") + join(status.problems, "; "));
  } else {
    std::fputs(describe_status(status).c_str(), stdout);
  }
  return status.problems.empty() ? 0 : 1;
}

}  // namespace quorate
