#include "admin/member_command.h"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <iostream>
#include <optional>
#include <thread>
#include <vector>

#include <CLI/CLI.hpp>
#include <unistd.h>

#include "admin/members_file_commands.h"
#include "base/text.h"
#include "cluster/client.h"
#include "cluster/membership_view.h"
#include "codec/json.h"
#include "env/address.h"
#include "etcd/rpc.pb.h"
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
constexpr const char* kSet = "/quorate.v1.Membership/Set";
constexpr const char* kAddLearner = "/quorate.v1.Membership/AddLearner";
constexpr const char* kRemove = "/etcdserverpb.Cluster/MemberRemove";
constexpr const char* kUpdate = "/etcdserverpb.Cluster/MemberUpdate";
constexpr const char* kPromote = "/etcdserverpb.Cluster/MemberPromote";

struct MemberOptions {
  std::string endpoints = default_endpoint();
  client::Security security;
  std::string format = "simple";
  std::string member;  ///< name, id or peer URL
  std::string voters;
  std::string name;
  std::string peer_urls;
  bool dry_run = false;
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
  std::puts(response.done().c_str());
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
  std::printf("%s\nquorum: %s%s%s\n", describe_members(*view).c_str(), describe_quorum(*view, view->voters).c_str(),
              view->outgoing_voters.empty() ? "" : " and ",
              view->outgoing_voters.empty() ? "" : describe_quorum(*view, view->outgoing_voters).c_str());
  if (const std::string lost = describe_lost_leader(*view); !lost.empty()) {
    std::puts(lost.c_str());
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
  const bool has_etcd = !view->health || view->health->services.front().name == "etcd";
  std::printf(
      "added %s (%s) as a learner (non-voting member). Start it with:\n"
      "  %s serve --name=%s --initial-cluster-state=existing \\\n"
      "    --initial-cluster=%s \\\n"
      "    --initial-advertise-peer-urls=%s --listen-peer-urls=%s \\\n"
      "    --listen-client-urls=... --advertise-client-urls=...\n"
      "Once it has caught up, promote it to a voter: quorate member promote %s\n",
      options.name.c_str(), hex(id).c_str(), has_etcd ? "quorate" : "PROGRAM", options.name.c_str(), all.c_str(),
      options.peer_urls.c_str(), options.peer_urls.c_str(), options.name.c_str());
  return 0;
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
    const Result<std::string> blocker = sent ? service::decode_operator_response(*sent) : sent;
    const bool is_safe = blocker && blocker->empty();
    if (!is_safe && Clock::now() < end) {
      continue;
    }
    if (!blocker) {
      return print_error(kMemberCommand, blocker.error().text);
    }
    const std::string name = view->label((*member)->id());
    if (options.is_json()) {
      std::puts(json::Object().text("member", name).flag("can_stop", is_safe).text("why", *blocker).done().c_str());
    } else if (is_safe) {
      std::printf("%s is safe to stop\n", name.c_str());
    } else {
      std::printf("%s is not safe to stop: %s\n", name.c_str(), blocker->c_str());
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
    std::printf("%s %s (%s)\n", done, before->label(id).c_str(), hex(id).c_str());
    return 0;
  }
  const Result<MembershipView> view = cluster.fetch_view();
  if (!view) {
    return print_error(kMemberCommand, std::string(done) + ", but cannot fetch the member list: " + view.error().text);
  }
  print_json(*view, id);
  return 0;
}

/// The ids of the requested voters, in ascending order.
Result<std::vector<std::uint64_t>> resolve(const MembershipView& view, const std::string& names) {
  std::vector<std::uint64_t> ids;
  for (const std::string_view name : split_items(names)) {
    const Result<const v1::MemberDescription*> member = view.find(name);
    QUORATE_TRY(member);
    ids.push_back((*member)->id());
  }
  std::ranges::sort(ids);
  ids.erase(std::ranges::unique(ids).begin(), ids.end());
  return ids;
}

/// Describes the requested voters that lag too far behind. Empty if there are none.
std::string who_is_behind(const MembershipView& view, const std::vector<std::uint64_t>& voters) {
  std::string text;
  for (const std::uint64_t id : voters) {
    const v1::MemberDescription* member = view.find(id);
    const bool is_up_to_date = member != nullptr && (view.votes(id) || member->match() * 10 >= view.commit * 9);
    if (!is_up_to_date) {
      text += (text.empty() ? "" : ", ") + view.label(id) + " has " +
              std::to_string(member == nullptr ? 0 : member->match()) + " of " + std::to_string(view.commit) +
              " entries";
    }
  }
  return text;
}

std::string describe_deciders(const MembershipView& view, const std::vector<std::uint64_t>& voters) {
  return voters.size() == 1 ? view.label(voters.front()) + " alone forms a quorum"
                            : describe_quorum(view, voters) + " form a quorum";
}

/// Asks for confirmation, but only if stdin is a terminal. `leaving`: the voters that the change removes.
bool is_confirmed(const std::string& leaving) {
  if (leaving.empty() || ::isatty(STDIN_FILENO) == 0) {
    return true;
  }
  std::fprintf(stderr, "Permanently remove %s? Type yes to confirm: ", leaving.c_str());
  std::string response;
  std::getline(std::cin, response);
  return response == "yes";
}

/// Prints the planned change, and returns the names of the removed voters. `out` is stderr if stdout carries JSON.
std::string print_plan(std::FILE* out, const MembershipView& view, const std::vector<std::uint64_t>& voters) {
  std::fprintf(out, "current: %s\n", describe_deciders(view, view.voters).c_str());
  std::fprintf(out, "joint:   both %s and %s\n", describe_quorum(view, view.voters).c_str(),
               describe_quorum(view, voters).c_str());
  std::fprintf(out, "final:   %s\n", describe_deciders(view, voters).c_str());
  std::string leaving;
  for (const v1::MemberDescription& member : view.members) {
    const bool votes_then = std::ranges::find(voters, member.id()) != voters.end();
    if (view.votes(member.id()) && !votes_then) {
      std::fprintf(out, "to be removed permanently: %s (%s)\n", member.name().c_str(), hex(member.id()).c_str());
      leaving += (leaving.empty() ? "" : ", ") + view.label(member.id());
    }
  }
  return leaving;
}

bool is_done(const MembershipView& view, const std::vector<std::uint64_t>& voters) {
  std::vector<std::uint64_t> now = view.voters;
  std::ranges::sort(now);
  return view.outgoing_voters.empty() && now == voters;
}

int set(ClusterClient& cluster, const MemberOptions& options) {
  Result<MembershipView> view = cluster.fetch_view();
  if (!view) {
    return print_error(kMemberCommand, view.error().text);
  }
  const Result<std::vector<std::uint64_t>> voters = resolve(*view, options.voters);
  if (!voters) {
    return print_error(kMemberCommand, voters.error().text);
  }
  if (!view->quorum_sizes.fit(voters->size())) {
    return print_error(
        kMemberCommand,
        "the cluster was bootstrapped with --phase-1-quorum=" + std::to_string(view->quorum_sizes.phase_1) +
            " and --phase-2-quorum=" + std::to_string(view->quorum_sizes.phase_2) + ", which do not allow " +
            std::to_string(voters->size()) +
            " voters: neither size may exceed the number of voters, and their sum must exceed it (0 means a majority)");
  }
  std::FILE* const out = options.is_json() ? stderr : stdout;
  const std::string leaving = print_plan(out, *view, *voters);
  const auto finish = [&](const std::string& text) {
    std::fprintf(out, "%s\n", text.c_str());
    if (options.is_json()) {
      print_json(*view);
    }
    return 0;
  };
  if (options.dry_run || is_done(*view, *voters)) {
    return finish(options.dry_run ? "nothing was changed (--dry-run)"
                                  : "nothing to do: these members are already the voters");
  }
  if (!is_confirmed(leaving)) {
    return print_error(kMemberCommand, "nothing was changed");
  }
  const auto began = Clock::now();
  const auto deadline = began + std::chrono::seconds(options.timeout);
  std::string said;
  const auto say = [&said, out](const std::string& line) {
    if (line != said) {
      std::fprintf(out, "%s\n", line.c_str());
      std::fflush(out);
      said = line;
    }
  };
  std::string last_error = "no response";
  while (Clock::now() < deadline) {
    if (!view) {
      last_error = view.error().text;
    } else if (is_done(*view, *voters)) {
      const auto took = std::chrono::duration_cast<std::chrono::milliseconds>(Clock::now() - began).count();
      return finish("done in " + std::to_string(took) + " ms: " + describe_deciders(*view, *voters));
    } else if (!view->outgoing_voters.empty()) {
      say("in joint consensus: " + describe_quorum(*view, view->outgoing_voters) + ", and " +
          describe_quorum(*view, view->voters));
    } else if (!view->told_by_leader) {
      const std::string lost = describe_lost_leader(*view);
      last_error = lost.empty() ? "the leader, " + view->label(view->leader) + ", is unreachable" : lost;
      say("waiting: " + last_error);
    } else if (const std::string behind = who_is_behind(*view, *voters); !behind.empty()) {
      last_error = behind;
      say("waiting: " + behind);
    } else {
      say("requesting the membership change from the leader");
      v1::SetRequest request;
      request.mutable_voters()->Add(voters->begin(), voters->end());
      if (const auto response = cluster.change(kSet, request); !response) {
        // It is safe to repeat the request, because it names the complete set of voters.
        last_error = response.error().text;
        say("retrying: " + last_error);
      } else {
        view = cluster.fetch_view();
        continue;
      }
    }
    std::this_thread::sleep_for(kMembershipPollInterval);
    view = cluster.fetch_view();
  }
  return print_error(kMemberCommand, "timed out after " + std::to_string(options.timeout) + " s (" + last_error +
                                         "); run `quorate member list` to see the current state");
}

int rejoin(const std::string& data_dir) {
  const Result<std::string> aside = server::request_rejoin(data_dir);
  if (!aside) {
    return print_error(kMemberCommand, aside.error().text);
  }
  std::printf(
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
  CLI::App* set_app = app.add_subcommand("set", "replace the set of voters, using joint consensus");
  set_app->add_option("VOTERS", options.voters, "comma-separated names or IDs; all other voters are removed")
      ->required();
  set_app->add_flag("--dry-run", options.dry_run,
                    "print the current, joint and final quorums without changing anything");
  add_seconds_flag(*set_app, "--wait", options.timeout, "seconds to wait for lagging members to catch up");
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
