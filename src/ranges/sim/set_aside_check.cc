#include "ranges/sim/set_aside_check.h"

#include <algorithm>
#include <variant>

#include "group/range_groups.h"
#include "ranges/range_table/commands.h"
#include "ranges/sim/event_text.h"

namespace quorate::ranges::simulated {
namespace {

/// A range's lineage has 32 leaderships, and two of them are the first ones.
constexpr std::size_t kRecentLeaderships = 30;

}  // namespace

void SetAsideCheck::on_command_applied(const Server& server, const AppliedCommand& applied) {
  if (std::holds_alternative<Split>(applied.request.operation) && applied.reply.code == ReplyCode::done) {
    for (const Descriptor& part : applied.reply.ranges) {
      split_off_[server.id()].insert(part.id);
    }
  }
}

void SetAsideCheck::on_core_effect(const sim::ReplicaId& replica, const consensus::Effect& effect,
                                   const consensus::Core& /*core*/) {
  if (const auto* const write = std::get_if<consensus::Persist>(&effect)) {
    const auto is_reset = [](const consensus::PersistOp& op) { return std::holds_alternative<consensus::ResetTo>(op); };
    if (std::ranges::any_of(write->ops, is_reset)) {
      from_snapshot_.insert(replica);
    }
  }
  const auto* const commit = std::get_if<consensus::Commit>(&effect);
  if (commit == nullptr || !group::is_range(replica.group)) {
    return;
  }
  std::map<LogIndex, Term>& terms = committed_[replica.group];
  const LogIndex known = std::max(terms.empty() ? LogIndex() : terms.rbegin()->first, logs_.base_of(replica));
  for (LogIndex index = known.next(); index <= commit->up_to; index = index.next()) {
    terms[index] = logs_.term_at(replica, index);
  }
}

std::string_view SetAsideCheck::reason_for(const Server& server, RangeId range) {
  if (!key_space_of(server, kind_of(range)).range_table().replaced.empty()) {
    return "sim.set_aside_after_recovery";
  }
  if (status_of(server, range)->loss.kind != consensus::Loss::Kind::none) {
    return "sim.set_aside_with_damage";
  }
  const sim::ReplicaId replica{server.id().value(), group_of(range)};
  const LogIndex last = logs_.last_of(replica).index;
  const bool knows_parent = split_off_[server.id()].contains(range) && !from_snapshot_.contains(replica);
  if (last <= LogIndex(1) && !knows_parent) {
    return "sim.set_aside_without_entries";
  }
  std::set<Term> missed;
  for (const auto& [index, term] : committed_[replica.group]) {
    if (index > last) {
      missed.insert(term);
    } else if (index > logs_.base_of(replica) && logs_.term_at(replica, index) != term) {
      return "sim.set_aside_with_replaced_entries";
    }
  }
  return missed.size() >= kRecentLeaderships ? "sim.set_aside_after_long_absence" : "";
}

void SetAsideCheck::on_set_aside(const Server& server, RangeId range) {
  if (const std::string_view reason = reason_for(server, range); !reason.empty()) {
    cluster_.trace({reason});
  } else {
    cluster_.fail("RG-12: " + server.name() + " sets its replica of " + text_of(range) + " aside without a reason" +
                  cluster_.describe());
  }
}

}  // namespace quorate::ranges::simulated
