#include "node/health/absence.h"

#include "base/assert.h"

namespace quorate::health {
namespace {

/// Chooses the words for one member or for several.
class Subject {
 public:
  Subject(const ClusterSummary& summary, const std::vector<NodeId>& members)
      : is_one_(members.size() == 1), names_(summary.names_of(members)) {}

  [[nodiscard]] std::string choose(const std::string& one, const std::string& several) const {
    return is_one_ ? one : several;
  }
  [[nodiscard]] const std::string& names() const { return names_; }
  [[nodiscard]] std::string noun() const { return choose("member ", "members ") + names_; }
  [[nodiscard]] std::string is(const std::string& state) const { return noun() + choose(" is ", " are ") + state; }

 private:
  const bool is_one_;
  const std::string names_;
};

QueryResult query_result_of(const QueryResults& query_results, NodeId member) {
  const auto found = query_results.find(member);
  return found == query_results.end() ? QueryResult() : found->second;
}

/// The errors of the client and of the other members, as a suffix of a headline.
std::string errors_of(const ClusterSummary& summary, const QueryResult& query, NodeId member) {
  const std::string link = cause_of(summary.peer_of(member));
  if (query.error.empty()) {
    return link;
  }
  return ": " + query.error + (link.empty() ? "" : " (its peer URL" + link + ")");
}

/// `prefix`: "peer-" for the peer certificate, or empty.
std::string advice_to_renew(const Subject& who, const std::string& prefix) {
  return "renew the files named by --" + prefix + "cert-file and --" + prefix + "key-file on " + who.names() +
         "; no restart is needed";
}

}  // namespace

std::optional<Absence> find_absence(const ClusterSummary& summary, const QueryResults& query_results, NodeId member) {
  if (summary.takes_part(member)) {
    return std::nullopt;
  }
  const QueryResult query = query_result_of(query_results, member);
  if (query.has_expired_peer_certificate) {
    return Absence::peer_certificate_expired;
  }
  if (summary.is_partitioned(member)) {
    return Absence::partitioned;
  }
  switch (query.reply) {
    case Reply::no_listener: return Absence::down;
    case Reply::silence: return Absence::frozen;
    case Reply::certificate_expired:
    case Reply::received: return Absence::partitioned;
    case Reply::unknown: break;
  }
  return Absence::unreachable;
}

std::string_view state_name(Absence absence) {
  switch (absence) {
    case Absence::down: return "down";
    case Absence::unreachable: return "unreachable";
    case Absence::frozen: return "frozen";
    case Absence::partitioned:
    case Absence::peer_certificate_expired: break;
  }
  return "partitioned";
}

bool may_be_lost(Absence absence) { return absence == Absence::down || absence == Absence::unreachable; }

Finding explain_absent_members(const ClusterSummary& summary, const QueryResults& query_results, Absence absence,
                               const std::vector<NodeId>& members) {
  QUORATE_ASSERT(!members.empty(), "a finding is about a member");
  const Subject who(summary, members);
  const QueryResult query = query_result_of(query_results, members.front());
  const std::string errors = errors_of(summary, query, members.front());
  const std::string example = errors.empty() ? "" : "; " + summary.name_of(members.front()) + errors;
  Finding finding{.kind = "member_silent", .member = members.size() == 1 ? members.front() : NodeId()};
  switch (absence) {
    case Absence::down:
      finding.headline = who.is("down: no process listens at ") + who.choose(query.endpoint, "their client URLs");
      finding.advice = "start " + who.names() + "; if a start fails, the log says why";
      break;
    case Absence::unreachable:
      finding.headline = who.is("unreachable") + who.choose(errors, example);
      finding.advice = "check the power and the network, and start " + who.names() + " if needed";
      break;
    case Absence::frozen:
      finding.kind = "member_frozen";
      finding.headline = who.is("frozen: ") + who.choose(query.endpoint + " accepts connections, but does not respond",
                                                         "they accept connections, but do not respond");
      finding.advice = "resume " + who.names() +
                       ": look for a stopped process (`kill -CONT PID`), a paused container or virtual machine, and "
                       "swapping. If that does not help, kill the process and restart it with its data";
      break;
    case Absence::partitioned:
      finding.kind = "member_partitioned";
      finding.headline = who.is("partitioned from the other members") + who.choose(errors, example);
      finding.advice = "repair the network between " + who.names() +
                       " and the other members: firewalls, routes and peer URLs. The logs say if a certificate is "
                       "rejected";
      break;
    case Absence::peer_certificate_expired:
      finding.urgency = Urgency::now;
      finding.kind = "peer_certificate_expired";
      finding.headline = who.choose("the peer certificate of ", "the peer certificates of ") + who.noun() +
                         who.choose(" has expired", " have expired");
      finding.advice = advice_to_renew(who, "peer-");
      break;
  }
  return finding;
}

Finding explain_absent_zone(const ClusterSummary& summary, const std::string& zone, std::size_t size,
                            const std::vector<NodeId>& members) {
  const std::string all = std::to_string(size);
  return {.kind = "zone_unreachable",
          .headline = members.size() == size ? "zone " + zone + " is unreachable, with all its " + all + " members"
                                             : std::to_string(members.size()) + " of " + all + " members in zone " +
                                                   zone + " are unreachable",
          .advice = "check the power and the network of that zone, and start " + summary.names_of(members)};
}

std::vector<Finding> evaluate_query_results(const ClusterSummary& summary, const QueryResults& query_results) {
  std::vector<Finding> findings;
  std::vector<NodeId> expired;
  for (const auto& [member, query] : query_results) {
    if (query.reply == Reply::certificate_expired) {
      expired.push_back(member);
    } else if (!query.error.empty() && summary.takes_part(member)) {
      const std::string name = summary.name_of(member);
      findings.push_back(
          {.kind = "client_url_unreachable",
           .headline = unreachable_headline(name) + ": " + query.error + " (but other members are connected to it)",
           .impact = "the member is running, but clients that use this address cannot connect",
           .advice = "check --advertise-client-urls of " + name + ", and the network path from here to that address",
           .member = member});
    }
  }
  if (!expired.empty()) {
    const Subject who(summary, expired);
    findings.push_back({.urgency = Urgency::now,
                        .kind = "certificate_expired",
                        .headline = who.choose("the certificate of ", "the certificates of ") + who.noun() +
                                    who.choose(" has expired", " have expired"),
                        .impact = "clients cannot connect to " + who.names(),
                        .advice = advice_to_renew(who, "")});
  }
  return findings;
}

}  // namespace quorate::health
