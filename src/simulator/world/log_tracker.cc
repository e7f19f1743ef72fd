#include "simulator/world/log_tracker.h"

#include <algorithm>
#include <tuple>
#include <utility>
#include <variant>

namespace quorate::sim {

void LogTracker::start(const ReplicaId& replica, const consensus::PersistedState& state) {
  Log& log = logs_[replica];
  const Log before = std::exchange(log, Log{});
  log.base = state.discarded;
  for (const consensus::PersistedState::Slot& slot : state.log) {
    log.slots.resize(slot.id.index.value() - log.base.index.value());
    log.slots.back() = {slot.id.term, WriteSeq()};
  }
  if (state.loss.kind != consensus::Loss::Kind::none) {
    record_lost_entries(replica, before);
  }
}

void LogTracker::record_lost_entries(const ReplicaId& replica, const Log& before) {
  LogIndex index = before.base.index;
  if (index > base_of(replica)) {
    lost_discarded_[replica] = std::max(lost_discarded_[replica], index);
  }
  for (const Slot& slot : before.slots) {
    index = index.next();
    if (!slot.term.is_none() && slot.write_seq <= before.durable && !has_durably(replica, {index, slot.term})) {
      lost_.insert({replica, index, slot.term});
    }
  }
}

void LogTracker::write(const ReplicaId& replica, const consensus::Persist& persist) {
  Log& log = logs_[replica];
  const auto index_of = [&log](LogIndex index) { return index.value() - log.base.index.value() - 1; };
  for (const consensus::PersistOp& op : persist.ops) {
    if (std::holds_alternative<consensus::SetState>(op)) {
      log.state = persist.write_seq;
    } else if (const auto* put = std::get_if<consensus::Put>(&op)) {
      const std::uint64_t index = index_of(put->entry.id.index);
      log.slots.resize(std::max<std::size_t>(log.slots.size(), index + 1));
      log.slots[index] = {put->entry.id.term, persist.write_seq};
      values_.try_emplace({replica.group, put->entry.id.index, put->entry.id.term}, value_of(put->entry));
    } else if (const auto* cut = std::get_if<consensus::TruncateFrom>(&op)) {
      log.slots.resize(std::min<std::size_t>(log.slots.size(), index_of(cut->index)));
    } else if (const auto* discard = std::get_if<consensus::DiscardBelow>(&op)) {
      const std::uint64_t gone = discard->id.index.value() - log.base.index.value();
      log.slots.erase(log.slots.begin(),
                      log.slots.begin() + static_cast<std::ptrdiff_t>(std::min<std::size_t>(gone, log.slots.size())));
      log.base = discard->id;
    } else if (const auto* reset = std::get_if<consensus::ResetTo>(&op)) {
      const std::uint64_t gone =
          reset->keeps_later ? reset->snapshot.index.value() - log.base.index.value() : log.slots.size();
      log.slots.erase(log.slots.begin(),
                      log.slots.begin() + static_cast<std::ptrdiff_t>(std::min<std::size_t>(gone, log.slots.size())));
      log.base = reset->snapshot;
    }
  }
}

const LogTracker::Slot* LogTracker::find(const ReplicaId& replica, LogIndex index) const {
  const auto log = logs_.find(replica);
  if (log == logs_.end() || index <= log->second.base.index) {
    return nullptr;
  }
  const std::uint64_t slot = index.value() - log->second.base.index.value() - 1;
  return slot < log->second.slots.size() ? &log->second.slots[slot] : nullptr;
}

EntryId LogTracker::last_of(const ReplicaId& replica) const {
  const auto log = logs_.find(replica);
  if (log == logs_.end()) {
    return {};
  }
  const auto& [id, slots] = std::tie(log->second.base, log->second.slots);
  return slots.empty() ? id : EntryId{LogIndex(id.index.value() + slots.size()), slots.back().term};
}

Term LogTracker::term_at(const ReplicaId& replica, LogIndex index) const {
  const Slot* slot = find(replica, index);
  if (slot != nullptr) {
    return slot->term;
  }
  const auto log = logs_.find(replica);
  return log != logs_.end() && index == log->second.base.index ? log->second.base.term : Term();
}

LogIndex LogTracker::base_of(const ReplicaId& replica) const {
  const auto log = logs_.find(replica);
  return log == logs_.end() ? LogIndex() : log->second.base.index;
}

std::uint64_t LogTracker::value_of(GroupId group, EntryId id) const {
  const auto value = values_.find({group, id.index, id.term});
  return value == values_.end() ? 0 : value->second;
}

std::uint64_t LogTracker::value_of(const consensus::Entry& entry) {
  Hasher hasher;
  hasher.add(static_cast<std::uint64_t>(entry.kind));
  hasher.add(entry.payload.view());
  return hasher.value();
}

bool LogTracker::has_durably(const ReplicaId& replica, EntryId id) const {
  const auto log = logs_.find(replica);
  if (log == logs_.end()) {
    return false;
  }
  if (id.index <= log->second.base.index) {
    return true;
  }
  const Slot* slot = find(replica, id.index);
  return slot != nullptr && slot->term == id.term && slot->write_seq <= log->second.durable;
}

WriteSeq LogTracker::unsynced_state(const ReplicaId& replica) const {
  const auto log = logs_.find(replica);
  return log == logs_.end() || log->second.state <= log->second.durable ? WriteSeq() : log->second.state;
}

}  // namespace quorate::sim
