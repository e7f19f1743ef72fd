#include "backup/restore/comparison.h"

#include <algorithm>
#include <string>
#include <vector>

namespace quorate::backup {
namespace {

/// The keys of a state that are in a scope.
struct ListedState {
  group::OfflineState* state = nullptr;
  std::vector<std::string> keys{};

  [[nodiscard]] static Result<ListedState> of(group::OfflineState* listed, const KeyScope& scope) {
    Result<std::vector<std::string>> all = listed != nullptr ? listed->list(scope.key) : std::vector<std::string>();
    QUORATE_TRY(all);
    std::erase_if(*all, [&scope](const std::string& key) { return scope.is_exact && key != scope.key; });
    return ListedState{listed, std::move(*all)};
  }

  [[nodiscard]] Result<MaybeItem> read(const std::string& key) const {
    return std::ranges::binary_search(keys, key) ? Result<MaybeItem>(state->read(key)) : std::nullopt;
  }
};

}  // namespace

Status compare_states(group::OfflineState& before, group::OfflineState* after, const KeyScope& scope,
                      const VisitChange& visit) {
  const Result<ListedState> earlier = ListedState::of(&before, scope);
  QUORATE_TRY(earlier);
  const Result<ListedState> later = ListedState::of(after, scope);
  QUORATE_TRY(later);
  for (const std::string& key : undo_order(earlier->keys, later->keys)) {
    const Result<MaybeItem> old_item = earlier->read(key);
    QUORATE_TRY(old_item);
    const Result<MaybeItem> new_item = later->read(key);
    QUORATE_TRY(new_item);
    if (!have_same_content(*old_item, *new_item)) {
      QUORATE_TRY(visit({key, *old_item, *new_item}));
    }
  }
  return {};
}

}  // namespace quorate::backup
