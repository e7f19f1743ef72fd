#include "data/member_flags.h"

#include <algorithm>
#include <iterator>
#include <string>

#include "server/config/flags.h"

namespace quorate {
namespace {

/// Takes this member's peer URLs from --initial-cluster, so that the user need not repeat them.
void take_peer_urls_of_cluster(server::ServeOptions& member) {
  const auto self = std::ranges::find(member.initial_cluster, member.name, &server::InitialMember::name);
  if (member.advertise_peer_urls.empty() && self != member.initial_cluster.end()) {
    member.advertise_peer_urls = self->peer_urls;
  }
}

}  // namespace

void add_member_flags(CLI::App& command, server::ServeOptions& member) {
  constexpr std::string_view kNames[] = {"name",
                                         "data-dir",
                                         "wal-dir",
                                         "initial-cluster",
                                         "initial-cluster-token",
                                         "initial-advertise-peer-urls",
                                         "consensus",
                                         "phase-1-quorum",
                                         "phase-2-quorum"};
  for (const server::FlagSpec& flag : server::serve_flags()) {
    if (std::ranges::find(kNames, flag.name) == std::end(kNames)) {
      continue;
    }
    command.add_option_function<std::string>(
        "--" + std::string(flag.name),
        [&flag, &member](const std::string& value) {
          if (const Status set = flag.set(member, value); !set) {
            throw CLI::ValidationError(set.error().text);
          }
        },
        flag.meaning + (flag.default_text.empty() ? "" : " (default: " + flag.default_text + ")"));
  }
}

Status complete_member(server::ServeOptions& member) {
  take_peer_urls_of_cluster(member);
  return complete_options(member);
}

}  // namespace quorate
