#include "data/member_flags.h"

#include <algorithm>
#include <cstdio>
#include <string>

#include "server/command_line/argument_rules.h"
#include "server/command_line/output.h"
#include "server/config/server_flags.h"
#include "zookeeper/config/config.h"
#include "zookeeper/config/shell_script.h"
#include "zookeeper/config/zookeeper_fence.h"

namespace quorate {
namespace {

/// Takes this member's peer URLs from --initial-cluster, so that the user need not repeat them.
void take_peer_urls_of_cluster(server::MemberOptions& member) {
  const auto self = std::ranges::find(member.initial_cluster, member.name, &server::InitialMember::name);
  if (member.advertise_peer_urls.empty() && self != member.initial_cluster.end()) {
    member.advertise_peer_urls = self->peer_urls;
  }
}

bool matters_only_at_start(const server::Flag& flag) {
  constexpr std::string_view kNames[] = {
      "initial-cluster-state", "force-new-cluster", "join", "skip-entry", "members-file",
      "force-new-peer-urls",   "replaced-data-dir"};
  return std::ranges::count(kNames, flag.name) > 0;
}

}  // namespace

void add_member_flags(CLI::App& command, server::MemberOptions& member) {
  for (const server::Flag& flag : server::member_flags(member)) {
    if (matters_only_at_start(flag)) {
      continue;
    }
    CLI::Option* const option = command.add_option_function<std::string>(
        "--" + flag.name + (flag.name == "consensus" ? ",--protocol" : ""),
        [flag](const std::string& value) {
          if (const Status set = flag.set(flag.name, value); !set) {
            throw CLI::ValidationError(set.error().text);
          }
        },
        flag.description + (flag.default_text.empty() ? "" : " (default: " + flag.default_text + ")"));
    if (flag.name == "wal-dir" || flag.name == "initial-cluster-token") {
      option->check(may_be_empty());  // as in etcd
    }
  }
}

void add_zookeeper_flags(CLI::App& command, server::ServerOptions& server, zookeeper::ZookeeperSettings& settings) {
  command.add_option_function<std::string>(
      "--zookeeper-config",
      [&server, &settings](const std::string& file) {  // runs first, so that the other flags override the file
        if (const auto read = zookeeper::apply_zookeeper_config(file, {server, settings}); !read) {
          throw CLI::ValidationError(read.error().text);
        }
      },
      "path to the zoo.cfg that the member will use");
  command.add_option("--zookeeper-consensus", settings.consensus,
                     "consensus protocol for the znode tree, as in `quorate serve` (default: zab)");
}

void fence_zookeeper_and_report(const zookeeper::ZookeeperSettings& settings, const server::MemberOptions& member) {
  const Result<std::string> notice = zookeeper::fence_zookeeper(settings, member.data_dir);
  if (!notice) {
    print_format(stderr, "warning: ZooKeeper could still start in its dataDir: %s\n", notice.error().text.c_str());
  } else if (!notice->empty()) {
    print_line(*notice);
  }
}

Status complete_member(server::MemberOptions& member) {
  take_peer_urls_of_cluster(member);
  return complete_options(member);
}

}  // namespace quorate
