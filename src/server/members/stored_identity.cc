#include "server/members/stored_identity.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/text.h"

namespace quorate::server {
namespace {

const MemberIdentity* find_member(const ClusterIdentity& identity, std::string_view name) {
  const auto found = std::ranges::find(identity.members, name, &MemberIdentity::name);
  return found == identity.members.end() ? nullptr : &*found;
}

/// Detects that two members' data directories were swapped, which would make both unreachable. Fails if the directory
/// belongs to one member of the cluster, but --name names another.
Status check_owner(const MemberOptions& options, const ClusterIdentity& stored) {
  const MemberIdentity* const owner = stored.find(stored.self);
  const MemberIdentity* const wanted = find_member(stored, options.name);
  const bool is_owner_unknown = owner == nullptr || owner->name.empty();
  if (is_owner_unknown || wanted == nullptr || wanted == owner) {
    return {};
  }
  return fail(ErrorCode::foreign, "data directory '" + options.data_dir + "' belongs to member " + owner->name +
                                      " at " + join(owner->peer_urls, ",") + ", but --name=" + options.name +
                                      " is another member of the same cluster; correct --data-dir or --name, or, if "
                                      "members have swapped addresses, start with --initial-cluster-state=existing");
}

/// The weights in `of`, limited to the members that `other` also has.
std::vector<quorum::VoterWeight> common_weights(const ClusterIdentity& of, const ClusterIdentity& other) {
  std::vector<quorum::VoterWeight> weights = of.weights;
  std::erase_if(weights, [&other](const quorum::VoterWeight& one) { return other.find(one.node) == nullptr; });
  return weights;
}

Status check_weights(const MemberOptions& options, const ClusterIdentity& stored) {
  const Result<ClusterIdentity> configured = identify(options);
  if (!stored.bootstrapped || !configured ||
      common_weights(stored, *configured) == common_weights(*configured, stored)) {
    return {};
  }
  return fail(ErrorCode::foreign, "data directory '" + options.data_dir +
                                      "' belongs to a cluster whose groups and weights were fixed at bootstrap (" +
                                      weights_text(stored) + "); this node is configured with different ones (" +
                                      weights_text(*configured) + "): correct group.N and weight.N in zoo.cfg");
}

/// True if --initial-cluster lists no member other than this one, as kubeadm configures it.
bool names_only_itself(const MemberOptions& options) {
  return std::ranges::all_of(options.initial_cluster, [&](const auto& one) { return one.name == options.name; });
}

/// Fails if the stored cluster has no member in common with --initial-cluster, which suggests that the data directory
/// belongs to another cluster. Skipped with a zoo.cfg, because there a server is identified by the id stored with its
/// data, and all host names may change.
Status check_common_members(const MemberOptions& options, const ClusterIdentity& stored) {
  const bool has_common = std::ranges::any_of(stored.members, [](const auto& member) { return !member.name.empty(); });
  if (has_common || names_only_itself(options) || options.server_file) {
    return {};
  }
  std::string members;
  for (const MemberIdentity& member : stored.members) {
    members += (members.empty() ? "" : ", ") + join(member.peer_urls, ",");
  }
  return fail(ErrorCode::foreign, "data directory '" + options.data_dir + "' belongs to a cluster with the members " +
                                      members +
                                      ", but --initial-cluster lists none of them; correct --data-dir, or, if all "
                                      "members have moved, start with --initial-cluster-state=existing");
}

/// Describes how --initial-cluster differs from `stored`, such as "with n4=http://d:2380, without http://c:2380". Empty
/// if --initial-cluster names only this member.
std::string differences(const MemberOptions& options, const ClusterIdentity& stored) {
  if (names_only_itself(options)) {
    return {};
  }
  std::string text;
  for (const InitialMember& initial : options.initial_cluster) {
    if (find_member(stored, initial.name) == nullptr) {
      text += (text.empty() ? "with " : ", with ") + initial.name + "=" + urls_text(initial.peer_urls);
    }
  }
  for (const MemberIdentity& member : stored.members) {
    if (member.name.empty()) {
      text += (text.empty() ? "without " : ", without ") + join(member.peer_urls, ",");
    }
  }
  return text;
}

}  // namespace

Status check_stored_identity(const MemberOptions& options, const ClusterIdentity& stored, EventLog& log) {
  QUORATE_TRY(check_common_members(options, stored));
  QUORATE_TRY(check_owner(options, stored));
  QUORATE_TRY(check_weights(options, stored));
  if (options.server_file) {
    return {};  // cluster::AutoJoin compares zoo.cfg with the current members
  }
  if (const std::string text = differences(options, stored); !text.empty()) {
    log.warn("--initial-cluster is ignored because this member has data",
             {{"differs", text},
              {"next",
               "no action needed if members were added, removed, or moved with 'quorate member update' "
               "(--initial-cluster-state=existing silences this warning); changing an address only in this flag has no "
               "effect; if this is the wrong directory, correct --data-dir"}});
  }
  return {};
}

}  // namespace quorate::server
