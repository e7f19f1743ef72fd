#include "ranges/service/local/range_proofs.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace quorate::ranges {
namespace {

Claim claim_of(const LocalRange& range) {
  group::LogHistory own = group::LogReader::of(*range.replica).history();
  return range.parent_claim != nullptr && own.lineage.last().index <= LogIndex(1) ? *range.parent_claim
                                                                                  : Claim{range.id, std::move(own)};
}

}  // namespace

node::Proof RangeProofs::take_proof_for(const LocalRange& range) {
  const auto testimony = testimonies_.extract(range.id);
  Claim claim = claim_of(range);
  const LogIndex last = claim.history.lineage.last().index;
  const bool is_new_first_range = range.descriptor().version == 1 && last <= LogIndex(1);
  if (!replicas_.needs_proofs() || range.state().is_uninitialized() || is_new_first_range) {
    return node::Proof::given;
  }
  const std::vector<std::string> ends = ends_of(claim.range);
  const auto is_of_recovery = [](const std::string& end) { return !node::decode_held_history(end).is_sealed; };
  const bool is_recovered = std::ranges::any_of(ends, is_of_recovery);
  // A recovery copies neither the keys of a split's child, nor those that a merge has brought so far.
  const bool has_other_keys = claim.range != range.id || range.state().is_reserved();
  if ((is_recovered && has_other_keys) || !were_all_keys_recovered(range, is_recovered ? 1 : 0)) {
    return node::Proof::lacking;
  }
  if (range_table_.gone.contains(claim.range)) {
    claim.history.committed = last;  // the lost voters may have committed all of the log
    return node::judge(ends, claim.history);
  }
  return testimony.empty() ? node::Proof::unknown : node::judge({&testimony.mapped(), 1}, claim.history);
}

/// Empty unless the range is gone.
std::vector<std::string> RangeProofs::ends_of(RangeId range) const {
  const auto found = range_table_.ends.find(range);
  const bool has_ends = found != range_table_.ends.end() && range_table_.gone.contains(range);
  return has_ends ? found->second : std::vector<std::string>();
}

/// True if each key of the replica has gone through exactly `times` recoveries since it was here. The version of its
/// owner shows that. A merge continues from the greater of two versions, so earlier recoveries of its target do not
/// count.
bool RangeProofs::were_all_keys_recovered(const LocalRange& range, std::uint64_t times) const {
  const Descriptor& own = range.descriptor();
  const std::uint64_t known =
      std::max(own.version, range.state().is_sealed() ? range.state().merge->target_version : 0);
  const auto& entries = range_table_.ranges;
  const auto after = entries.upper_bound(own.start);
  for (auto at = after == entries.begin() ? after : std::prev(after);
       at != entries.end() && (own.end.empty() || at->first < own.end); ++at) {
    const std::uint64_t later = std::max(at->second.descriptor.version, known) - known;
    if ((later + kVersionsOfLostRange / 2) / kVersionsOfLostRange != times) {
      return false;
    }
  }
  return true;
}

void RangeProofs::ask(const LocalRange& range) { events_.ask_for_proof(claim_of(range).range, range.id); }

/// Only a current voter counts. Otherwise two former members could each erase their copy because the other has one.
/// A response to an earlier replica's request is dropped, or it would be outdated when this one needs proof.
void RangeProofs::on_testimony(NodeId from, RangeId range, RangeId asker, std::string history) {
  const RangeEntry* const entry = range_table_.find(range);
  const LocalRange* const local = replicas_.running(group_of(asker));
  if (local != nullptr && claim_of(*local).range == range && entry != nullptr && entry->descriptor.has_voter(from) &&
      local->kept.for_proof) {
    testimonies_[asker] = std::move(history);
  }
}

void RangeProofs::forget(RangeId range) { testimonies_.erase(range); }

}  // namespace quorate::ranges
