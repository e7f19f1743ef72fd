#include "doctor/bundle.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>
#include <vector>

#include "base/text.h"
#include "base/utc_text.h"
#include "codec/json.h"
#include "server/config/settings_report.h"

namespace quorate::doctor {
namespace {

// clang-format off
/// The findings whose headline has only numbers, and the names, addresses and files of members.
constexpr std::string_view kBundledFindings[] = {
    "backup_overdue", "certificate_ends", "certificate_expired", "change_unfinished", "client_url_local",
    "client_url_unreachable", "clock_differs", "clusters_differ", "cpu_limit_reached", "directory_empty", "disk_full",
    "disk_nearly_full", "disk_rolled_back", "disk_slow", "election_timeout_short", "election_timeouts_differ",
    "engine_hung", "few_file_descriptors", "former_member", "heartbeat_intervals_differ", "history_forked",
    "link_detour", "link_missing", "link_saturated", "log_in_repair", "log_was_damaged", "many_voters", "member_behind",
    "member_frozen", "member_partitioned", "member_rejoining", "member_restarts", "member_silent", "member_slow",
    "member_without_leader", "messages_damaged", "never_started", "newest_disk", "no_leader", "no_majority",
    "node_dead", "node_draining", "peer_certificate_expired", "peer_certificate_not_allowed",
    "peer_certificate_untrusted", "peer_url_unreachable",
    "peer_urls_mixed", "protocols_differ", "quorum_on_one_host", "quotas_differ", "ranges_few_replicas",
    "ranges_lost_child", "ranges_no_leader", "ranges_no_majority", "ranges_not_apart", "ranges_too_large",
    "repeated_elections", "same_member", "service_not_running", "timestamps_ahead", "two_voters",
    "version_above_limit", "version_held_by_some", "versions_differ", "zone_unreachable"};
/// The events whose text is of the same kind. The text of any other event follows the rule for its finding.
constexpr std::string_view kBundledEvents[] = {"start", "leader", "election", "members", "snapshot"};
/// The labels whose values no client chooses. ZooKeeper's `key`, for example, is the name of a znode.
constexpr std::string_view kBundledLabels[] = {
    "From", "Local", "Remote", "To", "alarm_type", "cluster_version", "code", "command", "commit", "error", "file",
    "grpc_code", "grpc_method", "grpc_service", "grpc_type", "key_space", "kind", "le", "name", "op", "port", "problem",
    "quantile", "reason", "release", "resource", "server_go_version", "server_id", "server_version", "service", "stage",
    "state", "success", "task", "trace_point", "type", "version"};
// clang-format on

std::string bundled_text(std::string_view text, bool is_allowed = true) {
  return json::text(is_allowed && server::is_plain_text(text) ? text : "(omitted)");
}

/// A JSON array with one line for each value.
std::string list_in_lines(const std::vector<std::string>& values) {
  return values.empty() ? "[]" : "[\n" + join(values, ",\n") + "\n]";
}

json::Object bundled_finding(const Finding& finding) {
  constexpr std::array kUrgencies = {"now", "soon", "later"};
  json::Object out;
  out.add("kind", bundled_text(finding.kind))
      .text("urgency", kUrgencies[std::min<std::size_t>(std::to_underlying(finding.urgency), kUrgencies.size() - 1)])
      .add("headline", bundled_text(finding.headline, std::ranges::contains(kBundledFindings, finding.kind)));
  if (!finding.service.empty()) {
    out.add("service", bundled_text(finding.service));
  }
  if (!finding.member.is_none()) {
    out.text("member", hex(finding.member.value()));
  }
  return out;
}

std::string bundled_problem(const Problem& problem) {
  std::vector<std::string> consequences;
  for (const Finding& finding : problem.consequences) {
    consequences.push_back(bundled_finding(finding).done());
  }
  return bundled_finding(problem.cause).add("consequences", list_in_lines(consequences)).done();
}

std::string bundled_event(const v1::Event& event) {
  const bool is_allowed =
      std::ranges::contains(kBundledEvents, event.kind()) || std::ranges::contains(kBundledFindings, event.finding());
  json::Object out;
  out.text("time", precise_utc_text(event.time_ms())).add("kind", bundled_text(event.kind()));
  if (!event.finding().empty()) {
    out.add("finding", bundled_text(event.finding()));
  }
  return out.add("text", bundled_text(event.text(), is_allowed)).number("times", event.times()).done();
}

std::string bundled_sample(const v1::Sample& sample) {
  json::Object round_trips;
  for (const v1::RoundTrip& trip : sample.round_trips()) {
    round_trips.number(hex(trip.member()), trip.time());
  }
  return json::Object()
      .text("time", precise_utc_text(sample.time_ms()))
      .number("mean_sync_us", sample.mean_sync())
      .number("longest_sync_us", sample.longest_sync())
      .number("committed", sample.committed())
      .add("round_trips_us", round_trips.done())
      .done();
}

/// `line` is NAME VALUE, or NAME{LABEL="TEXT",...} VALUE. The parts between its quotes alternate.
bool is_bundled_series(std::string_view line) {
  const std::size_t open = line.find('{');
  if (open == std::string_view::npos) {
    return server::is_plain_text(line);
  }
  const std::vector<std::string_view> parts = split(line.substr(open), '"');
  for (std::size_t i = 0; i + 1 < parts.size(); i += 2) {
    const std::string_view label = trim(parts[i], "{,=");
    if (!std::ranges::contains(kBundledLabels, label) || !server::is_plain_text(parts[i + 1])) {
      return false;
    }
  }
  return parts.size() % 2 == 1 && parts.back().starts_with("} ");
}

void add_bundled_metrics(std::string_view metrics, json::Object& out) {
  std::vector<std::string> series;
  std::size_t omitted = 0;
  for (const std::string_view line : split(metrics, '\n')) {
    if (line.empty() || line.starts_with('#')) {
      continue;
    }
    if (is_bundled_series(line)) {
      series.push_back(json::text(line));
    } else {
      ++omitted;
    }
  }
  out.number("omitted_series", omitted).add("metrics", list_in_lines(series));
}

void add_bundled_node(const v1::NodeDescription& node, json::Object& out) {
  std::vector<std::string> events;
  std::ranges::transform(node.events(), std::back_inserter(events), bundled_event);
  std::vector<std::string> samples;
  std::ranges::transform(node.samples(), std::back_inserter(samples), bundled_sample);
  out.add("release", bundled_text(node.version()))
      .number("cluster_version", node.cluster_version())
      .flag("ready", node.not_ready().empty())
      .number("term", node.term())
      .number("applied", node.applied())
      .number("revision", node.revision())
      .add("events", list_in_lines(events))
      .add("samples", list_in_lines(samples));
}

std::string bundled_member(const BundledMember& member) {
  json::Object out;
  out.text("id", hex(member.id))
      .add("name", bundled_text(member.name))
      .add("role", bundled_text(member.role))
      .flag("responded", member.node.has_value());
  if (member.node) {
    add_bundled_node(*member.node, out);
  }
  if (member.settings) {
    std::vector<std::string> settings;
    for (const std::string_view line : split(trim(*member.settings, "\n"), '\n')) {
      settings.push_back(bundled_text(line));
    }
    out.add("settings", list_in_lines(settings));
  }
  if (member.metrics) {
    add_bundled_metrics(*member.metrics, out);
  }
  return out.done();
}

}  // namespace

std::string make_bundle(const BundleOrigin& origin, const Diagnosis& diagnosis,
                        std::span<const BundledMember> members) {
  std::vector<std::string> findings;
  std::ranges::transform(diagnosis.problems, std::back_inserter(findings), bundled_problem);
  std::vector<std::string> listed;
  std::ranges::transform(members, std::back_inserter(listed), bundled_member);
  return json::Object()
      .text("time", utc_text(origin.unix_ms))
      .text("release", origin.release)
      .text("commit", origin.commit)
      .add("findings", list_in_lines(findings))
      .add("members", list_in_lines(listed))
      .done();
}

}  // namespace quorate::doctor
