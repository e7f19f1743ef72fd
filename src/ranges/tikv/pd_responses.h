#pragma once
// PD's responses (pdpb.proto), from this node's copy of the directory.
//
// Each node names itself as PD's leader. A region's leader may be wrong, because the store corrects it.
// Invariant: a region always has a leader among its voters. The Rust client fails otherwise.
// Owned by Pd, on the loop.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "ranges/tikv/context.h"

namespace quorate::tikv {

enum class PdCall : std::uint8_t {
  members,
  cluster_info,
  region,
  previous_region,
  region_by_id,
  scan_regions,
  store,
  all_stores,
  split_regions,
};

/// This node, for the time before the directory has it.
struct PdMember {
  std::string name;
  std::string address;  ///< HOST:PORT
  bool has_tls = false;
};

/// The keys of a SplitRegions request: ascending, and not empty.
[[nodiscard]] std::vector<std::string> split_keys_of(ByteView message);

class PdResponses {
 public:
  static constexpr std::size_t kMaxScanBytes = 3U << 20;  ///< most clients take messages up to 4 MiB

  PdResponses(const Context& context, PdMember self);

  /// `message` is well-formed. Nothing if a later response may be better, unless `is_last`.
  [[nodiscard]] std::optional<std::string> respond(PdCall kind, ByteView message, bool is_last) const;

 private:
  [[nodiscard]] std::string members() const;
  [[nodiscard]] std::optional<std::string> region(const std::optional<ranges::RangeView>& view, bool is_last) const;
  [[nodiscard]] std::optional<std::string> previous_region(ByteView key, bool is_last) const;
  [[nodiscard]] std::optional<std::string> region_by_id(ranges::RangeId id, bool is_last) const;
  [[nodiscard]] std::optional<std::string> scan_regions(ByteView message, bool is_last) const;
  [[nodiscard]] std::optional<std::string> store(NodeId id, bool is_last) const;
  [[nodiscard]] std::string all_stores() const;
  [[nodiscard]] std::string split_result(ByteView message) const;

  const Context& context_;
  const PdMember self_;
  const std::string header_;  ///< the first field of each response
};

}  // namespace quorate::tikv
