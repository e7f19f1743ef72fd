#pragma once
// The tree, for the replay of a backup.

#include <memory>
#include <optional>

#include "group/state_machine/offline_state.h"

namespace quorate::zookeeper::files {

inline constexpr std::int64_t kZxidBump = std::int64_t{1} << 48;  // 65,536 epochs

[[nodiscard]] std::unique_ptr<group::OfflineState> make_offline_tree(GroupId group, env::RecordStore& records);
/// The tree's last zxid, if this record has it. `key` is without the prefix of the record space.
[[nodiscard]] std::optional<std::int64_t> zxid_in(ByteView key, ByteView value);

}  // namespace quorate::zookeeper::files
