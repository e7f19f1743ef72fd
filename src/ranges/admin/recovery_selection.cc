#include "ranges/admin/recovery_selection.h"

#include <algorithm>
#include <utility>

namespace quorate::ranges {

bool cannot_serve(const RangeReport& range) {
  return range.condition == Condition::no_majority || range.condition == Condition::no_leader;
}

void SuspectRanges::visit(const RangeReport& range) {
  if (!left_.end.empty() && left_.end < range.descriptor.start) {
    add(left_);
  }
  if (cannot_serve(range)) {
    add(range.descriptor);
  }
  left_ = range.descriptor;
}

std::vector<Descriptor> SuspectRanges::finish() {
  if (!left_.end.empty()) {
    add(left_);
  }
  return std::move(suspects_);
}

void SuspectRanges::add(const Descriptor& range) {
  const bool is_listed = !suspects_.empty() && suspects_.back().id == range.id;
  const bool is_selected = selected_.empty() || std::ranges::count(selected_, range.id.value()) != 0;
  if (is_selected && !is_listed) {
    suspects_.push_back(range);
  }
}

std::string_view RangeRecovery::loss_of(const Copy& copy) const {
  if (copy.range.is_none()) {
    return "ALL KEYS: no copy is left, so this key range will be empty";
  }
  if (copy.version < named.version) {
    return "ALL WRITES since a split or merge that this copy has missed";
  }
  if (copy.is_damaged) {
    return "the last writes, and those that damage or a rollback took from this copy";
  }
  // Only the range's voters are known to have received its writes until the end.
  const bool is_on_voter = copy.range == plan.range && named.has_voter(copy.node);
  if (is_on_voter) {
    return "the last writes, if only the lost nodes had them; more if this node was down";
  }
  return "ALL WRITES since this copy was last updated";
}

std::vector<RangeRecovery> needed_recoveries(std::vector<RangeRecovery> suspects) {
  std::vector<RangeRecovery> needed;
  for (RangeRecovery& one : suspects) {
    // The left neighbour's log may have a merge that absorbs this range.
    const bool is_covered = !needed.empty() && kind_of(needed.back().named.id) == kind_of(one.named.id) &&
                            needed.back().plan.copies.back().contains(one.named.start);
    if (!is_covered && !one.plan.copies.empty()) {
      needed.push_back(std::move(one));
    }
  }
  return needed;
}

}  // namespace quorate::ranges
