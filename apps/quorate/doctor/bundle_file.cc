#include "doctor/bundle_file.h"

#include <cerrno>
#include <chrono>
#include <cstdio>
#include <future>
#include <optional>
#include <utility>

#include "env/posix/system_error.h"
#include "net/client/http/http_client.h"
#include "net/client/rpc_client.h"
#include "server/command_line/output.h"
#include "server/config/settings_report.h"
#include "server/serve.h"
#include "service/operator_call.h"

namespace quorate {
namespace {

/// `response`: null if the member has not responded.
doctor::BundledMember collect_member(const ClusterClient& cluster, doctor::BundledMember member,
                                     const NodeResponse* response) {
  if (response == nullptr) {
    return member;
  }
  member.node = response->view->node;
  const std::string request = service::encode_operator_request(server::kSettingsCall, "");
  if (const Result<std::string> settings = client::call_node(response->endpoint, service::kInspectMethod, request,
                                                             cluster.timeout_ms(), cluster.security())
                                               .and_then(service::decode_operator_response)) {
    member.settings = *settings;
  }
  if (const Result<client::Endpoint> port = client::Endpoint::parse(response->endpoint, cluster.security())) {
    if (auto page = client::http_get(*port, "/metrics", cluster.timeout_ms()); page && page->status == 200) {
      member.metrics = std::move(page->body);
    }
  }
  return member;
}

void report_bundle_gaps(std::span<const doctor::BundledMember> members) {
  const auto report = [members](const std::string& what, auto lacks) {
    std::vector<std::string> names;
    for (const doctor::BundledMember& member : members) {
      if (lacks(member)) {
        names.push_back(member.name);
      }
    }
    if (!names.empty()) {
      print_text("the bundle lacks " + what + " of " + list_of_names(names) + "\n", stderr);
    }
  };
  report("all data", [](const auto& member) { return !member.node; });
  report("the settings", [](const auto& member) { return member.node && !member.settings; });
  report("the metrics", [](const auto& member) { return member.node && !member.metrics; });
}

}  // namespace

std::vector<doctor::BundledMember> collect_bundled_members(const ClusterClient& cluster,
                                                           const std::vector<NodeResponse>& responses) {
  const MembershipView* const view = best_view(responses);
  if (view == nullptr) {
    return {};
  }
  std::vector<std::future<doctor::BundledMember>> pending;
  for (const v1::MemberDescription& member : view->members) {
    doctor::BundledMember known{.id = member.id(), .name = view->label(member.id()), .role = role_of(*view, member)};
    pending.push_back(std::async(std::launch::async, collect_member, std::cref(cluster), std::move(known),
                                 response_of(responses, member.id())));
  }
  std::vector<doctor::BundledMember> members;
  for (auto& member : pending) {
    members.push_back(member.get());
  }
  return members;
}

Status write_bundle(const std::string& path, const std::string& commit, const doctor::Diagnosis& diagnosis,
                    std::span<const doctor::BundledMember> members) {
  const auto now_ms = std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
  const std::string bundle = doctor::make_bundle({server::version_number(), commit, now_ms}, diagnosis, members) + "\n";
  const bool is_to_stdout = path == kBundleToStdout;
  std::fflush(stdout);
  std::FILE* const file = is_to_stdout ? stdout : std::fopen(path.c_str(), "we");
  const bool is_written = file != nullptr && std::fwrite(bundle.data(), 1, bundle.size(), file) == bundle.size();
  const bool is_closed = file != nullptr && (is_to_stdout ? std::fflush(file) : std::fclose(file)) == 0;
  if (!is_written || !is_closed) {
    return std::unexpected(posix::system_error("write the bundle to '" + path + "'", errno));
  }
  report_bundle_gaps(members);
  if (!is_to_stdout) {
    print_text("wrote '" + path + "'. It names the members' hosts and files, but has no keys, values or secrets\n",
               stderr);
  }
  return {};
}

}  // namespace quorate
