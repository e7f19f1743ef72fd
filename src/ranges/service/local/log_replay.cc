#include "ranges/service/local/log_replay.h"

#include "cluster/recovery/log_copy.h"
#include "consensus/contract/membership_codec.h"
#include "group/replica/log_reader.h"
#include "group/state_machine/record_space.h"

namespace quorate::ranges {
namespace {

constexpr std::uint64_t kReplayWorkPerSlice = 2048;

}  // namespace

Copy applied_copy_of(const LocalRange& range) {
  const cluster::LogCopy log = cluster::survey_log_end(*range.replica);
  EntryId last = log.last;
  if (range.waits_for_replacement() && !range.leader.is_none()) {
    // This replica has stopped applying at a split that moves the keys being recovered to another range. Its leader
    // keeps appending, but entries after the split cannot change those keys, so ignore them.
    last.index = range.state_machine.applied();
  }
  const bool may_be_rolled_back = !range.may_campaign() || (range.is_outdated && !range.leader.is_none());
  return {.start = range.descriptor().start,
          .end = range.descriptor().end,
          .node = range.replica->self(),
          .range = range.id,
          .version = range.descriptor().version,
          .applied = range.state_machine.applied(),
          .last = last,
          .until = range.state_machine.applied(),
          .is_damaged = may_be_rolled_back || !log.is_sound()};
}

LogReplay::LogReplay(const LocalRange& range, LogIndex until, env::RecordStore& records)
    : base_(applied_copy_of(range)), until_(until), state_machine_(range.id, records, *this), held_{base_} {
  const Generation generation = *group::RecordSpace::generation_of(range.state_machine.records().space().view());
  if (state_machine_.recover(generation) != base_.applied) {
    end_early();
  }
}

LogReplay::Progress LogReplay::advance(const LocalRange* range, Callback<> record_ready,
                                       Callback<Status> entries_ready) {
  if (range == nullptr || applied_copy_of(*range) != base_) {
    return Progress::is_stale;
  }
  if (state_machine_.applied() >= until_) {
    return Progress::done;
  }
  group::LogReader& log = group::LogReader::of(*range->replica);
  if (state_machine_.applied() < log.last_discarded()) {
    return Progress::is_stale;  // a snapshot has replaced the next entries, and is about to replace the records
  }
  std::vector<consensus::Entry> entries;
  if (!log.read_entries(state_machine_.applied().next(), until_, entries, entries_ready)) {
    return Progress::waits;
  }
  group::Work work{kReplayWorkPerSlice};
  for (const consensus::Entry& entry : entries) {
    group::WorkStatus progress = group::WorkStatus::done;
    if (entry.kind == consensus::EntryKind::command) {
      progress = state_machine_.apply(entry.id, entry.payload, work, record_ready);
    } else if (entry.kind == consensus::EntryKind::configuration) {
      configure(entry);
    } else {
      state_machine_.skip(entry.id.index);
    }
    if (progress != group::WorkStatus::done || work.is_used_up()) {
      return progress == group::WorkStatus::pending ? Progress::waits : Progress::in_progress;
    }
  }
  return Progress::in_progress;
}

/// Applies a configuration entry. The replay needs the membership only because a range rejects splits during a
/// membership change.
void LogReplay::configure(const consensus::Entry& entry) {
  const consensus::Membership members = consensus::decode_configuration(entry.payload.view())->membership;
  state_machine_.configure(
      entry.id.index,
      {.all = {}, .voters = members.voters, .learners = members.learners, .is_joint = members.is_joint(), .urls = {}});
}

void LogReplay::on_changed() {
  const Descriptor& range = state_machine_.state().descriptor;
  if (const std::string end = held_.back().end; !end.empty() && range.contains(end)) {
    Copy& absorbed = held_.emplace_back(base_);
    absorbed.start = end;
    absorbed.end = range.end;
    absorbed.version = range.version;
  }
  while (held_.back().end != range.end) {
    Copy& given = given_away_.emplace_back(held_.back());
    given.until = state_machine_.applied().previous();
    if (given.start < range.end) {
      given.start = held_.back().end = range.end;
    } else {
      held_.pop_back();
    }
  }
}

std::vector<Copy> LogReplay::copies() const {
  std::vector<Copy> all = given_away_;
  for (const Copy& copy : held_) {
    all.emplace_back(copy).until = state_machine_.applied();
  }
  return all;
}

}  // namespace quorate::ranges
