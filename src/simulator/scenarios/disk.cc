#include "simulator/scenarios/disk.h"

#include "base/match.h"
#include "simulator/scenarios/describe.h"

namespace quorate::scenarios {

using namespace consensus;  // NOLINT(google-build-using-namespace)

void Disk::apply(const Persist& write) {
  for (const PersistOp& op : write.ops) {
    std::visit(Match{[this](const SetState& one) { state = one.blob; },
                     [this](const Put& one) { log[one.entry.id.index] = one.entry; },
                     [this](const TruncateFrom& one) { log.erase(log.lower_bound(one.index), log.end()); },
                     [this](const DiscardBelow& one) {
                       discarded = one.id;
                       membership = one.membership;
                       log.erase(log.begin(), log.upper_bound(one.id.index));
                     },
                     [this](const ResetTo& one) {
                       discarded = one.snapshot;
                       membership = one.membership;
                       log.erase(log.begin(), one.keeps_later ? log.upper_bound(one.snapshot.index) : log.end());
                     },
                     [this](const SetCell& one) { cells[std::string(one.key.view())] = one.blob; }},
               op);
  }
}

PersistedState Disk::persisted_state() const {
  PersistedState persisted;
  persisted.state = state;
  persisted.discarded = discarded;
  persisted.membership = membership;
  persisted.applied = discarded.index;
  for (const auto& [key, blob] : cells) {
    persisted.cells.emplace_back(Buffer::copy_of(key), blob);
  }
  for (const auto& [index, entry] : log) {
    persisted.log.push_back({entry.id, entry.kind, entry.kind == EntryKind::configuration ? entry.payload : Buffer()});
  }
  return persisted;
}

std::string Disk::format_cells(const CellFormatter& describe_cell) const {
  std::string text;
  for (const auto& [key, blob] : cells) {
    text += (text.empty() ? "" : "; ") + describe_cell(key, blob.view());
  }
  return "cells [" + text + "]";
}

std::string Disk::format_log() const {
  std::string text = "log";
  if (!discarded.index.is_none()) {
    text += " [.." + to_text(discarded) + "]";
  }
  for (const auto& [index, entry] : log) {
    text += " " + to_text(entry) + ",";
  }
  if (text.ends_with(',')) {
    text.pop_back();
  }
  return text;
}

}  // namespace quorate::scenarios
