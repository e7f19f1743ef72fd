#include "server/health/condition_report.h"

#include <algorithm>

#include <fmt/chrono.h>
#include <fmt/format.h>

namespace quorate::server {
namespace {

std::string gib(std::uint64_t bytes) { return fmt::format("{:.1f} GiB", static_cast<double>(bytes) / (1ULL << 30)); }

std::string time_text(Instant then, const env::Clock& clock) {
  const auto ago = std::chrono::duration_cast<std::chrono::milliseconds>(clock.now() - then).count();
  return fmt::format("{:%Y-%m-%dT%H:%M:%SZ}", fmt::gmtime((clock.wall().unix_ms - ago) / 1000));
}

std::string span_text(Duration span) {
  const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(span).count();
  return seconds < 120 ? fmt::format("{} s", seconds) : fmt::format("{} min", seconds / 60);
}

const PeerFacts* find_peer(const NodeFacts& facts, NodeId node) {
  const auto found = std::ranges::find(facts.peers, node, &PeerFacts::node);
  return found == facts.peers.end() ? nullptr : &*found;
}

/// Says what the loss of one more member would cause.
std::string spare_members(const NodeFacts& facts) {
  const std::string reachable = reachable_text(facts.reachable, facts.voters, facts.needed);
  if (facts.reachable < facts.needed) {
    return reachable + ": nothing can be written";
  }
  return facts.reachable == facts.needed ? reachable + ": if one more fails, nothing can be written"
                                         : reachable + ": the cluster continues to work";
}

}  // namespace

std::string meaning_of(const ConditionEvent& event, const NodeFacts& facts) {
  switch (event.condition) {
    case Condition::no_leader:
      return facts.reachable == 1 && facts.voters > 1
                 ? "this member is cut off, or all others are down; it refuses writes and linearizable reads"
                 : "writes and linearizable reads are refused";
    case Condition::member_silent: return spare_members(facts);
    case Condition::member_behind:
      return "it lacks everything that was committed since then; if the leader fails, it cannot become the leader";
    case Condition::clock_differs: return "times in the members' logs cannot be compared; the data is not affected";
    case Condition::alarm_no_space:
      return "the database of that member has reached --quota-backend-bytes; all members refuse writes, except "
             "deletions";
    case Condition::alarm_corrupt: return "the members' data differ; all members refuse writes";
    case Condition::disk_slow:
      return "each write waits for the disks of a majority; a leader with a slow disk is replaced";
    case Condition::disk_nearly_full: return "a member whose disk is full stops; nothing that it acknowledged is lost";
  }
  return "";
}

std::string advice_for(const ConditionEvent& event, const NodeFacts& facts) {
  switch (event.condition) {
    case Condition::no_leader:
      return facts.reachable < facts.needed
                 ? "start the other members, or repair the network to them; if a majority is lost for good, see "
                   "docs/operating/operations.md"
                 : "look at the logs of the other members: can they reach each other?";
    case Condition::member_silent:
      return "start it, or repair the network to it; if its disk is lost, replace it: docs/operating/operations.md";
    case Condition::member_behind: return "look at its log, its disk and the network to it";
    case Condition::clock_differs: return "synchronise the clocks (NTP) of both machines";
    case Condition::alarm_no_space:
      return "compact and delete, or raise the quota, then `etcdctl alarm disarm`: docs/operating/operations.md";
    case Condition::alarm_corrupt:
      return "compare the members with `etcdctl endpoint hashkv`, replace the one that differs";
    case Condition::disk_slow: return "find what else uses the disk, or give the data directory a faster one";
    case Condition::disk_nearly_full: return "free disk space, or move the data directory to a larger disk";
  }
  return "";
}

std::string reachable_text(std::size_t reachable, std::size_t members, std::size_t needed) {
  return fmt::format("{} of {} members reachable, {} needed", reachable, members, needed);
}

std::string headline_of(const ConditionEvent& event, const NodeFacts& facts, const NameOf& name_of) {
  const PeerFacts* peer = find_peer(facts, event.member);
  const std::string name = event.member.is_none() ? "" : name_of(event.member);
  switch (event.condition) {
    case Condition::no_leader: return "no leader: " + reachable_text(facts.reachable, facts.voters, facts.needed);
    case Condition::member_silent: return "member " + name + " does not answer";
    case Condition::member_behind:
      return fmt::format("member {} is behind by {} entries", name,
                         peer == nullptr || !peer->match ? 0 : facts.commit.value() - peer->match->value());
    case Condition::clock_differs: {
      const Duration offset = peer == nullptr ? Duration() : peer->clock_offset.value_or(Duration());
      return fmt::format("the clock of member {} is {:.1f} s {} that of this machine", name,
                         std::chrono::duration<double>(std::chrono::abs(offset)).count(),
                         offset < Duration() ? "behind" : "ahead of");
    }
    case Condition::alarm_no_space: return "alarm NOSPACE, raised by member " + name;
    case Condition::alarm_corrupt: return "alarm CORRUPT, raised by member " + name;
    case Condition::disk_slow: return "the disk is slow";
    case Condition::disk_nearly_full:
      return "the disk is nearly full: " + gib(facts.disk_free_bytes) + " of " + gib(facts.disk_bytes) + " free";
  }
  return "";
}

std::string_view condition_name(Condition condition) {
  switch (condition) {
    case Condition::no_leader: return "no_leader";
    case Condition::member_silent: return "member_silent";
    case Condition::member_behind: return "member_behind";
    case Condition::clock_differs: return "clock_differs";
    case Condition::alarm_no_space: return "alarm_no_space";
    case Condition::alarm_corrupt: return "alarm_corrupt";
    case Condition::disk_slow: return "disk_slow";
    case Condition::disk_nearly_full: return "disk_nearly_full";
  }
  return "";
}

std::optional<Condition> condition_of(std::string_view headline) {
  static constexpr std::pair<std::string_view, Condition> kParts[] = {
      {"no leader", Condition::no_leader},          {" does not answer", Condition::member_silent},
      {" is behind by ", Condition::member_behind}, {"the clock of ", Condition::clock_differs},
      {"alarm NOSPACE", Condition::alarm_no_space}, {"alarm CORRUPT", Condition::alarm_corrupt},
      {"disk is slow", Condition::disk_slow},       {"disk is nearly full", Condition::disk_nearly_full}};
  const auto found =
      std::ranges::find_if(kParts, [headline](const auto& part) { return headline.contains(part.first); });
  return found == std::end(kParts) ? std::nullopt : std::optional(found->second);
}

void report_condition(const ConditionEvent& event, const NodeFacts& facts, const NameOf& name_of,
                      const env::Clock& clock, EventLog& log) {
  if (!event.is_over) {
    log.warn(headline_of(event, facts, name_of), {{"since", time_text(event.since, clock)},
                                                  {"means", meaning_of(event, facts)},
                                                  {"do", advice_for(event, facts)}});
    return;
  }
  const std::string name = event.member.is_none() ? "" : name_of(event.member);
  const auto text = [&]() -> std::string {
    switch (event.condition) {
      case Condition::no_leader: return "there is a leader again";
      case Condition::member_silent: return "member " + name + " answers again";
      case Condition::member_behind: return "member " + name + " has caught up";
      case Condition::clock_differs: return "the clock of member " + name + " agrees again";
      case Condition::alarm_no_space: return "alarm NOSPACE of member " + name + " is cleared";
      case Condition::alarm_corrupt: return "alarm CORRUPT of member " + name + " is cleared";
      case Condition::disk_slow: return "the disk is fast again";
      case Condition::disk_nearly_full: return "the disk has room again: " + gib(facts.disk_free_bytes) + " free";
    }
    return "";
  }();
  log.info(text, {{"after", span_text(clock.now() - event.since)}});
}

}  // namespace quorate::server
