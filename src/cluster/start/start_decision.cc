#include "cluster/start/start_decision.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "cluster/start/member_list_check.h"
#include "cluster/start/new_member.h"
#include "cluster/start/second_cluster.h"

namespace quorate::cluster {
namespace {

/// A disk that has damaged this many record stores would damage the next one too. Each repair costs a snapshot.
constexpr std::size_t kMaxStoresSetAside = 3;

StartPlan ask_listed_peers(const StartSettings& settings, std::string question) {
  StartPlan plan{.step = StartStep::ask_peers, .question = std::move(question)};
  for (const ListedServer& server : settings.listed) {
    if (server.name != settings.name) {
      plan.addresses.push_back(group::address_of({NodeId(), server.urls}));
    }
  }
  return plan;
}

StartPlan wait_because(std::string_view message, const Error& reason) {
  return {.step = StartStep::wait, .notices = {{node::Severity::warning, message, {{"why", reason.text}}}}};
}

Result<StartPlan> start_as(Result<ClusterIdentity> identity) {
  QUORATE_TRY(identity);
  const StartStep step = identity->bootstrapped ? StartStep::bootstrap : StartStep::join;
  return StartPlan{.step = step, .opening = {.identity = std::move(*identity)}};
}

// ---- a member without data ------------------------------------------------------------------------------

Result<StartPlan> plan_search(const StartFacts& facts) {
  QUORATE_TRY(facts.settings.founder);
  if (!facts.peers) {
    return StartPlan{.step = StartStep::search_peers};
  }
  return start_as(identity_after_search(facts));
}

Result<StartPlan> plan_join(const StartFacts& facts) {
  const StartSettings& settings = facts.settings;
  if (settings.source == MemberSource::join) {
    return facts.peers ? start_as(facts.peers->front().identity) : StartPlan{.step = StartStep::ask_to_join};
  }
  if (settings.lists_only_itself()) {
    return fail(ErrorCode::invalid,
                "--initial-cluster-state=existing requires the other members in --initial-cluster, so that this node "
                "can query them for its identity");
  }
  if (!facts.peers) {
    return ask_listed_peers(settings, question_of_new_member(settings));
  }
  Result<ClusterIdentity> offered = offered_identity(settings, *facts.peers);
  if (!offered && facts.may_ask_again) {
    return wait_because("cannot join yet", offered.error());
  }
  // A founder's settings may have changed to `existing` before it has met the others.
  if (!offered && offered.error().code == ErrorCode::io && facts.disk.state == DiskState::unused) {
    return start_as(facts.disk.identity);
  }
  return start_as(std::move(offered));
}

Result<StartPlan> plan_founding(const StartFacts& facts) {
  const StartSettings& settings = facts.settings;
  const ClusterIdentity& first = facts.disk.identity;
  if (facts.disk.state == DiskState::unused && !first.bootstrapped) {
    return start_as(first);
  }
  if (facts.disk.state == DiskState::unused && first.members.size() > 1 && settings.lists_only_itself()) {
    return fail(ErrorCode::foreign,
                "data directory '" + settings.data_dir + "' was made for a cluster of " +
                    std::to_string(first.members.size()) + " members, but the settings list no other member now",
                "restore that setting; or, to found a cluster of one member, delete the directory, which has no data");
  }
  QUORATE_TRY(settings.founder);
  if (settings.lists_only_itself() || settings.has_fixed_members) {
    return start_as(*settings.founder);
  }
  if (!facts.peers) {
    return ask_listed_peers(settings, question_of_new_member(settings));
  }
  return start_as(identity_of_founder(settings, *facts.peers));
}

Result<StartPlan> plan_new_member(const StartFacts& facts) {
  if (searches_peers(facts.settings)) {
    return plan_search(facts);
  }
  return facts.settings.joins ? plan_join(facts) : plan_founding(facts);
}

// ---- a member with data ---------------------------------------------------------------------------------

Result<StartPlan> plan_return(const StartFacts& facts) {
  const StartSettings& settings = facts.settings;
  StartPlan plan{.step = StartStep::resume, .opening = {.identity = facts.disk.identity}};
  if (settings.check_sizes) {
    QUORATE_TRY(settings.check_sizes(facts.disk.identity.quorum_sizes,
                                     "data directory '" + settings.data_dir + "' belongs to a cluster"));
  }
  QUORATE_TRY(check_weights(settings, facts.disk.identity));
  const bool follows_list =
      settings.source == MemberSource::server_list || settings.source == MemberSource::members_file;
  if (settings.forces_new_cluster || facts.is_order_valid.value_or(false)) {
    plan.step = StartStep::recover;
    plan.opening.forces_new_cluster = true;
    if (!follows_list && !settings.own_urls.empty() && !settings.has_fixed_members) {
      plan.opening.new_addresses = {{settings.name, settings.own_urls}};
    }
  } else if (settings.forces_peer_urls) {
    if (follows_list || settings.has_fixed_members) {
      return fail(ErrorCode::invalid, "--force-new-peer-urls needs --initial-cluster, and a protocol with a log",
                  "remove the flag. Members of a zoo.cfg or a members file get their addresses from that file");
    }
    plan.step = StartStep::move;
    plan.opening.new_addresses = settings.listed;
  }
  return plan;
}

Result<StartPlan> plan_repair(const StartFacts& facts, const Opening& opening) {
  if (facts.has_repaired || opening.forces_new_cluster) {
    return std::unexpected(facts.log->records.error());
  }
  QUORATE_TRY(check_repair(opening.identity.self, *facts.log));
  return StartPlan{.step = StartStep::repair};
}

Result<StartPlan> plan_skip(const StartFacts& facts, const Opening& opening) {
  if (facts.disk.state != DiskState::used || opening.forces_new_cluster || facts.settings.has_fixed_members) {
    return fail(ErrorCode::invalid, "--skip-entry needs a member with a log, and excludes --force-new-cluster");
  }
  return StartPlan{.step = StartStep::skip_entries};
}

/// A running member needs no such check: once a peer connects, it is quarantined, or learns that it has lost its data.
Status check_not_outgrown(const StartSettings& settings, const LogFacts& log, const std::vector<PeerReport>& reports) {
  if (!log.current.has_always_been_alone()) {
    return {};
  }
  // Standalone servers all derive the same ids, so the address counts too.
  const auto is_this_member = [&](const consensus::MemberUrls& member) {
    const ListedServer* const line = find_by_url(settings.listed, member.urls);
    return member.node == log.current.self && (line == nullptr || line->name == settings.name);
  };
  for (const PeerReport& report : reports) {
    const bool is_grown = report.reply && report.reply->cluster == log.cluster &&
                          report.reply->configuration.membership.all_nodes().size() > 1;
    if (is_grown && std::ranges::any_of(report.reply->configuration.member_urls, is_this_member)) {
      return std::unexpected(lost_data_error(settings, "the cluster at " + display_address(report.address)));
    }
  }
  return {};
}

/// Holds the settings and the peers against the current members. Returns `plan` if they fit.
Result<StartPlan> confirm_return(const StartFacts& facts, StartPlan plan) {
  const StartSettings& settings = facts.settings;
  const CurrentMembers& current = facts.log->current;
  const ClusterIdentity& first = facts.disk.identity;
  if (current.find(first.self) == nullptr) {
    return plan;  // the node reports its removal
  }
  const bool must_join = settings.source == MemberSource::join && plan.step == StartStep::resume;
  if (must_join && current.has_always_been_alone() && !facts.disk.is_imported) {
    return fail(ErrorCode::foreign, "--join is set, but '" + settings.data_dir + "' has a cluster of its own",
                "to join, move that directory away. If this is the cluster's first member, remove --join");
  }
  Result<std::vector<node::Notice>> notices = check_member_list(facts, plan.step);
  QUORATE_TRY(notices);
  if (!facts.peers && !strangers_in(settings, current).empty()) {
    return ask_listed_peers(settings, settings.name);
  }
  plan.notices = std::move(*notices);
  const std::vector<PeerReport> reports = facts.peers.value_or(std::vector<PeerReport>());
  QUORATE_TRY(check_not_outgrown(settings, *facts.log, reports));
  QUORATE_TRY(check_no_second_cluster(settings, facts.log->cluster, current, reports));
  if (const Status may_serve = check_may_serve_alone(settings, current, reports);
      !may_serve && plan.step == StartStep::resume) {
    return wait_because("waiting for the other servers of zoo.cfg", may_serve.error());
  }
  return plan;
}

Status check_no_other_data(const DiskFacts& disk, bool founds) {
  for (const OtherData& other : disk.other_data) {
    if (other.is_configured ? !disk.is_imported : founds) {
      return std::unexpected(other.refusal);
    }
  }
  return {};
}

}  // namespace

Status check_repair(NodeId self, const LogFacts& log) {
  const auto could_lead = [self](const CurrentMembers::Member& member) { return member.votes && member.id != self; };
  if (std::ranges::none_of(log.current.members, could_lead)) {
    return std::unexpected(log.records.error().with_advice(
        "no other member can repair it. Check the disk; if the damage stays, keep a copy of the data directory and "
        "restore a backup"));
  }
  if (log.stores_set_aside >= kMaxStoresSetAside) {
    return std::unexpected(log.records.error().with_advice(
        std::to_string(log.stores_set_aside) +
        " earlier record stores were damaged too, so replace the disk. To repair this member on it once more, delete "
        "engine.damaged-* in its data directory"));
  }
  return {};
}

bool searches_peers(const StartSettings& settings) {
  const bool lists_others = settings.source == MemberSource::server_list && !settings.lists_only_itself();
  return !settings.joins && (lists_others || settings.source == MemberSource::members_file);
}

Result<StartPlan> decide_start(const StartFacts& facts) {
  const StartSettings& settings = facts.settings;
  const DiskFacts& disk = facts.disk;
  QUORATE_TRY(check_no_other_data(disk, /*founds=*/false));
  if (disk.state == DiskState::original) {
    return StartPlan{.step = StartStep::take_over};
  }
  if (disk.state == DiskState::old) {
    return StartPlan{.step = StartStep::migrate};
  }

  const bool has_data = disk.state == DiskState::used;
  Result<StartPlan> plan = has_data ? plan_return(facts) : plan_new_member(facts);
  if (!plan || !is_final(plan->step)) {
    return plan;
  }
  QUORATE_TRY(check_no_other_data(disk, plan->step == StartStep::bootstrap));
  if (plan->step == StartStep::join && settings.has_fixed_members) {
    return fail(ErrorCode::invalid,
                "the members of this protocol's cluster are fixed at bootstrap, so a node cannot join later",
                "create a new cluster with all members in --initial-cluster");
  }

  if (!facts.log) {
    return StartPlan{.step = StartStep::read_log, .opening = std::move(plan->opening)};
  }
  if (!facts.log->records) {
    return plan_repair(facts, plan->opening);
  }
  if (has_data && settings.has_forcing_order && !facts.is_order_valid) {
    return StartPlan{.step = StartStep::check_order};
  }
  if (settings.skips_entries && facts.log->is_skip_due) {
    return plan_skip(facts, plan->opening);
  }
  return has_data ? confirm_return(facts, std::move(*plan)) : plan;
}

}  // namespace quorate::cluster
