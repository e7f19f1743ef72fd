#include "admin/status_command.h"

#include <cstdio>
#include <optional>
#include <string>

#include <CLI/CLI.hpp>

#include "cluster/client.h"
#include "cluster/probes.h"
#include "cluster/product_findings.h"
#include "cluster/status.h"
#include "dev/status_output.h"
#include "server/command_line/command_line.h"
#include "server/command_line/output.h"

namespace quorate {

int status_command(std::span<const std::string> arguments) {
  constexpr std::string_view kStatusCommand = "quorate status";
  std::string endpoints = dev::default_endpoints();
  std::string format = "simple";
  int timeout = 5;
  client::Security security;
  CLI::App app(
      "show the health of all members and services, including leaders, alarms and disk space; exits with 0 if the "
      "cluster is healthy and 1 otherwise",
      std::string(kStatusCommand));
  add_cluster_flags(app, endpoints, security);
  add_format_flag(app, format);
  add_seconds_flag(app, "--timeout", timeout, "timeout per node, in seconds");
  if (const std::optional<int> ended = parse_command_line(app, arguments)) {
    return *ended;
  }
  ClusterClient cluster(endpoints, security, timeout * 1000);
  cluster.announce_waits(kStatusCommand);
  const doctor::ClusterObservations observed = observe_cluster(cluster, cluster.query_all());
  if (best_view(observed.responses) == nullptr) {
    const Error error = explain_missing_view(observed.responses);
    if (format != "json") {
      return print_error(kStatusCommand, error.text);
    }
    print_data(failed_status_as_json(error));
    return 1;
  }
  const doctor::ClusterDiagnosis diagnosis = doctor::diagnose_cluster(observed, kProductFindings);
  const ServiceProtocols protocols = fetch_protocols(cluster, observed.responses);
  if (format == "json") {
    print_data(status_as_json(observed, diagnosis, protocols));
  } else {
    print_text(describe_status(observed, diagnosis, protocols));
  }
  return diagnosis.is_healthy() ? 0 : 1;
}

}  // namespace quorate
