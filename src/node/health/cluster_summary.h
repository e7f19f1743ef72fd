#pragma once
// Combines the reports of one or more members of a cluster: which members are up, and which count toward each service's
// quorum.
//
// Invariants:
//   1. A member is up if it has reported or is linked to a member that has, and the others do not refuse it.
//   2. A member that is up is partitioned if no chain of links connects it to the part with the most voters.
//   3. Any other member that is up counts for a service, unless its own report says that it does not run the service.
// A pure value. It points into its own reports, so it can be moved but not copied.

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "node/health/link_refusals.h"
#include "node/health/report.h"

namespace quorate::health {

/// Formats a text such as "1 of 3 members reachable, 2 needed".
[[nodiscard]] std::string reachable_text(std::size_t reachable, std::size_t members, std::size_t needed);

/// The cluster-wide state of one service.
struct ServiceSummary {
  const ServiceReport* report = nullptr;  ///< the report of the member with the most up-to-date view
  std::vector<NodeId> working{};          ///< the voters that take part and run the service
  std::vector<NodeId> down{};             ///< the voters that are not up, or partitioned
  std::vector<NodeId> idle{};  ///< members that are up, but do not run the service or use incompatible settings
  bool has_quorum = false;
  /// The service has further groups than the one in its report, and some of those cannot serve their keys.
  bool has_unavailable_groups = false;
  bool lacks_space = false;  ///< it has a quorum only with voters that refuse new data
  /// The service keeps a quorum if any so many more voters fail. With weights, this is a lower bound.
  std::size_t tolerated_failures = 0;

  [[nodiscard]] bool is_available() const {
    return report->is_hosted && (report->needs_leader ? !report->leader.is_none() : has_quorum);
  }
  /// Returns a text such as "1 of 3 members reachable, 2 needed" for this service.
  [[nodiscard]] std::string count_text() const;
  /// True if the other voters cannot form a quorum, even if all of them are up.
  [[nodiscard]] bool depends_on(const std::vector<NodeId>& members) const;
};

class ClusterSummary {
 public:
  /// `reports`: at least one, each from a different member and with at least one service.
  explicit ClusterSummary(std::vector<NodeReport> reports);
  ClusterSummary(ClusterSummary&&) = default;

  /// The members' reports, sorted so that the first has the most up-to-date view of the membership.
  [[nodiscard]] const std::vector<NodeReport>& reports() const { return reports_; }
  [[nodiscard]] const std::vector<ServiceSummary>& services() const { return services_; }
  /// All nodes that are a member of at least one service, ordered by name.
  [[nodiscard]] const std::vector<NodeId>& members() const { return members_; }
  /// The members whose own report fulfills the condition, in the same order.
  [[nodiscard]] std::vector<NodeId> members_that(const std::function<bool(const NodeReport&)>& condition) const;

  /// The member's own report; null if it has not reported.
  [[nodiscard]] const NodeReport* report_of(NodeId member) const;
  /// The entry for `member` in the peer list of the most up-to-date node that lists it. Null if no node does.
  [[nodiscard]] const PeerReport* peer_of(NodeId member) const;
  /// The reason why the other members refuse links from `member`; null if they do not.
  [[nodiscard]] const RefusalCause* refusal_of(NodeId member) const;
  [[nodiscard]] bool is_up(NodeId member) const;
  [[nodiscard]] bool is_partitioned(NodeId member) const { return partitioned_.contains(member); }
  [[nodiscard]] bool takes_part(NodeId member) const { return is_up(member) && !is_partitioned(member); }
  /// Returns the members that take part, and could take the place of a failed one in a quorum.
  [[nodiscard]] std::vector<NodeId> reliable_among(std::vector<NodeId> members, const ServiceReport& service) const;
  [[nodiscard]] bool is_quarantined(NodeId member) const;
  [[nodiscard]] std::string name_of(NodeId member) const;
  /// Lists the members' names, such as "n1 and n2".
  [[nodiscard]] std::string names_of(const std::vector<NodeId>& members) const;

  /// The queried members that have data of a service without a leader. The one with the newest data comes first.
  [[nodiscard]] std::vector<const NodeReport*> survivors_of(const ServiceSummary& service) const;

  /// The age of the service's last restorable point; none if no member knows one.
  [[nodiscard]] std::optional<Duration> backup_age(const ServiceSummary& service) const;
  /// True if the members that know that point report it as overdue. Others may have missed it while they were down.
  [[nodiscard]] bool is_backup_overdue(const ServiceSummary& service) const;

  /// The services and members that were checked: "one and two on n1, n2 and n3".
  [[nodiscard]] std::string scope() const;
  /// Describes the parts of the cluster that were not checked, one line each.
  [[nodiscard]] std::vector<std::string> gaps() const;

 private:
  void find_refusals();
  [[nodiscard]] std::set<NodeId> part_of(NodeId member, std::set<NodeId>& unvisited) const;
  void find_partitions();
  void find_services();
  void count_members(ServiceSummary& service) const;

  std::vector<NodeReport> reports_;
  std::vector<ServiceSummary> services_;
  std::vector<NodeId> members_;
  std::map<NodeId, const RefusalCause*> refusals_;
  std::set<NodeId> partitioned_;
};

}  // namespace quorate::health
