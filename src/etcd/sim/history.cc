#include "etcd/sim/history.h"

#include <algorithm>
#include <iterator>

namespace quorate::sim {

Change change_of(const etcd::store::Event& event) {
  if (event.type == etcd::store::Event::Type::erase) {
    Change change;
    change.is_erase = true;
    change.key = event.key.view();
    return change;
  }
  return Change{
      false,      std::string(event.key.view()), std::string(event.value.view()), event.create_revision, event.version,
      event.lease};
}

History history_until(const History& history, std::int64_t revision) {
  History until{.key_prefix = history.key_prefix};
  std::ranges::copy_if(history.operations, std::back_inserter(until.operations), [revision](const Operation& op) {
    return op.outcome != OperationOutcome::ok || op.revision <= revision;
  });
  std::ranges::copy_if(history.shown_to_watchers, std::back_inserter(until.shown_to_watchers),
                       [revision](const ShownRevision& shown) { return shown.revision <= revision; });
  until.changelog.insert(history.changelog.begin(), history.changelog.upper_bound(revision));
  until.applied_at.insert(history.applied_at.begin(), history.applied_at.upper_bound(revision));
  return until;
}

bool in_range(std::string_view key, std::string_view from, std::string_view end) {
  if (end.empty()) {
    return key == from;
  }
  const bool open_ended = end.size() == 1 && end[0] == '\0';
  return key >= from && (open_ended || key < end);
}

}  // namespace quorate::sim
