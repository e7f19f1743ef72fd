#pragma once
// Ranges as TiKV's clients know them: the messages metapb.Region, metapb.Peer and errorpb.Error. Pure functions.
//
// A node's id is the id of its store, and of each of its peers. The epoch's conf_ver is Descriptor::members_index.

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "ranges/store/descriptor.h"

namespace quorate::ranges::tikv {

[[nodiscard]] std::string encode_region(const Descriptor& range);
[[nodiscard]] std::string encode_peer(NodeId node);

/// Tells the client that its request had no effect.
struct RegionError {
  std::string_view name;  ///< a string literal; used as a metrics label
  std::string bytes;
};

// All clients retry after these errors. server_is_busy is not used, because the Rust client gives up on it.

/// `leader` may be none: the client then asks the other replicas, or PD.
[[nodiscard]] RegionError not_leader(RangeId range, NodeId leader, std::string_view reason);
[[nodiscard]] RegionError region_not_found(RangeId range);
[[nodiscard]] RegionError key_not_in_region(const Descriptor& range, ByteView key);
/// Builds an EpochNotMatch error. `current` must list at least one range, or the Rust client would keep its old route.
[[nodiscard]] RegionError epoch_not_match(std::span<const Descriptor> current);
[[nodiscard]] RegionError store_not_match(NodeId requested, NodeId self);
[[nodiscard]] RegionError merging(RangeId range);
[[nodiscard]] RegionError not_ready(RangeId range, std::string_view reason);
[[nodiscard]] RegionError disk_full(NodeId store, std::string_view reason);
/// TiKV's StaleCommand error. Unlike after other region errors, the request may have had an effect, so use it only for
/// an idempotent request that commits nothing.
[[nodiscard]] RegionError stale_command(std::string_view reason);

/// Reports a fatal error in a response that has no error field. Uses raft_entry_too_large, the only region error that
/// all clients pass to their caller at once, with its text.
[[nodiscard]] RegionError fatal_error(std::string_view text);

/// Encodes a response, to any command, that holds only a region error.
[[nodiscard]] std::string encode_region_error(const RegionError& error);

}  // namespace quorate::ranges::tikv
