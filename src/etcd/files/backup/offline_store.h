#pragma once
// etcd's store, for the replay of a backup.

#include <memory>
#include <optional>

#include "group/state_machine/offline_state.h"

namespace quorate::etcd::backup {

inline constexpr std::int64_t kRevisionBump = 1'000'000'000;

[[nodiscard]] std::unique_ptr<group::OfflineState> make_offline_store(GroupId group, env::RecordStore& records);
/// The store's revision, if this record has it. `key` is without the prefix of the record space.
[[nodiscard]] std::optional<std::int64_t> revision_in(ByteView key, ByteView value);

}  // namespace quorate::etcd::backup
