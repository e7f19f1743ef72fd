#include "server/health/condition_watch.h"

#include <algorithm>
#include <array>
#include <utility>

#include <sys/statvfs.h>

namespace quorate::server {
namespace {

constexpr GroupId kWatchedGroup(1);
constexpr Duration kLookInterval = std::chrono::seconds(1);
constexpr std::int32_t kNoSpaceAlarm = 1;  // etcdserverpb.AlarmType

}  // namespace

ConditionWatch::ConditionWatch(Subject subject, env::Loop& loop, const env::Clock& clock, EventLog& log)
    : subject_(std::move(subject)), loop_(loop), clock_(clock), log_(log), conditions_(subject_.election_timeout) {
  (void)subject_.files.take_longest_sync();  // ignores the syncs of the start
  look(0);
}

ConditionWatch::~ConditionWatch() { loop_.cancel(timer_); }

void ConditionWatch::look(std::uint64_t) {
  timer_ = loop_.arm(clock_.now() + kLookInterval, Callback<>::to<&ConditionWatch::look>(this));
  facts_ = gather();
  for (const ConditionEvent& event : conditions_.observe(clock_.now(), facts_)) {
    report_condition(event, facts_, subject_.name_of, clock_, log_);
    const std::string headline = headline_of(event, facts_, subject_.name_of);
    subject_.history.add(history::EventKind::condition, (event.is_over ? "over: " : "") + headline);
  }
  measure();
}

void ConditionWatch::measure() {
  const env_posix::FileStats& files = subject_.files.stats();
  history::Reading reading{.syncs = files.syncs.load(),
                           .sync_time = Duration(files.sync_nanoseconds.load()),
                           .longest_sync = facts_.longest_sync,
                           .commit = facts_.commit,
                           .round_trips = {}};
  for (const peer::LinkStatus& link : subject_.host.links()) {
    if (link.up) {
      reading.round_trips.push_back({link.node, link.round_trip});
    }
  }
  subject_.history.observe(std::move(reading));
}

NodeFacts ConditionWatch::gather() const {
  const consensus::CoreStatus status = subject_.host.status(kWatchedGroup);
  const std::vector<consensus::MemberProgress> progress =
      subject_.has_leaders ? subject_.host.replica(kWatchedGroup).progress() : std::vector<consensus::MemberProgress>();
  NodeFacts facts;
  facts.self = subject_.self;
  facts.voters = status.membership.voters.size();
  facts.needed = subject_.quorum_sizes.larger_of(facts.voters);
  facts.reachable = status.membership.is_voter(facts.self) ? 1 : 0;
  facts.commit = status.commit;
  for (const peer::LinkStatus& link : subject_.host.links()) {
    if (!status.membership.contains(link.node)) {
      continue;  // a link exists a little longer than its membership
    }
    facts.reachable += link.up && status.membership.is_voter(link.node) ? 1 : 0;
    PeerFacts& peer = facts.peers.emplace_back();
    peer.node = link.node;
    peer.answers = link.up;
    peer.clock_offset = link.clock_offset;
    const auto known = std::ranges::find(progress, link.node, &consensus::MemberProgress::node);
    if (known != progress.end()) {
      peer.match = known->match;
    }
  }
  facts.has_leader = subject_.has_leaders ? !status.leader.is_none() : facts.reachable >= facts.needed;
  if (subject_.alarms) {
    for (const kv::Alarm& alarm : subject_.alarms()) {
      facts.alarms.emplace_back(alarm.type == kNoSpaceAlarm ? Condition::alarm_no_space : Condition::alarm_corrupt,
                                NodeId(alarm.member));
    }
  }
  facts.longest_sync = subject_.files.take_longest_sync();
  const DiskSpace space = disk_space_of(subject_.data_dir);
  facts.disk_free_bytes = space.free_bytes;
  facts.disk_bytes = space.total_bytes;
  return facts;
}

std::vector<std::string> ConditionWatch::warnings() const {
  static constexpr std::array kOwn = {Condition::member_behind, Condition::clock_differs, Condition::disk_slow,
                                      Condition::disk_nearly_full};
  std::vector<std::string> lines;
  for (const ConditionEvent& event : conditions_.present()) {
    if (std::ranges::find(kOwn, event.condition) != kOwn.end()) {
      lines.push_back(headline_of(event, facts_, subject_.name_of));
    }
  }
  return lines;
}

DiskSpace disk_space_of(const std::string& data_dir) {
  DiskSpace least;
  for (const std::string& path : {data_dir, data_dir + "/log"}) {  // --wal-dir may be on another disk
    struct statvfs found{};
    if (::statvfs(path.c_str(), &found) != 0) {
      continue;
    }
    const DiskSpace space{.free_bytes = found.f_bavail * found.f_frsize,
                          .total_bytes = found.f_blocks * found.f_frsize};
    if (least.total_bytes == 0 || space.free_bytes < least.free_bytes) {
      least = space;
    }
  }
  return least;
}

}  // namespace quorate::server
