#include "admin/member_command.h"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <optional>
#include <thread>
#include <vector>

#include <CLI/CLI.hpp>

#include "admin/member_set.h"
#include "admin/members_file_commands.h"
#include "base/quoting.h"
#include "base/text.h"
#include "cluster/client.h"
#include "cluster/product_findings.h"
#include "cluster/zookeeper_login.h"
#include "codec/json.h"
#include "doctor/membership_view.h"
#include "env/address.h"
#include "etcd/rpc.pb.h"
#include "node/health/file_findings.h"
#include "server/command_line/command_line.h"
#include "server/command_line/output.h"
#include "server/config/options.h"
#include "server/data/rejoin.h"
#include "server/members/can_stop.h"

namespace quorate {
namespace {

constexpr std::string_view kMemberCommand = "quorate member";

using Clock = std::chrono::steady_clock;

constexpr auto kMembershipPollInterval = std::chrono::milliseconds(200);
constexpr const char* kAddLearner = "/quorate.v1.Membership/AddLearner";
constexpr const char* kRemove = "/etcdserverpb.Cluster/MemberRemove";
constexpr const char* kUpdate = "/etcdserverpb.Cluster/MemberUpdate";
constexpr const char* kPromote = "/etcdserverpb.Cluster/MemberPromote";

struct MemberOptions {
  std::string endpoints = default_endpoint();
  client::Security security;
  std::string format = "simple";
  std::string member;  ///< name, id or peer URL
  MemberSetOptions set;
  std::string name;
  std::string peer_urls;
  int timeout = 60;   ///< seconds
  int stop_wait = 0;  ///< seconds to wait for the member to become safe to stop

  [[nodiscard]] bool is_json() const { return format == "json"; }
};

std::string hex_list(const std::vector<std::uint64_t>& ids) {
  return json::list(ids, [](std::uint64_t id) { return json::text(hex(id)); });
}

/// Prints the membership in the JSON format that all member commands share. `changed`: the id of the member that the
/// command changed, or 0 for none.
void print_json(const MembershipView& view, std::uint64_t changed = 0) {
  const std::size_t voters = view.voters.size();
  json::Object response;
  if (changed != 0) {
    response.text("changed", hex(changed));
  }
  response.text("leader", view.leader == 0 ? "" : hex(view.leader))
      .add("members", members_as_json(view))
      .add("voters", hex_list(view.voters))
      .add("leaving_voters", hex_list(view.outgoing_voters))
      .number("phase_1_quorum", view.quorum_sizes.phase_1_of(voters))
      .number("phase_2_quorum", view.quorum_sizes.phase_2_of(voters));
  print_data(response.done());
}

int list(ClusterClient& cluster, const MemberOptions& options) {
  const Result<MembershipView> view = cluster.fetch_view();
  if (!view) {
    return print_error(kMemberCommand, view.error().text);
  }
  if (options.is_json()) {
    print_json(*view);
    return 0;
  }
  print_format(stdout, "%s\nquorum: %s%s%s\n", describe_members(*view).c_str(),
               describe_quorum(*view, view->voters).c_str(), view->outgoing_voters.empty() ? "" : " and ",
               view->outgoing_voters.empty() ? "" : describe_quorum(*view, view->outgoing_voters).c_str());
  if (const std::string lost = describe_lost_leader(*view); !lost.empty()) {
    print_line(lost);
  }
  return 0;
}

int add(ClusterClient& cluster, const MemberOptions& options) {
  const Result<MembershipView> before = cluster.fetch_view();  // locates the leader for change()
  if (before &&
      std::ranges::find(before->members, options.name, &v1::MemberDescription::name) != before->members.end()) {
    return print_error(kMemberCommand, "a member named " + options.name +
                                           " already exists; choose another name, or remove that member first");
  }
  v1::AddLearnerRequest request;
  for (const std::string_view url : split_items(options.peer_urls)) {
    request.add_peer_urls(std::string(url));
  }
  if (!before) {
    return print_error(kMemberCommand, before.error().text);
  }
  const Result<std::string> response = cluster.change(kAddLearner, request);
  if (!response) {
    return print_error(kMemberCommand, response.error().text);
  }
  const Result<MembershipView> view = cluster.fetch_view();
  if (!view) {
    return print_error(kMemberCommand, "added, but cannot fetch the member list: " + view.error().text);
  }
  const std::string& url = request.peer_urls(0);
  std::uint64_t id = 0;
  std::string all;
  for (const v1::MemberDescription& member : view->members) {
    const bool is_new = std::ranges::find(member.peer_urls(), url) != member.peer_urls().end();
    id = is_new ? member.id() : id;
    for (const std::string& peer_url : member.peer_urls()) {
      all += (all.empty() ? "" : ",") + (is_new ? options.name : view->label(member.id())) + "=" + peer_url;
    }
  }
  if (options.is_json()) {
    print_json(*view, id);
    return 0;
  }
  const std::string name = shell_word(options.name);
  const std::string urls = shell_word(options.peer_urls);
  const bool has_etcd = !view->health || view->health->services.front().name == "etcd";
  print_format(stdout,
               "added %s (%s) as a learner (non-voting member). Start it with:\n"
               "  %s serve --name=%s --initial-cluster-state=existing \\\n"
               "    --initial-cluster=%s \\\n"
               "    --initial-advertise-peer-urls=%s --listen-peer-urls=%s \\\n"
               "    --listen-client-urls=... --advertise-client-urls=...\n"
               "Once it has caught up, promote it to a voter: quorate member promote %s\n",
               terminal_text(options.name).c_str(), hex(id).c_str(), has_etcd ? "quorate" : "PROGRAM", name.c_str(),
               shell_word(all).c_str(), urls.c_str(), urls.c_str(), name.c_str());
  return 0;
}

/// Why the member's files, or those of its peers, would keep it from coming back; empty if they would not.
Result<std::string> query_restart_blocker(ClusterClient& cluster, NodeId member) {
  const doctor::ClusterObservations observed{.responses = cluster.query_all()};
  if (best_view(observed.responses) == nullptr) {
    return std::unexpected(explain_missing_view(observed.responses));
  }
  return health::find_restart_blocker(doctor::diagnose_cluster(observed, kProductFindings).summary, member);
}

/// `quorate member can-stop`. Returns exit code 0 only if the member can be stopped safely.
int can_stop(ClusterClient& cluster, const MemberOptions& options) {
  const Clock::time_point end = Clock::now() + std::chrono::seconds(options.stop_wait);
  for (;; std::this_thread::sleep_for(kMembershipPollInterval)) {
    const Result<MembershipView> view = cluster.fetch_view();
    if (!view && Clock::now() < end) {
      continue;
    }
    if (!view) {
      return print_error(kMemberCommand, view.error().text);
    }
    const Result<const v1::MemberDescription*> member = view->find(options.member);
    if (!member) {
      return print_error(kMemberCommand, member.error().text);
    }
    const Result<std::string> sent =
        cluster.inspect(service::encode_operator_request(server::kCanStopCall, hex((*member)->id())));
    Result<std::string> blocker = sent ? service::decode_operator_response(*sent) : sent;
    if (blocker && blocker->empty()) {
      blocker = query_restart_blocker(cluster, NodeId((*member)->id()));
    }
    const bool is_safe = blocker && blocker->empty();
    if (!is_safe && Clock::now() < end) {
      continue;
    }
    if (!blocker) {
      return print_error(kMemberCommand, blocker.error().text);
    }
    const std::string name = view->label((*member)->id());
    if (options.is_json()) {
      print_data(json::Object().text("member", name).flag("can_stop", is_safe).text("why", *blocker).done());
    } else if (is_safe) {
      print_format(stdout, "%s is safe to stop\n", name.c_str());
    } else {
      print_format(stdout, "%s is not safe to stop: %s\n", name.c_str(), terminal_text(*blocker).c_str());
    }
    return is_safe ? 0 : 1;
  }
}

/// Sends one of etcd's single-member changes. `done`: the verb that reports success, such as "removed".
int change_one(ClusterClient& cluster, const MemberOptions& options, const char* path, const char* done) {
  const Result<MembershipView> before = cluster.fetch_view();
  if (!before) {
    return print_error(kMemberCommand, before.error().text);
  }
  const Result<const v1::MemberDescription*> member = before->find(options.member);
  if (!member) {
    return print_error(kMemberCommand, member.error().text);
  }
  const std::uint64_t id = (*member)->id();
  etcdserverpb::MemberUpdateRequest request;  // without URLs, it has the same encoding as a remove or promote request
  request.set_id(id);
  for (const std::string_view url : split_items(options.peer_urls)) {
    request.add_peerurls(std::string(url));
  }
  if (const Result<std::string> response = cluster.change(path, request); !response) {
    return print_error(kMemberCommand, response.error().text);
  }
  if (!options.is_json()) {
    print_format(stdout, "%s %s (%s)\n", done, before->label(id).c_str(), hex(id).c_str());
    return 0;
  }
  const Result<MembershipView> view = cluster.fetch_view();
  if (!view) {
    return print_error(kMemberCommand, std::string(done) + ", but cannot fetch the member list: " + view.error().text);
  }
  print_json(*view, id);
  return 0;
}

int set(ClusterClient& cluster, MemberOptions options) {
  options.set.wait = std::chrono::seconds(options.timeout);
  const Result<MembershipView> view = set_members(cluster, options.set, options.is_json() ? stderr : stdout);
  if (!view) {
    return print_error(kMemberCommand, view.error().text);
  }
  if (options.is_json()) {
    print_json(*view);
  }
  return 0;
}

int rejoin(const std::string& data_dir) {
  const Result<std::string> aside = server::request_rejoin(data_dir);
  if (!aside) {
    return print_error(kMemberCommand, aside.error().text);
  }
  print_format(stdout,
               "the member rejoins now, or at its next start; it serves once all voters run and none is quarantined\n"
               "its quarantined data moves to '%s'; it may be the only copy of some writes\n",
               aside->c_str());
  return 0;
}

}  // namespace

int member_command(std::span<const std::string> arguments) {
  MemberOptions options;
  MembersFileCommands file_commands;
  CLI::App app("list and manage cluster members", "quorate member");
  app.require_subcommand(1);
  add_cluster_flags(app, options.endpoints, options.security);
  add_zookeeper_login_flags(app, options.security.operator_login);
  add_format_flag(app, options.format);
  app.fallthrough();
  const auto take_member = [&options](CLI::App* command) {
    command->add_option("MEMBER", options.member, "member name, ID or peer URL, as shown by `quorate member list`")
        ->required();
    return command;
  };
  CLI::App* list_app = app.add_subcommand("list", "list all members with their roles, states and URLs");
  CLI::App* add_app = app.add_subcommand("add", "add a member as a learner (non-voting member)");
  add_app->add_option("NAME", options.name, "name of the new member")->required();
  add_app->add_option("PEER-URL", options.peer_urls, "peer URL of the new member: http://host:port")->required();
  CLI::App* promote_app = take_member(app.add_subcommand("promote", "promote a caught-up learner to a voter"));
  CLI::App* remove_app = take_member(app.add_subcommand("remove", "permanently remove a member"));
  CLI::App* update_app = take_member(app.add_subcommand("update", "update the peer URLs of a member"));
  update_app->add_option("PEER-URL", options.peer_urls, "comma-separated peer URLs")->required();
  CLI::App* can_stop_app = take_member(
      app.add_subcommand("can-stop", "exit 0 if the member can be stopped without any service losing quorum or data"));
  add_seconds_flag(*can_stop_app, "--wait", options.stop_wait, "seconds to wait for the member to become safe to stop",
                   0);
  CLI::App* set_app = app.add_subcommand("set", "replace the set of voters; with ranges, drain the members that leave");
  set_app
      ->add_option("VOTERS", options.set.members,
                   "comma-separated names or IDs; all other voters are removed, and with ranges all other members")
      ->required();
  set_app->add_flag("--keep-others", options.set.keeps_others, "make the other voters learners, and remove no member");
  set_app->add_flag("--dry-run", options.set.is_dry_run, "check and print the plan without changing anything");
  add_seconds_flag(*set_app, "--wait", options.timeout, "give up after this many seconds without progress");
  std::string data_dir;
  CLI::App* rejoin_app =
      app.add_subcommand("rejoin", "move a quarantined member's data aside, so that it gets the majority's");
  rejoin_app->add_option("--data-dir", data_dir, "data directory of the member, which may be running")->required();
  file_commands.add_to(app);
  if (const std::optional<int> ended = parse_command_line(app, arguments)) {
    return *ended;
  }
  if (*rejoin_app) {
    return rejoin(data_dir);
  }
  if (file_commands.is_chosen()) {
    return file_commands.run();
  }
  options.peer_urls = join(split_items(options.peer_urls), ",");
  for (const std::string_view url : split_items(options.peer_urls)) {
    if (const Result<env::Url> parsed = env::Url::parse(url); !parsed) {
      print_error(kMemberCommand, "PEER-URL " + std::string(url) + ": " + parsed.error().text);
      return 2;
    }
  }
  ClusterClient cluster(options.endpoints, options.security);
  if (*list_app) {
    return list(cluster, options);
  }
  if (*can_stop_app) {
    return can_stop(cluster, options);
  }
  if (*add_app) {
    return add(cluster, options);
  }
  if (*remove_app) {
    return change_one(cluster, options, kRemove, "removed");
  }
  if (*promote_app) {
    return change_one(cluster, options, kPromote, "promoted");
  }
  if (*update_app) {
    return change_one(cluster, options, kUpdate, "updated");
  }
  return set(cluster, options);
}

}  // namespace quorate
