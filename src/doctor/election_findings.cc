#include "doctor/election_findings.h"

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "base/text.h"
#include "node/health/election_log.h"

namespace quorate::doctor {
namespace {

constexpr std::size_t kManyElections = 3;

struct CauseWords {
  ElectionCause cause;
  const char* text;
  const char* advice;
};

constexpr CauseWords kCauseWords[] = {
    {ElectionCause::disk_stalled, "the leader's disk stalled",
     "find out what else is using the disk, or move the data directory to a faster one"},
    {ElectionCause::restarted, "the leader restarted",
     "read its log before each line \"starting\", and check its memory limit and its liveness probe. Stop members with "
     "SIGTERM, so that they transfer the leadership first"},
    {ElectionCause::loop_stalled, "the leader's process was paused or busy",
     "check its CPU limit, swapping and pauses of its virtual machine, and look for slow requests in its log"},
    {ElectionCause::connection_closed, "the connection to the leader was closed",
     "check that its process runs. If it does, look for a firewall or proxy that resets connections between members"},
    {ElectionCause::link_silent, "the link to the leader went silent",
     "check the network between the members for outages and packet loss. If short outages are normal there, set "
     "--election-timeout above their length on all members"},
    {ElectionCause::quorum_lost, "the leader lost its quorum",
     "check whether the other members were down or paused, and the network to them, including its MTU"},
    {ElectionCause::no_heartbeats, "the leader was connected but sent no heartbeats",
     "read its log at the lines \"role changed\", and check its load and the network's MTU"}};

/// The elections of one cause.
struct CauseCount {
  const CauseWords* words = nullptr;
  std::size_t count = 0;
  std::set<NodeId> leaders{};
};

/// One record for each election that was not deliberate, with the best cause that any member knows.
std::vector<Election> merge_elections(const ClusterSummary& summary, const ServiceReport& service) {
  std::map<Term, Election> by_term;
  for (const NodeReport& node : summary.reports()) {
    if (const ServiceReport* its = node.find_service(service)) {
      for (const Election& election : its->elections) {
        Election& merged = by_term.try_emplace(election.term, election).first->second;
        merged.cause = std::max(merged.cause, election.cause);
        merged.age = std::max(merged.age, election.age);  // a member that was paused has noticed it late
      }
    }
  }
  std::vector<Election> elections;
  for (const auto& [term, election] : by_term) {
    if (election.cause != ElectionCause::transfer) {
      elections.push_back(election);
    }
  }
  return elections;
}

/// The most frequent cause comes first. Causes of later versions are left out.
std::vector<CauseCount> count_causes(const std::vector<Election>& elections) {
  std::vector<CauseCount> causes;
  for (const CauseWords& words : kCauseWords) {
    CauseCount one{.words = &words};
    for (const Election& election : elections) {
      if (election.cause == words.cause) {
        ++one.count;
        one.leaders.insert(election.leader);
      }
    }
    if (one.count > 0) {
      causes.push_back(std::move(one));
    }
  }
  std::ranges::stable_sort(causes, std::greater(), &CauseCount::count);
  return causes;
}

/// True if each election is due to the end of another member's process, as when members are killed one at a time.
bool is_rolling_restart(const std::vector<Election>& elections) {
  std::set<NodeId> leaders;
  return std::ranges::all_of(elections, [&leaders](const Election& one) {
    const bool has_ended = one.cause == ElectionCause::restarted || one.cause == ElectionCause::connection_closed;
    return has_ended && leaders.insert(one.leader).second;
  });
}

std::string age_text(Duration age) {
  const auto seconds = age / std::chrono::seconds(1);
  return seconds < 120 ? std::to_string(seconds) + " s" : std::to_string(seconds / 60) + " min";
}

}  // namespace

void evaluate_elections(const ClusterSummary& summary, std::vector<Finding>& findings) {
  const auto describe = [&summary](const CauseCount& one) {
    return std::string(one.words->text) + " (" + (one.count == 1 ? "once" : std::to_string(one.count) + " times") +
           ": " + summary.names_of({one.leaders.begin(), one.leaders.end()}) + ")";
  };
  for (const ServiceSummary& service : summary.services()) {
    const std::vector<Election> elections = merge_elections(summary, *service.report);
    const std::vector<CauseCount> causes = count_causes(elections);
    if (elections.size() < kManyElections || causes.empty() || is_rolling_restart(elections)) {
      continue;
    }
    findings.push_back({.kind = "repeated_elections",
                        .headline = service.report->name + " had " + std::to_string(elections.size()) +
                                    " elections in the last " + age_text(ElectionLog::kMemory) + ": " +
                                    join(causes, "; ", describe),
                        .impact = "writes stall during each election, and some may fail. The last one was " +
                                  age_text(elections.back().age.value_or(Duration())) + " ago",
                        .advice = causes.front().words->advice,
                        .service = service.report->name});
  }
}

}  // namespace quorate::doctor
