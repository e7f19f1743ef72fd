#include "group/lineage/log_lineage.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <variant>

#include "codec/crc32c.h"
#include "group/range_groups.h"
#include "group/restored_log.h"

namespace quorate::group {
namespace {

constexpr std::string_view kCommitNoteCell = "known";
constexpr Duration kCommitNoteInterval = std::chrono::milliseconds(2);
constexpr std::ptrdiff_t kMaxRuns = 256;
constexpr std::ptrdiff_t kMaxRunsWhenSavingMemory = 32;

}  // namespace

EntryId take_commit_note(wal::RecoveredGroup& group) {
  const auto cell =
      std::ranges::find_if(group.cells, [](const auto& one) { return one.first.view() == kCommitNoteCell; });
  if (cell == group.cells.end()) {
    return {};
  }
  codec::Reader reader(cell->second.view());
  const EntryId id{LogIndex(reader.varint()), Term(reader.varint())};
  group.cells.erase(cell);
  return id;
}

Lineage lineage_of(const wal::RecoveredGroup& group, const wal::Log& log) {
  Lineage lineage = lineage_in_log_base(group.discarded_blob.view()).up_to(group.discarded);
  for (const wal::LogEntry& entry : group.entries) {
    const auto [index, term] = entry.id;
    if (index != lineage.last().index.next()) {
      break;
    }
    if (lineage.runs.empty() || lineage.last().term != term) {
      lineage.runs.push_back({index, index, term, log.checksum_of(group.group, index)});
    }
    lineage.runs.back().last = index;
  }
  return lineage;
}

std::optional<wal::LogOp> LogLineage::next_commit_note() {
  if (noted_ >= committed_.index || node_.clock.now() < next_note_) {
    return std::nullopt;
  }
  noted_ = committed_.index;
  next_note_ = node_.clock.now() + kCommitNoteInterval;
  codec::Writer writer;
  writer.varint(committed_.index.value());
  writer.varint(committed_.term.value());
  return wal::LogOp{
      .kind = wal::LogOp::Kind::set_cell, .key = Buffer::copy_of(kCommitNoteCell), .blob = writer.take_buffer()};
}

void LogLineage::reset(Lineage known, EntryId discarded) {
  committed_runs_ = std::move(known);
  committed_runs_ = up_to(discarded);
  committed_ = committed_runs_.last();
  noted_ = committed_.index;
}

bool LogLineage::on_commit(LogIndex index) {
  if (index <= committed_.index) {
    return false;
  }
  const Term term = node_.log.term_of(group_, index).value_or(Term());
  return std::exchange(committed_, {index, term}).term != term;
}

void LogLineage::extend(Lineage& lineage, LogIndex last) const {
  const std::optional<Term> last_term = node_.log.term_of(group_, last);
  while (lineage.last().index < last) {
    const LogIndex index = lineage.last().index.next();
    const std::optional<Term> term = node_.log.term_of(group_, index);
    if (!term) {
      return;
    }
    if (lineage.last().term != *term) {
      lineage.runs.push_back({index, index, *term, node_.log.checksum_of(group_, index)});
    }
    lineage.runs.back().last = terms_rise_ && term == last_term ? last : index;
  }
}

/// Only the runs that every member has had count towards the limit. So an absent member finds its own, even if damage
/// has shortened its log. During a long absence, the runs in the middle are forgotten. The oldest ones are for the
/// absent member, and the newest ones for all others. The oldest ones have room for a second lineage, because a restart
/// loses the minimum match index, and adds the runs of the log.
void LogLineage::forget_runs() {
  std::vector<Lineage::Run>& runs = committed_runs_.runs;
  const std::ptrdiff_t limit = is_range(group_) ? kMaxRunsWhenSavingMemory : kMaxRuns;
  const std::ptrdiff_t unmatched = runs.end() - std::ranges::upper_bound(runs, min_match_, {}, &Lineage::Run::first);
  committed_runs_.shorten(static_cast<std::size_t>(limit + unmatched));
  if (std::ssize(runs) > 3 * limit) {
    runs.erase(runs.begin() + 2 * limit, runs.end() - limit);
  }
}

Lineage LogLineage::up_to(EntryId id) {
  extend(committed_runs_, id.index);
  forget_runs();
  return committed_runs_.up_to(id);
}

LogSummary LogLineage::summarize(LogIndex last) {
  LogSummary summary{.lineage = up_to(committed_),
                     .committed = committed_.index,
                     .end = {last, node_.log.term_of(group_, last).value_or(Term())}};
  extend(summary.lineage, last);
  summary.last_checksum = node_.log.checksum_of(group_, summary.lineage.last().index).value_or(0);
  for (const Lineage::Run& run : summary.lineage.runs) {
    summary.end.term = std::max(summary.end.term, run.term);
  }
  return summary;
}

/// Each member of a restored cluster writes the entries of the first term itself, so these may differ.
bool LogLineage::has_other_payload(EntryId id, std::uint32_t checksum) const {
  return id.term > kRestoredEntry.term && node_.log.term_of(group_, id.index) == id.term &&
         node_.log.checksum_of(group_, id.index) != checksum;
}

LogIndex LogLineage::find_fork(const LogSummary& own, const LogSummary& other) const {
  // Any entry here may have been committed with an acknowledgement that the other disk has lost.
  const LogIndex common =
      std::min(other.has_served_unaware ? own.lineage.last().index : own.committed, other.committed);
  if (const LogIndex fork = group::find_fork(own.lineage, other.lineage, common, terms_rise_); !fork.is_none()) {
    return fork;
  }
  if (const LogIndex fork = group::find_fork(before_damage_, other.lineage, other.committed, terms_rise_);
      !fork.is_none()) {
    return fork;
  }
  // Only the last of those commits may be known. If terms rise, no commit before it has a higher term.
  for (const Lineage::Run& run : other.lineage.runs) {
    const EntryId known = before_damage_.last();
    if (terms_rise_ && run.term > known.term && run.first <= std::min(known.index, other.committed)) {
      return run.first;
    }
  }
  if (other.has_served_unaware && !(own.lineage.covers(common) && other.lineage.covers(common))) {
    return common;  // one lineage does not reach back far enough to rule out a fork
  }
  const EntryId last = other.lineage.last();
  return other.last_checksum != 0 && has_other_payload(last, other.last_checksum) ? last.index : LogIndex();
}

bool LogLineage::hides_fork(const LogSummary& own, const Lineage& snapshot) const {
  const LogIndex common =
      std::max(last_common_entry(own.lineage, snapshot).index, last_common_entry(before_damage_, snapshot).index);
  return own.committed <= snapshot.last().index && !snapshot.covers(own.committed) && common < own.committed;
}

LogIndex LogLineage::find_fork(std::span<const consensus::Entry> entries) const {
  for (const consensus::Entry& entry : entries) {
    const std::optional<Term> term = node_.log.term_of(group_, entry.id.index);
    if (!term) {
      break;
    }
    if (term == entry.id.term && has_other_payload(entry.id, codec::crc32c(entry.payload.view()))) {
      return entry.id.index;
    }
  }
  return {};
}

LogIndex LogLineage::find_fork(const consensus::Persist& write) const {
  for (const consensus::PersistOp& op : write.ops) {
    const auto* const put = std::get_if<consensus::Put>(&op);
    if (put != nullptr && put->entry.id.index <= committed_.index &&
        node_.log.term_of(group_, put->entry.id.index) != put->entry.id.term) {
      return put->entry.id.index;
    }
    if (const auto* cut = std::get_if<consensus::TruncateFrom>(&op); cut != nullptr && cut->index <= committed_.index) {
      return cut->index;
    }
  }
  return {};
}

}  // namespace quorate::group
