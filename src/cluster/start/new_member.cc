#include "cluster/start/new_member.h"

#include <algorithm>
#include <vector>

#include "base/quoting.h"
#include "base/text.h"
#include "env/address.h"

namespace quorate::cluster {
namespace {

using group::JoinStatus;

/// It is followed by an address without a scheme.
constexpr std::string_view kFounderQuestion = "?has run ";
constexpr std::string_view kHasRun = "has run";

std::string listed_own_urls(const StartSettings& settings) { return urls_of(settings.listed, settings.name); }

std::string ids_at_urls(const std::vector<MemberIdentity>& members) {
  return join(members, ", ", [](const MemberIdentity& member) {
    return hex(member.id.value()) + " at " + join(member.peer_urls, ",");
  });
}

Status check_reported_sizes(const StartSettings& settings, const PeerReport& report, const std::string& who) {
  if (!settings.check_sizes) {
    return {};
  }
  return settings.check_sizes(report.identity.quorum_sizes, "the " + who + " at " + display_address(report.address) +
                                                                " belong to cluster " +
                                                                hex(report.identity.cluster.value()));
}

/// Checks that --initial-cluster has exactly the reported members, as etcd requires.
Status check_report_against_flags(const StartSettings& settings, const PeerReport& report) {
  const std::vector<MemberIdentity>& members = report.identity.members;
  const std::string cluster = hex(report.identity.cluster.value());
  QUORATE_TRY(check_reported_sizes(settings, report, "members"));
  if (report.identity.self.is_none()) {
    const std::string own = listed_own_urls(settings);
    return fail(ErrorCode::foreign, "cluster " + cluster + " (queried at " + display_address(report.address) +
                                        ") has no member at " + own + "; its members are " + ids_at_urls(members) +
                                        ". Add this member first: etcdctl member add " + shell_word(settings.name) +
                                        " --peer-urls=" + shell_word(own) + " (or: quorate member add)");
  }
  if (const auto unlisted = std::ranges::find(members, "", &MemberIdentity::name); unlisted != members.end()) {
    return fail(ErrorCode::foreign, "--initial-cluster is missing member " + ids_at_urls({*unlisted}) + " of cluster " +
                                        cluster +
                                        "; it must list exactly the current members: " + ids_at_urls(members));
  }
  for (const ListedServer& server : settings.listed) {
    if (std::ranges::count(members, server.name, &MemberIdentity::name) == 0) {
      return fail(ErrorCode::foreign, "--initial-cluster lists " + server.name + ", which is not a member of cluster " +
                                          cluster + "; its members are " + ids_at_urls(members));
    }
  }
  return {};
}

Result<ClusterIdentity> offered_to_flags(const StartSettings& settings, std::span<const PeerReport> reports) {
  std::vector<std::string> silent;
  const PeerReport* mismatching = nullptr;  // it may have missed a recent change, so the next report is tried
  for (const PeerReport& report : reports) {
    if (!report.reply) {
      silent.push_back(display_address(report.address) + " " + report.reply.error().text);
      continue;
    }
    if (mismatching != nullptr && mismatching->identity.cluster != report.identity.cluster) {
      return fail(ErrorCode::foreign,
                  "--initial-cluster lists members of two clusters, " + hex(mismatching->identity.cluster.value()) +
                      " and " + hex(report.identity.cluster.value()) + " (at " + display_address(report.address) + ")");
    }
    if (check_report_against_flags(settings, report)) {
      return report.identity;
    }
    mismatching = &report;
  }
  if (mismatching != nullptr) {
    return std::unexpected(check_report_against_flags(settings, *mismatching).error());
  }
  return fail(ErrorCode::io, "no member in --initial-cluster is reachable: " + join(silent, ", "),
              "start them first, or correct --initial-cluster");
}

/// The members of a program with the library tell a new member its status; see library::Member::on_join_request().
Result<ClusterIdentity> offered_to_library(const StartSettings& settings, std::span<const PeerReport> reports) {
  const ClusterIdentity* found = nullptr;
  std::vector<std::string> reasons;
  for (const PeerReport& report : reports) {
    if (!report.reply) {
      reasons.push_back(report.address + " " + report.reply.error().text);
      continue;
    }
    const JoinStatus status = report.reply->join_status;
    if (status == JoinStatus::not_listed) {
      return fail(ErrorCode::foreign, "member '" + settings.name + "' has run before, and Options::directory is empty",
                  "if it has lost its data, call Node::remove_member and Node::add_member, and open it with "
                  "Options::join");
    }
    if (status == JoinStatus::no_data && settings.joins) {
      return fail(ErrorCode::foreign, "'" + settings.name + "' is an initial member: Options::join must be false");
    }
    if (status != JoinStatus::member || report.identity.self.is_none()) {
      reasons.push_back(report.address + " has no member '" + settings.name + "' at " +
                        group::address_of({NodeId(), listed_own_urls(settings)}) + " (call Node::add_member)");
    } else if (found != nullptr && (found->cluster != report.identity.cluster || found->self != report.identity.self)) {
      return fail(ErrorCode::busy, "the members in Options::members disagree about this member's id");
    } else {
      found = &report.identity;
    }
  }
  if (found == nullptr) {
    return fail(ErrorCode::io, "no member has accepted the join request: " + join(reasons, "; "));
  }
  return *found;
}

}  // namespace

std::string question_of_new_member(const StartSettings& settings) {
  const std::string own = listed_own_urls(settings);
  if (settings.source == MemberSource::library) {
    return own;
  }
  if (settings.joins) {
    return {};
  }
  return std::string(kFounderQuestion).append(env::without_scheme(split(own, ',').front()));
}

std::optional<group::JoinResponse> respond_to_founder(std::string_view question, const service::ClusterMembers& members,
                                                      const group::Host& host) {
  if (!question.starts_with(kFounderQuestion)) {
    return std::nullopt;
  }
  const auto has_run_there = [&](const consensus::MemberUrls& member) {
    return has_common_url(member.urls, question.substr(kFounderQuestion.size())) &&
           (members.published_name(member.node) || host.has_known_incarnation(member.node));
  };
  const bool has_data = !members.status().last.is_none();
  if (has_data && std::ranges::any_of(members.urls(), has_run_there)) {
    return group::JoinResponse{.listed_urls = std::string(kHasRun)};
  }
  return group::JoinResponse();
}

Result<ClusterIdentity> offered_identity(const StartSettings& settings, std::span<const PeerReport> reports) {
  if (settings.source == MemberSource::library) {
    return offered_to_library(settings, reports);
  }
  return offered_to_flags(settings, reports);
}

Result<ClusterIdentity> identity_of_founder(const StartSettings& settings, std::span<const PeerReport> reports) {
  if (settings.source == MemberSource::library) {
    Result<ClusterIdentity> offered = offered_to_library(settings, reports);
    return offered || offered.error().code != ErrorCode::io ? offered : settings.founder;
  }
  std::vector<std::string> witnesses;
  for (const PeerReport& report : reports) {
    if (report.reply && report.reply->listed_urls == kHasRun) {
      witnesses.push_back(display_address(report.address));
    }
  }
  // The witnesses will reject this member. If that leaves it no majority it may run, so that `quorate doctor` sees it.
  const bool could_form_majority = 2 * (settings.listed.size() - witnesses.size()) > settings.listed.size();
  if (witnesses.empty() || !could_form_majority) {
    return settings.founder;
  }
  return fail(ErrorCode::foreign,
              "data directory '" + settings.data_dir + "' has no data, but the cluster at " + join(witnesses, ", ") +
                  " knows this member from before: it has lost its data, and would found a second, empty cluster",
              "put its data directory back, or replace the member: docs/operating/membership.md#replacing-a-member");
}

Result<ClusterIdentity> identity_after_search(const StartFacts& facts) {
  const StartSettings& settings = facts.settings;
  const ClusterIdentity& founder = *settings.founder;
  if (facts.peers->empty()) {
    // A node that has joined never founds another cluster.
    const bool has_joined = facts.disk.state == DiskState::unused && !facts.disk.identity.bootstrapped;
    return has_joined ? facts.disk.identity : founder;
  }
  const PeerReport& report = facts.peers->front();
  QUORATE_TRY(report.reply);
  if (report.identity.self.is_none()) {  // that server does not use a list
    return fail(ErrorCode::foreign,
                "the server at " + display_address(report.address) +
                    " belongs to an existing cluster that does not include this server. Nothing was changed. Add this "
                    "server to it, then restart: quorate member --endpoints=HOST:PORT add " +
                    shell_word(settings.name) + " " + shell_word(listed_own_urls(settings)));
  }
  QUORATE_TRY(check_reported_sizes(settings, report, "servers"));
  // A founder that starts late keeps its identity, so that it has the same initial members as the others.
  const bool is_late_founder = report.identity.cluster == founder.cluster && report.identity.self == founder.self;
  return is_late_founder ? founder : report.identity;
}

}  // namespace quorate::cluster
