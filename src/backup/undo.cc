#include "backup/undo.h"

#include <algorithm>
#include <iterator>
#include <ranges>

namespace quorate::backup {
namespace {

bool is_ephemeral(const MaybeItem& item) { return item && item->is_ephemeral; }

/// A write of the same value counts as a change.
bool is_unchanged(const MaybeItem& then, const MaybeItem& now) {
  return have_same_content(then, now) && (!now || now->version == then->version);
}

bool needs_write(UndoAction action) {
  return action == UndoAction::create || action == UndoAction::revert || action == UndoAction::erase;
}

}  // namespace

bool have_same_content(const MaybeItem& one, const MaybeItem& other) {
  if (!one || !other) {
    return one.has_value() == other.has_value();
  }
  return one->value == other->value && one->acl == other->acl && one->is_ephemeral == other->is_ephemeral;
}

std::vector<std::string> undo_order(const std::vector<std::string>& before, const std::vector<std::string>& after) {
  std::vector<std::string> keys = before;
  std::ranges::copy_if(std::views::reverse(after), std::back_inserter(keys),
                       [&before](const std::string& key) { return !std::ranges::binary_search(before, key); });
  return keys;
}

UndoAction choose_undo(const Change& change, const MaybeItem& current, const UndoRules& rules) {
  if (have_same_content(current, change.before)) {
    return UndoAction::none;
  }
  if (!rules.includes_ephemeral && (is_ephemeral(change.before) || is_ephemeral(current))) {
    return UndoAction::keep_ephemeral;
  }
  if (!rules.overwrites && !is_unchanged(change.after, current)) {
    return UndoAction::keep_changed;
  }
  if (!change.before) {
    return UndoAction::erase;
  }
  return current ? UndoAction::revert : UndoAction::create;
}

Result<UndoAction> Undo::undo(const Change& change) {
  const Result<MaybeItem> current = live_.read(change.key);
  QUORATE_TRY(current);
  const UndoAction action = choose_undo(change, *current, rules_);
  const bool comes_back = change.before && (needs_write(action) || action == UndoAction::none);
  // This is needed even if the znode is back, because version 0.5 recreated queues without their counters.
  if (comes_back && change.before->numbered_by) {
    QUORATE_TRY(restore(*change.before->numbered_by));
  }
  if (!rules_.applies) {
    return action;
  }
  if (needs_write(action)) {
    const Result<LiveKeys::Written> written = live_.replace(change.key, *current, change.before);
    QUORATE_TRY(written);
    if (*written != LiveKeys::Written::done) {
      return *written == LiveKeys::Written::has_children ? UndoAction::keep_parent : UndoAction::keep_changed;
    }
  }
  if (comes_back && change.before->counter > current->value_or(group::Item()).counter) {
    recreated_.push_back({change.key, change.before->counter});
  }
  return action;
}

std::vector<Error> Undo::finish() {
  std::vector<Error> failures;
  for (const group::NameCounter& counter : recreated_) {
    if (const Status restored = restore(counter); !restored) {
      failures.push_back(restored.error());
      if (restored.error().code == ErrorCode::io) {
        break;
      }
    }
  }
  return failures;
}

Status Undo::restore(const group::NameCounter& counter) {
  const auto [tried, is_new] = tried_counters_.try_emplace(counter.key);
  if (is_new) {
    if (const Status advanced = advance(counter); !advanced) {
      tried->second = std::unexpected(
          advanced.error().with_context("the sequence counter of " + counter.key + " was not restored"));
    }
  }
  return tried->second;
}

Status Undo::advance(const group::NameCounter& counter) {
  const Result<std::uint32_t> now = live_.read_counter(counter.key);
  QUORATE_TRY(now);
  if (*now >= counter.value) {
    return {};
  }
  const std::uint32_t steps = counter.value - *now;
  if (steps > rules_.max_counter_steps) {
    return fail(ErrorCode::invalid, "that takes " + std::to_string(steps) + " steps", "raise --max-counter-steps");
  }
  return rules_.applies ? live_.advance_counter(counter.key, steps) : Status();
}

}  // namespace quorate::backup
