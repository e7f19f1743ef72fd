#include "node/health/cluster_summary.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <tuple>
#include <utility>

#include "base/assert.h"
#include "base/name_list.h"
#include "base/text.h"
#include "cluster/recovery/newest_copy.h"
#include "consensus/quorum/weights.h"

namespace quorate::health {
namespace {

/// A sort key that is higher for a member with a more up-to-date view of the service. A deposed leader has a lower term
/// than its successor.
auto knowledge(const NodeReport& node, const ServiceReport& service) {
  const bool has_leader = !service.leader.is_none();
  const auto links = std::ranges::count_if(node.peers, &PeerReport::is_linked);
  return std::tuple(service.is_hosted, has_leader, service.term, service.leader == node.self, service.commit, links);
}

/// Like NodeReport::find_peer(), for a report of a summary, whose peers are sorted.
const PeerReport* find_sorted_peer(const NodeReport& node, NodeId member) {
  const auto found = std::ranges::lower_bound(node.peers, member, {}, &PeerReport::node);
  return found != node.peers.end() && found->node == member ? &*found : nullptr;
}

const RefusalCause* refusal_on(const PeerReport& peer) {
  return peer.is_linked ? nullptr : find_refusal_cause(peer.link_error.refusal);
}

/// True if `node` has no data and a majority refuses its links. A refused node that has data is not blamed, because it
/// may be the other nodes that were reinitialized.
bool is_new_and_refused_by_majority(const NodeReport& node) {
  const auto refusals = std::ranges::count_if(node.peers, [](const auto& peer) { return refusal_on(peer) != nullptr; });
  return node.services.front().commit.is_none() && std::cmp_greater(2 * refusals, node.peers.size() + 1);
}

bool is_quorum(const ServiceReport& service, const std::vector<NodeId>& nodes) {
  const auto is_among = [&nodes](NodeId node) { return std::ranges::find(nodes, node) != nodes.end(); };
  const auto is_quorum_of = [&](const std::vector<NodeId>& voters) {
    if (service.membership.weights.empty()) {
      return std::cmp_greater_equal(std::ranges::count_if(voters, is_among),
                                    service.quorum_sizes.larger_of(voters.size()));
    }
    const auto vote_of = [&](NodeId node) { return is_among(node) ? quorum::Vote::granted : quorum::Vote::none; };
    return quorum::outcome_by_weight(voters, service.membership.weights, vote_of) == quorum::Outcome::won;
  };
  return is_quorum_of(service.membership.voters) &&
         (!service.membership.is_joint() || is_quorum_of(service.membership.outgoing_voters));
}

/// How many of the `working` voters may fail, in the worst order, before the rest is no quorum.
std::size_t count_spare_voters(const ServiceReport& service, const std::vector<NodeId>& working) {
  if (!is_quorum(service, working)) {
    return 0;
  }
  const consensus::Membership& members = service.membership;
  if (!members.weights.empty()) {
    const auto is_spare = [&](NodeId next) {
      std::vector<NodeId> rest = working;
      std::erase(rest, next);
      return is_quorum(service, rest);
    };
    return std::ranges::all_of(working, is_spare) ? 1 : 0;
  }
  const auto spare_of = [&](const std::vector<NodeId>& voters) {
    const auto is_working = [&working](NodeId voter) { return std::ranges::count(working, voter) != 0; };
    return static_cast<std::size_t>(std::ranges::count_if(voters, is_working)) -
           service.quorum_sizes.larger_of(voters.size());
  };
  return members.is_joint() ? std::min(spare_of(members.voters), spare_of(members.outgoing_voters))
                            : spare_of(members.voters);
}

bool refuses_data(const NodeReport* node) {
  return node != nullptr && std::ranges::any_of(node->resources, [](const ResourceUsage& usage) {
           return usage.is_full && usage.resource != Resource::connections && usage.resource != Resource::client_memory;
         });
}

/// False if the member runs, but could not take the place of a failed one in a quorum.
bool can_stand_in(const NodeReport* node, const ServiceReport& service) {
  const ServiceReport* const its = node == nullptr ? nullptr : node->find_service(service);
  const auto withholds_vote = [node](const Finding& one) {
    return one.member == node->self && (one.kind == kRollbackFinding || one.kind == kRejoinFinding);
  };
  return its == nullptr ||
         (!its->is_in_repair && !refuses_data(node) && std::ranges::none_of(node->history, withholds_vote));
}

bool reports_unavailable_groups(const NodeReport& node, const ServiceReport& service) {
  const ServiceReport* const its = node.find_service(service);
  return its != nullptr && std::ranges::any_of(its->alarms, [](const Finding& alarm) {
           return std::ranges::contains(kGroupOutageFindings, alarm.kind);
         });
}

/// Omits one end of each link that is missing or has a relay. The rest stay connected, whichever of them fail.
std::vector<NodeId> directly_linked(const std::vector<NodeReport>& reports, std::vector<NodeId> voters) {
  while (true) {
    std::map<NodeId, std::size_t> broken_links;
    for (const NodeReport& node : reports) {
      for (const PeerReport& peer : node.peers) {
        const bool is_direct = peer.is_linked && peer.relay.is_none();
        if (!is_direct && std::ranges::count(voters, node.self) != 0 && std::ranges::count(voters, peer.node) != 0) {
          ++broken_links[node.self];
          ++broken_links[peer.node];
        }
      }
    }
    if (broken_links.empty()) {
      return voters;
    }
    std::erase(voters, std::ranges::max_element(broken_links, {}, [](const auto& one) { return one.second; })->first);
  }
}

}  // namespace

std::string reachable_text(std::size_t reachable, std::size_t members, std::size_t needed) {
  return std::to_string(reachable) + " of " + std::to_string(members) + " members reachable, " +
         std::to_string(needed) + " needed";
}

bool ServiceSummary::depends_on(const std::vector<NodeId>& members) const {
  std::vector<NodeId> others = report->membership.all_nodes();
  for (const NodeId member : members) {
    std::erase(others, member);
  }
  return !is_quorum(*report, others);
}

std::string ServiceSummary::count_text() const {
  const consensus::Membership& members = report->membership;
  const std::size_t voters = members.all_nodes().size() - members.learners.size();
  const std::string counted = std::to_string(working.size()) + " of " + std::to_string(voters) + " members ";
  const std::string verb = working.size() + down.size() == voters ? "reachable" : "run it";
  if (!members.weights.empty() || members.is_joint()) {
    return counted + verb + (members.is_joint() ? ", during a membership change" : ", with weights");
  }
  return counted + verb + ", " + std::to_string(report->quorum_sizes.larger_of(voters)) + " needed";
}

ClusterSummary::ClusterSummary(std::vector<NodeReport> reports) : reports_(std::move(reports)) {
  QUORATE_ASSERT(!reports_.empty(), "a summary has a report");
  for (NodeReport& node : reports_) {
    std::ranges::sort(node.peers, {}, &PeerReport::node);
  }
  std::ranges::stable_sort(reports_, std::ranges::greater(),
                           [](const NodeReport& node) { return knowledge(node, node.services.front()); });
  find_refusals();
  // Put the reports of refused members last. They may have lost their data and elected a leader among themselves, and
  // that leader must not be taken for the cluster's.
  std::ranges::stable_partition(reports_, [this](const NodeReport& node) { return !refusals_.contains(node.self); });
  find_partitions();
  find_services();
  for (ServiceSummary& service : services_) {
    count_members(service);
    std::ranges::copy(service.report->membership.all_nodes(), std::back_inserter(members_));
  }
  std::ranges::sort(members_, {}, [this](NodeId member) { return std::pair(name_of(member), member); });
  members_.erase(std::unique(members_.begin(), members_.end()), members_.end());
}

/// Finds the members whose links are refused, and why. Both ends of a refused link report the same error. If that error
/// does not tell which node is at fault, the end with the less up-to-date view of the cluster is blamed.
void ClusterSummary::find_refusals() {
  for (const NodeReport& node : reports_) {
    if (refusals_.contains(node.self)) {
      continue;
    }
    const bool is_outsider = is_new_and_refused_by_majority(node);
    for (const PeerReport& peer : node.peers) {
      const RefusalCause* cause = refusal_on(peer);
      if (cause != nullptr && cause->blames_refused) {
        refusals_.emplace(peer.link_error.refused, cause);
      } else if (cause != nullptr && (is_outsider || peer.node != reports_.front().self)) {
        refusals_.emplace(is_outsider ? node.self : peer.node, cause);
      }
    }
  }
}

/// Takes the members to which a chain of links leads out of `unvisited`. A link works unless one of its ends denies it.
std::set<NodeId> ClusterSummary::part_of(NodeId member, std::set<NodeId>& unvisited) const {
  const auto state_of_link = [](const NodeReport* from, NodeId to) -> std::optional<bool> {
    const PeerReport* const peer = from == nullptr ? nullptr : find_sorted_peer(*from, to);
    return peer == nullptr ? std::nullopt : std::optional(peer->is_linked);
  };
  std::set<NodeId> part{member};
  unvisited.erase(member);
  for (std::vector<NodeId> next{member}; !next.empty();) {
    const NodeId one = next.back();
    next.pop_back();
    const NodeReport* const report = report_of(one);
    for (const NodeId other : std::set(unvisited)) {
      const std::optional<bool> there = state_of_link(report, other);
      const std::optional<bool> back = state_of_link(report_of(other), one);
      if ((there || back) && there.value_or(true) && back.value_or(true)) {
        unvisited.erase(other);
        part.insert(other);
        next.push_back(other);
      }
    }
  }
  return part;
}

/// Of parts with equally many voters, the one with the most up-to-date report is the main part.
void ClusterSummary::find_partitions() {
  if (reports_.size() == 1) {
    return;
  }
  const consensus::Membership& members = reports_.front().services.front().membership;
  std::set<NodeId> unvisited;
  for (const NodeId member : members.all_nodes()) {
    if (is_up(member)) {
      unvisited.insert(member);
    }
  }
  std::vector<std::set<NodeId>> parts;
  for (const NodeReport& node : reports_) {
    if (unvisited.contains(node.self)) {
      parts.push_back(part_of(node.self, unvisited));
    }
  }
  const auto main = std::ranges::max_element(parts, {}, [&members](const std::set<NodeId>& part) {
    return std::ranges::count_if(part, [&members](NodeId member) { return members.is_voter(member); });
  });
  for (auto part = parts.begin(); part != parts.end(); ++part) {
    if (part != main) {
      partitioned_.insert(part->begin(), part->end());
    }
  }
}

void ClusterSummary::find_services() {
  for (const bool is_hosted : {true, false}) {
    for (const NodeReport& node : reports_) {
      for (const ServiceReport& service : node.services) {
        const auto is_same = [&](const ServiceSummary& known) { return node.find_service(*known.report) == &service; };
        if (service.is_hosted != is_hosted || std::ranges::any_of(services_, is_same)) {
          continue;
        }
        const NodeReport* best = &node;
        for (const NodeReport& other : reports_) {
          const ServiceReport* its = other.find_service(service);
          if (its != nullptr && !refusals_.contains(other.self) &&
              knowledge(other, *its) > knowledge(*best, *best->find_service(service))) {
            best = &other;
          }
        }
        services_.push_back({.report = best->find_service(service)});
      }
    }
  }
}

void ClusterSummary::count_members(ServiceSummary& service) const {
  const ServiceReport& best = *service.report;
  const auto runs_it = [&](const NodeReport* node) {
    if (node == nullptr || !node->names_all_services) {
      return true;
    }
    const ServiceReport* its = node->find_service(best);
    return its != nullptr && its->is_hosted && its->first_group == best.first_group;
  };
  for (const NodeId member : best.membership.all_nodes()) {
    if (takes_part(member) && !runs_it(report_of(member))) {
      service.idle.push_back(member);
    } else if (best.membership.is_voter(member)) {
      (takes_part(member) ? service.working : service.down).push_back(member);
    }
  }
  service.has_quorum = is_quorum(best, service.working);
  service.has_unavailable_groups =
      std::ranges::any_of(reports_, [&best](const NodeReport& node) { return reports_unavailable_groups(node, best); });
  std::vector<NodeId> with_space = service.working;
  std::erase_if(with_space, [this](NodeId voter) { return refuses_data(report_of(voter)); });
  service.lacks_space = service.has_quorum && best.quorum_sizes.are_majorities() && !is_quorum(best, with_space);
  service.tolerated_failures = count_spare_voters(best, reliable_among(service.working, best));
}

std::vector<NodeId> ClusterSummary::reliable_among(std::vector<NodeId> members, const ServiceReport& service) const {
  std::erase_if(members,
                [&](NodeId member) { return !takes_part(member) || !can_stand_in(report_of(member), service); });
  return directly_linked(reports_, std::move(members));
}

std::vector<NodeId> ClusterSummary::members_that(const std::function<bool(const NodeReport&)>& condition) const {
  std::vector<NodeId> found;
  for (const NodeId member : members_) {
    if (const NodeReport* const report = report_of(member); report != nullptr && condition(*report)) {
      found.push_back(member);
    }
  }
  return found;
}

const NodeReport* ClusterSummary::report_of(NodeId member) const {
  const auto found = std::ranges::find(reports_, member, &NodeReport::self);
  return found == reports_.end() ? nullptr : &*found;
}

const PeerReport* ClusterSummary::peer_of(NodeId member) const {
  for (const NodeReport& node : reports_) {
    if (const PeerReport* peer = find_sorted_peer(node, member)) {
      return peer;
    }
  }
  return nullptr;
}

const RefusalCause* ClusterSummary::refusal_of(NodeId member) const {
  const auto found = refusals_.find(member);
  return found == refusals_.end() ? nullptr : found->second;
}

bool ClusterSummary::is_quarantined(NodeId member) const {
  return std::ranges::any_of(reports_, [member](const NodeReport& node) {
    return std::ranges::any_of(node.history, [member](const Finding& finding) {
      return finding.kind == kQuarantineFinding && finding.member == member;
    });
  });
}

bool ClusterSummary::is_up(NodeId member) const {
  return !is_quarantined(member) && !refusals_.contains(member) &&
         std::ranges::any_of(reports_, [&](const NodeReport& node) {
           const PeerReport* peer = find_sorted_peer(node, member);
           if (node.self == member) {
             return true;
           }
           return peer != nullptr && (peer->is_linked || refusal_on(*peer) != nullptr);
         });
}

std::string ClusterSummary::name_of(NodeId member) const {
  if (const NodeReport* node = report_of(member)) {
    return node->name;
  }
  if (const PeerReport* peer = peer_of(member)) {
    return peer->name;
  }
  return hex(member.value());
}

std::string ClusterSummary::names_of(const std::vector<NodeId>& members) const {
  std::vector<std::string> names;
  for (const NodeId member : members) {
    names.push_back(name_of(member));
  }
  return list_of_members(std::move(names));
}

/// Compares logs, because a member may have acknowledged writes that it has not applied.
std::vector<const NodeReport*> ClusterSummary::survivors_of(const ServiceSummary& service) const {
  std::vector<const NodeReport*> survivors;
  bool knows_all_logs = true;  // a member that knows a leader reports only its revision
  for (const NodeReport& node : reports_) {
    const ServiceReport* its = node.find_service(*service.report);
    const bool has_data = its != nullptr && (its->revision > 0 || !its->log.last.index.is_none());
    if (has_data && !node.endpoint.empty() && is_up(node.self)) {
      survivors.push_back(&node);
      knows_all_logs = knows_all_logs && !its->log.last.index.is_none();
    }
  }
  const auto candidate_of = [&](const NodeReport& node) {
    return cluster::Candidate{.log = knows_all_logs ? node.find_service(*service.report)->log : cluster::LogCopy()};
  };
  const auto revision_of = [&](const NodeReport& node) { return node.find_service(*service.report)->revision; };
  if (!survivors.empty()) {
    const NodeReport* const newest = cluster::choose_newest(survivors, candidate_of, revision_of);
    std::iter_swap(survivors.begin(), std::ranges::find(survivors, newest));
  }
  return survivors;
}

std::optional<Duration> ClusterSummary::backup_age(const ServiceSummary& service) const {
  std::optional<Duration> age;
  for (const NodeReport& node : reports_) {
    if (const ServiceReport* its = node.find_service(*service.report); its != nullptr && its->backup_age) {
      age = std::min(age.value_or(Duration::max()), *its->backup_age);
    }
  }
  return age;
}

bool ClusterSummary::is_backup_overdue(const ServiceSummary& service) const {
  constexpr Duration kReportSkew = std::chrono::seconds(10);  // the members are not queried at the same moment
  const std::optional<Duration> least = backup_age(service);
  return std::ranges::any_of(reports_, [&](const NodeReport& node) {
    const ServiceReport* const its = node.find_service(*service.report);
    return its != nullptr && std::ranges::contains(its->alarms, kBackupFinding, &Finding::kind) &&
           its->backup_age.value_or(Duration()) - least.value_or(Duration()) <= kReportSkew;
  });
}

std::string ClusterSummary::scope() const {
  std::vector<std::string> services;
  for (const ServiceSummary& service : services_) {
    services.push_back(service.report->name);
  }
  std::vector<NodeId> whole;
  std::vector<NodeId> partial;
  for (const NodeReport& node : reports_) {
    (node.names_all_services || services.size() == 1 ? whole : partial).push_back(node.self);
  }
  const auto text_of = [this](const std::vector<NodeId>& members) {
    constexpr std::size_t kMaxNames = 9;
    return members.size() > kMaxNames ? std::to_string(members.size()) + " members" : names_of(members);
  };
  return list_of_names(services) + " on " + text_of(whole) +
         (partial.empty() ? "" : ", and " + services.front() + " on " + text_of(partial));
}

std::vector<std::string> ClusterSummary::gaps() const {
  std::vector<NodeId> unqueried;
  for (const NodeId member : members_) {
    if (report_of(member) == nullptr && is_up(member)) {
      unqueried.push_back(member);
    }
  }
  std::vector<std::string> lines;
  if (!unqueried.empty()) {
    lines.push_back("the disks and limits of " + names_of(unqueried) + ": only other members report that " +
                    (unqueried.size() == 1 ? "it is" : "they are") + " connected");
  }
  return lines;
}

}  // namespace quorate::health
