#pragma once
// A product's state machine outside a cluster: a backup's records and log are replayed into it (backup/replay.h).
//
// Its records are in the first generation of its group. Its record store never answers `pending`. Blocking.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "group/state_machine/state_machine.h"

namespace quorate::group {

/// The highest revision, zxid or timestamp that a file may bring. The rest is for later writes. A zxid begins
/// with the low half of a term, so a genuine one can be almost this high.
inline constexpr std::int64_t kMaxRestoredVersion = INT64_MAX - (std::int64_t{1} << 31);

/// Fails if `version` is too high to be raised by `bump`.
[[nodiscard]] inline Status check_bump(std::int64_t version, std::int64_t bump) {
  if (bump > 0 && version > kMaxRestoredVersion - bump) {
    return fail(ErrorCode::invalid, "the revision or zxid " + std::to_string(version) + " cannot be bumped by " +
                                        std::to_string(bump) + "; the limit is " + std::to_string(kMaxRestoredVersion));
  }
  return {};
}

/// The counter with which a znode numbers its sequential children.
struct NameCounter {
  std::string key{};
  std::uint32_t value = 0;
};

/// A key or znode, as clients see it.
struct Item {
  std::optional<std::string> value{};  ///< a znode's data may be null
  std::string acl{};
  std::int64_t version = 0;  ///< the OfflineState::version() of the last write of its value
  std::int64_t owner = 0;    ///< the key's lease, or the znode's ephemeralOwner
  std::int64_t lease_ttl_s = 0;
  bool is_ephemeral = false;
  std::uint32_t counter = 0;  ///< the value of its own NameCounter
                              /// The parent's counter, if the znode's name may have come from that counter.
  std::optional<NameCounter> numbered_by{};
};

class OfflineState {
 public:
  explicit OfflineState(GroupId group, env::RecordStore& store) : space{group, kFirstGeneration}, records(store) {}
  virtual ~OfflineState() = default;

  [[nodiscard]] virtual StateMachine& machine() = 0;
  /// The revision or zxid.
  [[nodiscard]] virtual std::int64_t version() const = 0;
  /// The user that sent the command; empty if that is not known. Fails if only a newer program can apply the command.
  [[nodiscard]] virtual Result<std::string> author_of(ByteView command) const = 0;
  /// The next command without its writes after `last_version`.
  [[nodiscard]] virtual Buffer cut(const EntryId& /*id*/, Buffer command, std::int64_t /*last_version*/) const {
    return command;
  }
  /// Frees what a server would free in the background.
  virtual void compact() {}

  // ---- only while `records` has everything that was applied
  /// The keys with this prefix, or the paths of this subtree, in ascending order.
  [[nodiscard]] virtual Result<std::vector<std::string>> list(ByteView prefix) = 0;
  /// `key` is from the last list().
  [[nodiscard]] virtual Result<Item> read(const std::string& key) = 0;
  /// Turns the records into the state of a new cluster at `index`. Each bump takes the version beyond any that
  /// clients can have seen. This must be the last call.
  [[nodiscard]] virtual Status begin_timeline(LogIndex index, int bumps) = 0;

  const RecordSpace space;
  env::RecordStore& records;
  std::function<void(ByteView key)> on_change = [](ByteView) {};  ///< called inside apply()
};

}  // namespace quorate::group
