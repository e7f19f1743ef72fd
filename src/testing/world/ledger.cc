#include "testing/world/ledger.h"

#include <algorithm>
#include <tuple>
#include <utility>
#include <variant>

namespace quorate::sim {

void Ledger::start(const ReplicaName& replica, const consensus::PersistedState& state) {
  Log& log = logs_[replica];
  const Log before = std::exchange(log, Log{});
  log.base = state.discarded;
  for (const consensus::PersistedState::Slot& slot : state.log) {
    log.slots.resize(slot.id.index.value() - log.base.index.value());
    log.slots.back() = {slot.id.term, WriteSeq()};
  }
  if (state.loss.kind != consensus::Loss::Kind::none) {
    note_what_is_lost(replica, before);
  }
}

void Ledger::note_what_is_lost(const ReplicaName& replica, const Log& before) {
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

void Ledger::write(const ReplicaName& replica, const consensus::Persist& persist) {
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

const Ledger::Slot* Ledger::find(const ReplicaName& replica, LogIndex index) const {
  const auto log = logs_.find(replica);
  if (log == logs_.end() || index <= log->second.base.index) {
    return nullptr;
  }
  const std::uint64_t slot = index.value() - log->second.base.index.value() - 1;
  return slot < log->second.slots.size() ? &log->second.slots[slot] : nullptr;
}

EntryId Ledger::last_of(const ReplicaName& replica) const {
  const auto log = logs_.find(replica);
  if (log == logs_.end()) {
    return {};
  }
  const auto& [id, slots] = std::tie(log->second.base, log->second.slots);
  return slots.empty() ? id : EntryId{LogIndex(id.index.value() + slots.size()), slots.back().term};
}

Term Ledger::term_at(const ReplicaName& replica, LogIndex index) const {
  const Slot* slot = find(replica, index);
  if (slot != nullptr) {
    return slot->term;
  }
  const auto log = logs_.find(replica);
  return log != logs_.end() && index == log->second.base.index ? log->second.base.term : Term();
}

LogIndex Ledger::base_of(const ReplicaName& replica) const {
  const auto log = logs_.find(replica);
  return log == logs_.end() ? LogIndex() : log->second.base.index;
}

std::uint64_t Ledger::value_of(GroupId group, EntryId id) const {
  const auto value = values_.find({group, id.index, id.term});
  return value == values_.end() ? 0 : value->second;
}

std::uint64_t Ledger::value_of(const consensus::Entry& entry) {
  Hasher hasher;
  hasher.add(static_cast<std::uint64_t>(entry.kind));
  hasher.add(entry.payload.view());
  return hasher.value();
}

bool Ledger::has_durably(const ReplicaName& replica, EntryId id) const {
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

WriteSeq Ledger::unsynced_state(const ReplicaName& replica) const {
  const auto log = logs_.find(replica);
  return log == logs_.end() || log->second.state <= log->second.durable ? WriteSeq() : log->second.state;
}

}  // namespace quorate::sim
