#pragma once
// Decides how past changes are undone in a running cluster, key by key.
//
// Invariants:
//   1. Later changes, and keys of a lease or session, are kept unless the rules allow otherwise.
//   2. A sequential znode is created only after its parent's counter has its earlier value again. So new names neither
//      collide with it nor sort before it, even if the undo is interrupted.
//   3. A dry run writes nothing.
// Pure; it reaches the cluster through LiveKeys. Owned by the command.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "group/state_machine/offline_state.h"

namespace quorate::backup {

using MaybeItem = std::optional<group::Item>;

struct Change {
  std::string key{};
  MaybeItem before{};
  MaybeItem after{};
};

struct UndoRules {
  bool applies = false;  ///< false: a dry run
  bool overwrites = false;
  bool includes_ephemeral = false;
  /// Each step of a counter costs the cluster a creation and a deletion.
  std::uint32_t max_counter_steps = 1'000'000;
};

enum class UndoAction : std::uint8_t {
  none,  ///< the key already has its earlier content
  create,
  revert,
  erase,
  keep_ephemeral,
  keep_changed,
  keep_parent,  ///< the znode has children that are kept
};

/// The keys or znodes of a running cluster. ErrorCode::io means that other keys would fail too.
class LiveKeys {
 public:
  enum class Written : std::uint8_t { done, has_changed, has_children };

  virtual ~LiveKeys() = default;
  [[nodiscard]] virtual Result<MaybeItem> read(const std::string& key) = 0;
  /// `current` is the result of the last read(). Writes only if the key has not changed since.
  [[nodiscard]] virtual Result<Written> replace(const std::string& key, const MaybeItem& current,
                                                const MaybeItem& wanted) = 0;

  // ---- for a service with counters (group::NameCounter)
  /// 0 if the key does not exist.
  [[nodiscard]] virtual Result<std::uint32_t> read_counter(const std::string& /*key*/) { return 0; }
  [[nodiscard]] virtual Status advance_counter(const std::string& /*key*/, std::uint32_t /*steps*/) { return {}; }
};

[[nodiscard]] bool have_same_content(const MaybeItem& one, const MaybeItem& other);
/// Orders the sorted keys of two states so that parents are created before their children, and deleted after them.
[[nodiscard]] std::vector<std::string> undo_order(const std::vector<std::string>& before,
                                                  const std::vector<std::string>& after);
[[nodiscard]] UndoAction choose_undo(const Change& change, const MaybeItem& current, const UndoRules& rules);

class Undo {
 public:
  Undo(LiveKeys& live, const UndoRules& rules) : live_(live), rules_(rules) {}

  /// Returns what was done, or would be. Call it in undo_order().
  [[nodiscard]] Result<UndoAction> undo(const Change& change);
  /// Restores the other counters of recreated znodes, such as that of an empty queue. Returns the failures. They leave
  /// a working tree, in which earlier names are used again.
  [[nodiscard]] std::vector<Error> finish();

 private:
  /// Tries each counter once.
  [[nodiscard]] Status restore(const group::NameCounter& counter);
  [[nodiscard]] Status advance(const group::NameCounter& counter);

  LiveKeys& live_;
  const UndoRules rules_;
  std::map<std::string, Status> tried_counters_;
  std::vector<group::NameCounter> recreated_;
};

}  // namespace quorate::backup
