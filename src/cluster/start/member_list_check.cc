#include "cluster/start/member_list_check.h"

#include <algorithm>
#include <string>

#include "base/text.h"

namespace quorate::cluster {
namespace {

using Notices = std::vector<node::Notice>;
using StoredMember = CurrentMembers::Member;

constexpr const char* kMoveAdvice =
    "if the members have moved with their data, list them all in --initial-cluster, and start each once with "
    "--force-new-peer-urls";

std::string directory_text(const StartSettings& settings) { return "data directory '" + settings.data_dir + "'"; }

std::string members_text(const CurrentMembers& current) {
  return join(current.members, ", ", [](const StoredMember& member) {
    const std::string name = member.name.empty() ? hex(member.id.value()) : member.name;
    return member.urls.empty() ? name : name + " at " + member.urls;
  });
}

/// The weights in `of`, limited to the members that `other` also has.
std::vector<quorum::VoterWeight> common_weights(const ClusterIdentity& of, const ClusterIdentity& other) {
  std::vector<quorum::VoterWeight> weights = of.weights;
  std::erase_if(weights, [&other](const quorum::VoterWeight& one) { return other.find(one.node) == nullptr; });
  return weights;
}

/// True if the list gives this member's address to another member of the same cluster.
bool is_displaced(const StoredMember& member, const CurrentMembers& current) {
  return !member.listed_name.empty() && member.listed_name != member.name &&
         std::ranges::count(current.members, member.listed_name, &StoredMember::name) > 0;
}

/// Detects that two members' data directories were swapped, which would make both unreachable.
Status check_owner(const StartSettings& settings, const CurrentMembers& current, const StoredMember& own) {
  const bool has_published = !own.name.empty();
  const std::string& owner = has_published ? own.name : own.listed_name;
  const auto is_named = [&](const StoredMember& member) {
    return member.id != own.id && (member.name.empty() ? member.listed_name : member.name) == settings.name;
  };
  if (owner.empty() || owner == settings.name || std::ranges::none_of(current.members, is_named)) {
    return {};
  }
  return fail(ErrorCode::foreign,
              directory_text(settings) + " belongs to member " + owner + " at " + own.urls +
                  ", but --name=" + settings.name + " is another member of the same cluster",
              "correct --data-dir or --name, or, if the members have swapped names or addresses, start with "
              "--initial-cluster-state=existing");
}

/// A zoo.cfg without other servers may have failed to render, so it is no order to leave them.
Result<Notices> check_standalone(const StartSettings& settings, const ClusterIdentity& first,
                                 const CurrentMembers& current, const StoredMember& own) {
  if (!settings.lists_only_itself() || current.members.size() == 1) {
    return Notices();
  }
  const std::string advice =
      "restore the server.N lines. To run this server alone for good, or as a test copy, start it once with "
      "--force-new-cluster";
  const MemberIdentity* const at_first = first.find(own.id);
  const std::string known_urls = at_first == nullptr ? own.urls : own.urls + "," + join(at_first->peer_urls, ",");
  if (!settings.own_urls.ends_with(":0") && has_common_url(known_urls, settings.own_urls)) {
    return Notices{{node::Severity::warning,
                    "zoo.cfg lists no other server, so this server waits for the other members to connect",
                    {{"members", members_text(current)}, {"next", advice}}}};
  }
  return fail(ErrorCode::foreign,
              "zoo.cfg lists no other server, but " + directory_text(settings) + " belongs to an ensemble of " +
                  members_text(current),
              advice);
}

/// True if --initial-cluster has no member where the cluster expects it, and is not the list of the first start either.
bool lists_only_new_addresses(const StartSettings& settings, const ClusterIdentity& first,
                              const CurrentMembers& current) {
  const auto has_no_urls = [](const StoredMember& member) { return member.urls.empty(); };
  if (settings.source != MemberSource::flags || settings.lists_only_itself() ||
      std::ranges::any_of(current.members, has_no_urls)) {
    return false;
  }
  const auto displaced = [&current](const StoredMember& member) { return is_displaced(member, current); };
  const auto stays = [&](const StoredMember& member) { return !member.listed_name.empty() && !displaced(member); };
  const auto was_listed = [](const MemberIdentity& member) { return !member.name.empty(); };
  const bool is_stale =
      std::ranges::any_of(first.members, was_listed) && std::ranges::none_of(current.members, displaced);
  return !is_stale && std::ranges::none_of(current.members, stays);
}

/// Such as "with n4=http://d:2380, without http://c:2380". Empty if the list has exactly the current members.
std::string differences(const StartSettings& settings, const CurrentMembers& current) {
  std::vector<std::string> parts;
  for (const ListedServer& server : settings.listed) {
    if (std::ranges::count(current.members, server.name, &StoredMember::listed_name) == 0) {
      parts.push_back("with " + server.name + "=" + server.urls);
    }
  }
  for (const StoredMember& member : current.members) {
    if (member.listed_name.empty() && !settings.lists_only_itself()) {
      parts.push_back("without " + member.urls);
    }
  }
  return join(parts, ", ");
}

Result<Notices> check_flags(const StartFacts& facts, const StoredMember& own) {
  const StartSettings& settings = facts.settings;
  const CurrentMembers& current = facts.log->current;
  if (lists_only_new_addresses(settings, facts.disk.identity, current)) {
    return fail(ErrorCode::foreign,
                directory_text(settings) + " belongs to a cluster with the members " + members_text(current) +
                    ", but --initial-cluster lists none of them",
                std::string("correct --data-dir; or, ") + kMoveAdvice);
  }
  const bool has_own_address = !own.listed_name.empty() || settings.own_urls.empty();
  const bool may_differ = settings.joins || settings.lists_only_itself();
  const std::string text = differences(settings, current);
  if (own.urls.empty() || text.empty() || (may_differ && has_own_address)) {
    return Notices();
  }
  return Notices{{node::Severity::warning,
                  "--initial-cluster is ignored because this member has data",
                  {{"differs", text},
                   {"next", std::string("no action needed if members were added, removed, or moved with 'quorate "
                                        "member update'; if this is the wrong directory, correct --data-dir; ") +
                                kMoveAdvice}}}};
}

Status check_list_for_move(const StartSettings& settings, const CurrentMembers& current) {
  if (find_by_name(settings.listed, settings.name) != nullptr && settings.listed.size() >= current.members.size()) {
    return {};
  }
  return fail(ErrorCode::invalid,
              "--force-new-peer-urls needs --name=" + settings.name +
                  " and all other members in --initial-cluster: " + members_text(current),
              "list each at its new address, also one that does not return");
}

/// Members that never met found their cluster anew. So their options must still describe the same one.
Status check_library_founder(const StartFacts& facts) {
  const StartSettings& settings = facts.settings;
  const ClusterIdentity& first = facts.disk.identity;
  const bool is_same_list =
      !settings.joins && settings.founder && first.member_urls() == settings.founder->member_urls();
  if (facts.log->has_history || !first.bootstrapped || is_same_list) {
    return {};
  }
  return fail(ErrorCode::foreign, "Options::directory '" + settings.data_dir + "' was made for a new cluster of " +
                                      join(first.members, ", ", &MemberIdentity::name) +
                                      ", which Options::members and Options::join do not describe. This member has not "
                                      "participated in it: empty the directory, or use the original options");
}

}  // namespace

Status check_weights(const StartSettings& settings, const ClusterIdentity& first) {
  if (settings.joins || !first.bootstrapped || !settings.founder) {
    return {};
  }
  if (common_weights(first, *settings.founder) == common_weights(*settings.founder, first)) {
    return {};
  }
  return fail(ErrorCode::foreign, directory_text(settings) +
                                      " belongs to a cluster whose groups and weights were fixed at bootstrap (" +
                                      weights_text(first) + "); this node is configured with different ones (" +
                                      weights_text(*settings.founder) + "): correct group.N and weight.N in zoo.cfg");
}

Result<Notices> check_member_list(const StartFacts& facts, StartStep step) {
  const StartSettings& settings = facts.settings;
  const CurrentMembers& current = facts.log->current;
  const StoredMember& own = *current.find(facts.disk.identity.self);
  if (step == StartStep::recover) {
    return Notices();
  }
  if (settings.source == MemberSource::library) {
    QUORATE_TRY(check_library_founder(facts));
    return Notices();
  }
  if (step == StartStep::move) {
    QUORATE_TRY(check_list_for_move(settings, current));
    return Notices();
  }
  if (!settings.joins) {
    QUORATE_TRY(check_owner(settings, current, own));
  }
  if (settings.source == MemberSource::server_list) {
    return check_standalone(settings, facts.disk.identity, current, own);
  }
  if (settings.source == MemberSource::members_file) {
    return Notices();  // the cluster changes its members to match that file
  }
  return check_flags(facts, own);
}

}  // namespace quorate::cluster
