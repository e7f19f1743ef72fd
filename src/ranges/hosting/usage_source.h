#pragma once
// The keys of a key space for `quorate usage`. A scan passes the ranges in key order. At a range that another member
// leads, the page ends and names that member.
//
// Invariant: each slice finds its range anew, by key. So splits, merges and moves lose no key, and count none twice.
// Owned by the hosted service, on the loop.

#include <cstdint>
#include <string>

#include "ranges/service/key_space.h"
#include "usage/recent_keys.h"
#include "usage/source.h"

namespace quorate::ranges {

/// Follows the puts of this node's raw replicas, whose records have no time. It must outlive them.
class RecentPuts final : public RangeWatcher {
 public:
  explicit RecentPuts(Instant now) : since(now) {}

  void on_command_applied(const RangeStateMachine&, WallTime time, const Request& request, const Reply& reply) override;
  void on_configured(const RangeStateMachine&) override {}
  void on_recovered(const RangeStateMachine&) override {}

  const Instant since;
  usage::RecentKeys keys;
};

class UsageSource final : public usage::Source {
 public:
  /// `refusal`: see RangesSettings::operators_refusal.
  UsageSource(const KeySpace& space, RecentPuts& puts, const node::NodeView& node, std::string refusal)
      : space_(space), puts_(puts), node_(node), refusal_(std::move(refusal)) {}

  [[nodiscard]] Status authorize(const service::OperatorCaller& caller) override;
  void read_slice(usage::Scan& scan, Callback<Status> done) override;

 private:
  void on_records(std::uint64_t, Result<env::RecordPage> records);
  /// Returns false if the record is malformed.
  [[nodiscard]] bool count_record(ByteView key, ByteView record, WallTime now);

  const KeySpace& space_;
  RecentPuts& puts_;
  const node::NodeView& node_;
  const std::string refusal_;
  // The slice in progress:
  usage::Scan* scan_ = nullptr;
  Callback<Status> done_;
  std::string next_range_;  ///< the start of the next range with the prefix; empty if there is none
};

}  // namespace quorate::ranges
