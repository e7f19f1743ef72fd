#include "group/replica/retained_log.h"

#include <algorithm>
#include <iterator>
#include <optional>

namespace quorate::group {

void RetainedLog::restart(ReplicaStart& start) {
  discarded_ = start.discarded;
  base_membership_ = std::move(start.membership);
  changes_ = std::move(start.changes);
}

Term RetainedLog::term_at(LogIndex index) const {
  return index == discarded_.index ? discarded_.term : node_.log.term_of(group_, index).value_or(Term());
}

const consensus::Membership& RetainedLog::membership_at(LogIndex index) const {
  const consensus::Membership* found = &base_membership_;
  for (const auto& [from, membership] : changes_) {
    if (from <= index) {
      found = &membership;
    }
  }
  return *found;
}

std::vector<NodeId> RetainedLog::former_voters(LogIndex index, const consensus::Membership& current) const {
  std::vector<NodeId> former;
  const auto add_voters = [&](const consensus::Membership& members) {
    std::ranges::copy_if(members.all_nodes(), std::back_inserter(former),
                         [&](NodeId node) { return members.is_voter(node) && !current.is_voter(node); });
  };
  add_voters(membership_at(index));
  for (const auto& [from, members] : changes_) {
    if (from > index) {
      add_voters(members);
    }
  }
  std::ranges::sort(former);
  former.erase(std::ranges::unique(former).begin(), former.end());
  return former;
}

void RetainedLog::discard_through(EntryId last, consensus::Membership membership) {
  discarded_ = last;
  base_membership_ = std::move(membership);
  std::erase_if(changes_, [last](const auto& change) { return change.first <= last.index; });
}

void RetainedLog::reset_to(EntryId last, consensus::Membership membership) {
  changes_.clear();
  discard_through(last, std::move(membership));
}

void RetainedLog::on_membership(LogIndex index, consensus::Membership membership) {
  if (index <= discarded_.index) {
    reset_to(discarded_, std::move(membership));
    return;
  }
  // If a change was overwritten in the log, the core reports the earlier membership again. Forget that change here.
  std::erase_if(changes_, [index](const auto& change) { return change.first >= index; });
  changes_.emplace_back(index, std::move(membership));
}

}  // namespace quorate::group
