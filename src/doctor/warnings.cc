#include "doctor/warnings.h"

#include <algorithm>
#include <cstdio>
#include <functional>
#include <set>
#include <utility>

#include "base/name_list.h"
#include "base/quoting.h"
#include "base/text.h"
#include "doctor/election_findings.h"
#include "doctor/expiry_findings.h"
#include "doctor/host_findings.h"
#include "doctor/metrics_text.h"
#include "doctor/version_hold.h"
#include "env/address.h"
#include "node/health/bottleneck_findings.h"

namespace quorate::doctor {
namespace {

constexpr double kFullShare = 0.8;          // a quota or limit is nearly full at this fraction
constexpr double kFewestDescriptors = 64;   // minimum number of free file descriptors
constexpr double kFewestRoundTrips = 10;    // minimum number of samples for a meaningful average
constexpr double kTripsPerElection = 10;    // the advice, as for etcd
constexpr double kMinTripsPerElection = 3;  // with fewer, one retransmission can take as long as the timeout

std::string number_text(double value) {
  char text[32];
  std::snprintf(text, sizeof text, "%.0f", value);
  return text;
}

std::string milliseconds_text(double seconds) { return number_text(seconds * 1000) + " ms"; }

/// Collects the findings about one cluster.
class ClusterChecker {
 public:
  ClusterChecker(const ClusterObservations& observed, const MembershipView& view) : observed_(observed), view_(view) {}

  [[nodiscard]] std::vector<Finding> run(const health::ClusterSummary& summary) {
    evaluate_version_hold(summary, view_.node.cluster_version(), findings_);
    evaluate_hosts(summary, findings_);
    evaluate_elections(summary, findings_);
    health::evaluate_bottlenecks(summary, findings_);
    check_peer_urls();
    check_client_urls();
    check_voters();
    check_tree();
    check_replaced_etcd();
    compare_members();
    for (const v1::MemberDescription& member : view_.members) {
      if (const NodeResponse* response = response_of(observed_.responses, member.id())) {
        check_database(member, response->view->node);
        check_process(member);
        check_log(member);
        check_round_trips(member);
        check_checksums(member);
      }
    }
    evaluate_expiry(summary, observed_.probes, findings_);
    return std::move(findings_);
  }

 private:
  void check_peer_urls();
  void check_client_urls();
  void check_voters();
  void check_tree();
  void check_replaced_etcd();
  void compare_members();
  void check_database(const v1::MemberDescription& member, const v1::NodeDescription& node);
  void check_process(const v1::MemberDescription& member);
  void check_log(const v1::MemberDescription& member);
  void check_round_trips(const v1::MemberDescription& member);
  void check_checksums(const v1::MemberDescription& member);
  [[nodiscard]] std::string advice_for_third_voter() const;

  /// Adds `finding` if `text` returns different values for different members. An empty string means the value is
  /// unknown.
  void compare(const std::function<std::string(const v1::MemberDescription&)>& text, Finding finding);

  [[nodiscard]] const MemberProbe& probe(const v1::MemberDescription& member) const {
    static const MemberProbe kNone;
    const auto found = observed_.probes.find(member.id());
    return found == observed_.probes.end() ? kNone : found->second;
  }
  [[nodiscard]] std::optional<double> metric(const v1::MemberDescription& member, const std::string& series) const {
    return value_of_metric(probe(member).metrics, series);
  }

  const ClusterObservations& observed_;
  const MembershipView& view_;
  std::vector<Finding> findings_;
};

/// Reports unreachable peer URLs. If none is reachable from here, assumes a private network and reports nothing.
void ClusterChecker::check_peer_urls() {
  const bool reaches_one = std::ranges::any_of(view_.members, [this](const v1::MemberDescription& member) {
    return probe(member).peer_url_error == std::string();
  });
  for (const v1::MemberDescription& member : view_.members) {
    if (const std::string error = probe(member).peer_url_error.value_or(""); reaches_one && !error.empty()) {
      findings_.push_back(
          {.urgency = Urgency::soon,
           .kind = "peer_url_unreachable",
           .headline = "cannot connect to the peer URL of member " + view_.label(member.id()) + ": " + error,
           .impact = "existing connections still work, but peers may be unable to reconnect after a restart",
           .advice = "run `quorate member update " + shell_word(view_.label(member.id())) +
                     " PEER-URL` with an address from its --listen-peer-urls"});
    }
  }
}

void ClusterChecker::check_client_urls() {
  std::set<std::string> hosts;
  std::set<std::string> schemes;
  for (const v1::MemberDescription& member : view_.members) {
    for (const std::string& url : member.peer_urls()) {
      hosts.emplace(env::host_of(env::without_scheme(url)));
      schemes.emplace(env::scheme_of(url));
    }
  }
  for (const v1::MemberDescription& member : view_.members) {
    for (const std::string& url : member.client_urls()) {
      // Skip Unix sockets, which are local by design.
      const Result<env::Url> parsed = env::Url::parse(url);
      if (!parsed || parsed->is_unix()) {
        continue;
      }
      // A loopback address is fine for a cluster on one machine.
      const bool spans_machines = hosts.size() > 1;
      if (parsed->is_wildcard() || (parsed->is_loopback() && spans_machines)) {
        findings_.push_back(
            {.urgency = Urgency::later,
             .kind = "client_url_local",
             .headline = "member " + view_.label(member.id()) + " advertises the client URL " + url,
             .impact = "this address refers to the client's own machine, so remote clients cannot connect",
             .advice = "start it with --advertise-client-urls=http://HOST:PORT, where HOST is its host name or IP "
                       "address"});
      }
    }
  }
  if (schemes.size() > 1) {
    findings_.push_back({.urgency = Urgency::later,
                         .kind = "peer_urls_mixed",
                         .headline = "some peer URLs use https:// and others use http://",
                         .impact = "some peer traffic is not encrypted",
                         .advice = "use https for all members: docs/reference/configuration.md#tls"});
  }
}

std::string ClusterChecker::advice_for_third_voter() const {
  const v1::MemberDescription* best = nullptr;
  for (const v1::MemberDescription& member : view_.members) {
    const bool is_running_learner = !view_.votes(member.id()) && !member.name().empty() && !member.unreachable();
    if (is_running_learner && (best == nullptr || member.match() > best->match())) {
      best = &member;
    }
  }
  return best == nullptr
             ? "add a third voter: `quorate member add`"
             : "promote a learner once it has caught up: `quorate member promote " + shell_word(best->name()) + "`";
}

void ClusterChecker::check_voters() {
  if (view_.voters.size() == 2) {
    findings_.push_back({.urgency = Urgency::later,
                         .kind = "two_voters",
                         .headline = "the cluster has only two voters",
                         .impact = "if either fails, all writes fail: this is less available than a single member",
                         .advice = advice_for_third_voter()});
  }
  if (view_.voters.size() > kMaxAdvisedVoters && view_.needs_leader() && view_.quorum_sizes.are_majorities()) {
    std::vector<std::uint64_t> kept = view_.voters;
    std::ranges::sort(kept, {}, [this](std::uint64_t id) {
      return std::tuple(id != view_.leader, response_of(observed_.responses, id) == nullptr, view_.label(id));
    });
    kept.resize(kMaxAdvisedVoters);
    findings_.push_back(
        {.urgency = Urgency::later,
         .kind = "many_voters",
         .headline = "the cluster has " + std::to_string(view_.voters.size()) + " voters; five are enough",
         .impact = "each write waits for " + std::to_string(view_.voters.size() / 2 + 1) + " disks instead of 3",
         .advice = "make the others learners: `quorate member set " +
                   shell_word(join(kept, ",", [this](std::uint64_t id) { return view_.label(id); })) +
                   " --keep-others`. This does not apply to a members file or a zoo.cfg, which decide who votes"});
  }
  if (!view_.outgoing_voters.empty()) {
    findings_.push_back({.urgency = Urgency::later,
                         .kind = "change_unfinished",
                         .headline = "a membership change is in progress",
                         .impact = "until it completes, both " + describe_quorum(view_, view_.outgoing_voters) +
                                   " and " + describe_quorum(view_, view_.voters) + " must acknowledge each write",
                         .advice = "if it has just started, wait; otherwise start the members that are down"});
  }
}

/// Reports removed members that still vote for the ZooKeeper tree. A removed member keeps its voting weight until a new
/// member inherits it.
void ClusterChecker::check_tree() {
  for (const v1::TreeMember& voter : view_.node.tree()) {
    if (voter.weight() != 0 && view_.find(voter.id()) == nullptr) {
      findings_.push_back({.urgency = Urgency::soon,
                           .kind = "removed_member_votes",
                           .headline = "member " + hex(voter.id()) +
                                       " was removed, but still votes for the ZooKeeper " +
                                       "tree: " + tree_role_of(view_, voter.id()),
                           .impact = "the tree may need its vote, so it keeps running",
                           .advice = "keep it running, and add a member to take over its weight: `quorate member add`, "
                                     "then `quorate member promote`"});
    }
  }
}

void ClusterChecker::check_replaced_etcd() {
  for (const std::string& url : observed_.running_etcd_urls) {
    findings_.push_back({.urgency = Urgency::now,
                         .kind = "etcd_running",
                         .headline = "the etcd that this cluster has replaced answers at " + url,
                         .impact = "its clients may get old data, and it may take a port when a member restarts",
                         .advice = "stop it, and disable its service or remove its manifest"});
  }
}

void ClusterChecker::compare(const std::function<std::string(const v1::MemberDescription&)>& text, Finding finding) {
  std::map<std::string, std::vector<std::string>> members;
  for (const v1::MemberDescription& member : view_.members) {
    if (response_of(observed_.responses, member.id()) != nullptr && !text(member).empty()) {
      members[text(member)].push_back(view_.label(member.id()));
    }
  }
  if (members.size() < 2) {
    return;
  }
  std::string all;
  for (const auto& [value, names] : members) {
    all += (all.empty() ? "" : "; ") + value + " (" + list_of_members(names) + ")";
  }
  finding.headline += ": " + all;
  findings_.push_back(std::move(finding));
}

void ClusterChecker::compare_members() {
  const auto node_of = [this](const v1::MemberDescription& member) {
    return response_of(observed_.responses, member.id())->view->node;
  };
  const auto flag = [this](const std::string& series) {
    return [this, series](const v1::MemberDescription& member) {
      const std::optional<double> seconds = metric(member, series);
      return seconds ? milliseconds_text(*seconds) : "";
    };
  };
  compare([&](const v1::MemberDescription& member) { return node_of(member).version(); },
          {.urgency = Urgency::later,
           .kind = "versions_differ",
           .headline = "the members run different versions",
           .impact = "they are compatible, but new features stay disabled",
           .advice = "finish the upgrade: docs/operating/upgrades.md"});
  compare(flag("quorate_election_timeout_seconds"),
          {.urgency = Urgency::later,
           .kind = "election_timeouts_differ",
           .headline = "the members have different values of --election-timeout",
           .impact = "the member with the shortest timeout may depose a leader that the others still accept",
           .advice = "do a rolling restart with the same value on all members"});
  compare(flag("quorate_heartbeat_interval_seconds"),
          {.urgency = Urgency::later,
           .kind = "heartbeat_intervals_differ",
           .headline = "the members have different values of --heartbeat-interval",
           .impact = "failure detection time depends on which member leads",
           .advice = "do a rolling restart with the same value everywhere"});
  compare(
      [&](const v1::MemberDescription& member) {
        const bool has_reported = !response_of(observed_.responses, member.id())->view->members.empty();
        return has_reported ? std::to_string(node_of(member).quota_bytes()) + " bytes" : "";
      },
      {.urgency = Urgency::later,
       .kind = "quotas_differ",
       .headline = "the members have different values of --quota-backend-bytes",
       .impact = "reaching the smallest quota blocks writes on the whole cluster",
       .advice = "do a rolling restart with the same value on all members"});
}

void ClusterChecker::check_database(const v1::MemberDescription& member, const v1::NodeDescription& node) {
  const double share = node.quota_bytes() == 0
                           ? 0
                           : static_cast<double>(node.database_bytes()) / static_cast<double>(node.quota_bytes());
  const auto is_no_space = [](const v1::Alarm& alarm) { return alarm.name() == "NOSPACE"; };
  if (share >= kFullShare && std::ranges::none_of(node.alarms(), is_no_space)) {
    findings_.push_back({.urgency = Urgency::soon,
                         .kind = "quota_nearly_reached",
                         .headline = "the database of member " + view_.label(member.id()) + " uses " +
                                     number_text(100 * share) + "% of its quota",
                         .impact = "at 100%, all members reject writes other than deletes",
                         .advice = "compact, delete unneeded keys, or raise --quota-backend-bytes on all members"});
  }
}

void ClusterChecker::check_process(const v1::MemberDescription& member) {
  const double open = metric(member, "process_open_fds").value_or(0);
  const double limit = metric(member, "process_max_fds").value_or(0);
  if (limit > 0 && limit - open < std::max(kFewestDescriptors, (1 - kFullShare) * limit)) {
    findings_.push_back(
        {.urgency = Urgency::soon,
         .kind = "few_file_descriptors",
         .headline = "member " + view_.label(member.id()) + " uses " + number_text(open) + " of " + number_text(limit) +
                     " file descriptors",
         .impact = "at the limit it accepts no more clients, and may stop when it needs to open a file",
         .advice = "raise the limit (LimitNOFILE= in the systemd unit, or `ulimit -n`), and restart the member"});
  }
}

void ClusterChecker::check_log(const v1::MemberDescription& member) {
  const double places = metric(member, "quorate_log_damaged_places").value_or(0);
  if (places > 0 && metric(member, "quorate_groups_in_repair").value_or(0) == 0) {
    findings_.push_back({.urgency = Urgency::later,
                         .kind = "log_was_damaged",
                         .headline = "the log of member " + view_.label(member.id()) + " was damaged in " +
                                     number_text(places) + (places == 1 ? " place" : " places"),
                         .impact = "it was repaired from the other members; no data was lost",
                         .advice = "check its disk (SMART, kernel log), and replace it if the errors recur"});
  }
}

void ClusterChecker::check_round_trips(const v1::MemberDescription& member) {
  if (member.id() != view_.leader) {
    return;
  }
  const double timeout = metric(member, "quorate_election_timeout_seconds").value_or(0);
  for (const v1::MemberDescription& peer : view_.members) {
    const std::string id = hex(peer.id());
    const std::string trips = "etcd_network_peer_round_trip_time_seconds";
    const double count = metric(member, trips + "_count{To=\"" + id + "\"}").value_or(0);
    const double average = metric(member, trips + "_sum{To=\"" + id + "\"}").value_or(0) / std::max(count, 1.0);
    // A few pauses of a member also raise the average, so check that most round trips are slow.
    const bool is_typical = count_up_to(probe(member).metrics, trips, "To=\"" + id + "\"", average / 2) < count / 2;
    const bool is_average_reliable = count >= kFewestRoundTrips && is_typical;
    const bool is_timeout_short = timeout > 0 && average * kMinTripsPerElection > timeout;
    if (is_average_reliable && is_timeout_short) {
      findings_.push_back({.urgency = Urgency::soon,
                           .kind = "election_timeout_short",
                           .headline = "the round-trip time from " + view_.label(member.id()) + " to " +
                                       view_.label(peer.id()) + " is " + milliseconds_text(average) +
                                       ", but --election-timeout is " + milliseconds_text(timeout),
                           .impact = "a small delay can trigger an unnecessary election",
                           .advice = "start all members with --heartbeat-interval=" + number_text(average * 1000 + 1) +
                                     " and --election-timeout=" + number_text(average * 1000 * kTripsPerElection + 10) +
                                     " or more"});
    }
  }
}

void ClusterChecker::check_checksums(const v1::MemberDescription& member) {
  const std::string failures = "etcd_network_peer_received_failures_total";
  if (!probe(member).metrics.contains("\n" + failures)) {
    return;
  }
  for (const v1::MemberDescription& peer : view_.members) {
    const double damaged = metric(member, failures + "{From=\"" + hex(peer.id()) + "\"}").value_or(0);
    if (damaged > 0) {
      findings_.push_back({.urgency = Urgency::later,
                           .kind = "messages_damaged",
                           .headline = number_text(damaged) + " messages from " + view_.label(peer.id()) + " to " +
                                       view_.label(member.id()) + " failed their checksum",
                           .impact = "they were retransmitted; no data was lost",
                           .advice = "check the network cards, cables and memory of both machines"});
    }
  }
}

}  // namespace

std::vector<Finding> find_warnings(const ClusterObservations& observed, const health::ClusterSummary& summary) {
  return ClusterChecker(observed, *best_view(observed.responses)).run(summary);
}

}  // namespace quorate::doctor
