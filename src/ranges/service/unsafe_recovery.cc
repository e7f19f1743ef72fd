#include "ranges/service/unsafe_recovery.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace quorate::ranges {
namespace {

constexpr int kQueriesPerElectionTimeout = 10;
/// How long, in election timeouts, recovery waits for a range to elect a leader, or for the child of a split to be
/// reported to the range table. A follower reports such a child after two election timeouts, once the child is flushed
/// to disk.
constexpr int kElectionTimeoutsOfAWatch = 10;

std::string subject_text(const Descriptor& subject) {
  return subject.id.is_none() ? "a range that was never reported" : "range " + std::to_string(subject.id.value());
}

/// True if `range` may lose its majority when all members for which `is_out` holds are unavailable.
bool lacks_majority(const Descriptor& range, const auto& is_out) {
  const auto voters = static_cast<std::size_t>(std::ranges::count_if(range.voters, is_out));
  const auto learners = static_cast<std::size_t>(std::ranges::count_if(range.learners, is_out));
  // During a membership change, a joint configuration needs a majority of the old voters and of the new voters. Each of
  // these sets has one voter less than their union, hence the + 1. Learners are counted too: a joint configuration
  // takes effect before it is committed, so the range table may still list its new voters as learners.
  return 2 * voters >= range.voters.size() ||
         (!range.is_steady() && 2 * (voters + learners) + 1 >= range.voters.size() + range.learners.size());
}

/// True if a majority of the voters of `range` has an undamaged replica among `copies`.
bool has_intact_majority(const Descriptor& range, const std::vector<Copy>& copies) {
  return !lacks_majority(range, [&](NodeId node) {
    return std::ranges::none_of(
        copies, [&](const Copy& copy) { return copy.node == node && copy.range == range.id && !copy.is_damaged; });
  });
}

/// Returns `range`, extended by the merges that are in its replicas' logs but not yet in the range table. The absorbed
/// neighbours are already sealed for the merge, so they no longer serve requests.
Descriptor with_logged_merges(Descriptor range, const std::vector<Copy>& copies) {
  for (const Copy& copy : copies) {
    if (copy.range == range.id && copy.version > range.version) {
      range.end = range.end.empty() || !copy.overlaps(range.end, "") ? range.end : copy.end;
      range.version = copy.version;
    }
  }
  return range;
}

/// Returns the start key and node of each replacement range but the first. Adjacent copies on one node form one range.
std::vector<Replacement> further_replacements(const std::vector<Copy>& copies) {
  std::vector<Replacement> replacements;
  for (std::size_t i = 1; i < copies.size(); ++i) {
    if (copies[i].node != copies[i - 1].node) {
      replacements.push_back({copies[i].start, copies[i].node});
    }
  }
  return replacements;
}

/// True if `plan` takes every key of the replica that `chosen` is from, and takes it from that replica.
bool is_wholly_chosen(const Copy& chosen, const std::vector<Copy>& plan, const std::vector<Copy>& copies) {
  const auto is_same_replica = [&](const Copy& copy) { return copy.node == chosen.node && copy.range == chosen.range; };
  return std::ranges::all_of(copies, [&](const Copy& own) {
    const bool is_inside = own.start >= plan.front().start &&
                           (plan.back().end.empty() || (!own.end.empty() && own.end <= plan.back().end));
    const auto displaces = [&](const Copy& other) {
      return other.overlaps(own.start, own.end) && !is_same_replica(other);
    };
    return !is_same_replica(own) || (is_inside && std::ranges::none_of(plan, displaces));
  });
}

}  // namespace

UnsafeRecovery::UnsafeRecovery(Context& context, RangeTableService& range_table, const ClusterView& cluster)
    : context_(context),
      range_table_(range_table),
      cluster_(cluster),
      running_(context.admin_command_options(), Table::OnSweep::to<&UnsafeRecovery::on_sweep>(this)) {}

Ticket UnsafeRecovery::add_command(RecoverCommand command, Instant deadline, Callback<const Status&> to) {
  return add({std::move(command)}, deadline,
             [to](const Result<RecoveryPlan>& end) { to(end ? Status() : std::unexpected(end.error())); });
}

Ticket UnsafeRecovery::add_plan(RecoverCommand command, Instant deadline, Callback<const Result<RecoveryPlan>&> to) {
  return add({.command = std::move(command), .is_plan = true}, deadline, to);
}

Ticket UnsafeRecovery::add(Running running, Instant deadline, ResponseCallback to) {
  const Ticket ticket = running_.add(std::move(running), deadline, std::move(to)).ticket;
  running_.sweep_at(context_.now());
  return ticket;
}

void UnsafeRecovery::on_sweep(std::uint64_t, Table::Call& running, CallStatus status) {
  if (status != CallStatus::pending) {
    running_.finish(running,
                    fail(ErrorCode::busy, status == CallStatus::stopped ? "this node is stopping" : running.waits_for));
  } else if (End end = std::holds_alternative<Writing>(running.state) ? End() : advance(running)) {
    running_.finish(running, std::move(*end));
  }
}

/// Looks at the range table again in each sweep, because the range may get a leader or change during a survey.
UnsafeRecovery::End UnsafeRecovery::advance(Table::Call& running) {
  const RecoverCommand& command = running.command;
  const RangeTable& table = range_table_.table();
  const RangeEntry* entry = table.find(command.range);
  if (entry == nullptr && table.gone.contains(command.range)) {
    return RecoveryPlan();
  }
  if (entry == nullptr) {
    return fail(ErrorCode::not_found, "there is no range " + std::to_string(command.range.value()));
  }
  const bool has_leader = !cluster_.leader_of(command.range).is_none();
  if (has_leader && entry->descriptor.is_steady() && has_lost_majority(command, entry->descriptor)) {
    running.waits_for = subject_text(entry->descriptor) + " still has a leader; are the lost nodes stopped?";
    return std::nullopt;
  }
  if (has_leader && !table.has_gap_after(entry->descriptor)) {
    return RecoveryPlan();
  }
  const Subject subject{.listed = entry->descriptor, .is_gap = has_leader};
  const Descriptor keys = subject.keys();
  QUORATE_TRY(check_silent_nodes(command, &keys));
  const std::optional<Surveyed> surveyed = survey(running, subject);
  return surveyed ? act_on(running, subject, *surveyed) : std::nullopt;
}

UnsafeRecovery::End UnsafeRecovery::act_on(Table::Call& running, const Subject& subject, const Surveyed& surveyed) {
  const Descriptor& listed = subject.listed;
  if (!subject.is_gap && has_intact_majority(listed, surveyed.copies)) {
    running.waits_for = subject_text(listed) + " has no leader, but a majority of its voters is up and has its data";
    return std::nullopt;
  }
  RecoveryPlan plan = plan_of(with_logged_merges(subject.keys(), surveyed.copies), surveyed.copies);
  const auto is_from_voter = [&](const Copy& copy) { return copy.range == listed.id && listed.has_voter(copy.node); };
  if (!std::ranges::all_of(plan.copies, is_from_voter)) {
    QUORATE_TRY(check_silent_nodes(running.command, nullptr));
  }
  if (running.is_plan) {
    return plan;
  }
  if (may_replace(running, subject, surveyed)) {
    write_next(running, subject, plan, surveyed.copies);
  }
  return std::nullopt;
}

/// The key at which the next range in the range table begins; empty if there is none. Skips the outdated entries of
/// ranges that were merged into `range`.
std::string UnsafeRecovery::end_of(const Descriptor& range) const {
  const auto& entries = range_table_.table().ranges;
  auto next = entries.upper_bound(range.start);
  while (next != entries.end() && range.contains(next->first) && next->second.descriptor.version < range.version) {
    ++next;
  }
  return next == entries.end() ? std::string() : next->first;
}

/// Picks the newest copy of each key. If no node has a copy of some interval, it is assigned to the node that has a
/// neighbouring interval, so that it needs no separate range.
RecoveryPlan UnsafeRecovery::plan_of(const Descriptor& keys, const std::vector<Copy>& copies) const {
  RecoveryPlan plan{.range = keys.id, .copies = newest_copies(copies, keys.start, end_of(keys))};
  const auto first = std::ranges::find_if(plan.copies, [](const Copy& copy) { return !copy.range.is_none(); });
  NodeId node = first == plan.copies.end() ? context_.self : first->node;
  for (Copy& copy : plan.copies) {
    node = copy.node = copy.range.is_none() ? node : copy.node;
  }
  return plan;
}

// ---- the nodes ----------------------------------------------------------------------------------------------

bool UnsafeRecovery::is_lost(const RecoverCommand& command, NodeId node) const {
  return std::ranges::count(command.lost, node) > 0 ||
         !context_.node.member_sync().members().status().membership.contains(node);
}

bool UnsafeRecovery::has_lost_majority(const RecoverCommand& command, const Descriptor& range) const {
  return lacks_majority(range, [&](NodeId node) { return is_lost(command, node); });
}

/// Fails if a node declared lost is running, or if another node is unreachable: it may come back with a newer copy. If
/// `voters_of` is not null, only its voters must be reachable.
Status UnsafeRecovery::check_silent_nodes(const RecoverCommand& command, const Descriptor* voters_of) const {
  for (const NodeView& node : cluster_.nodes()) {
    const bool is_linked = node.id == context_.self || range_table_.is_linked(node.id);
    if (is_lost(command, node.id)) {
      if (is_linked) {
        return fail(ErrorCode::invalid, node.name + " is not lost: it is running");
      }
    } else if (node.health != NodeView::Health::up && (voters_of == nullptr || voters_of->has_voter(node.id))) {
      return fail(is_linked ? ErrorCode::busy : ErrorCode::invalid,
                  "range " + std::to_string(command.range.value()) +
                      (voters_of == nullptr ? " may have a better copy on " : " also has a voter on ") + node.name +
                      ", which is unreachable. Start it, or add it to --lost");
    }
  }
  return {};
}

/// Begins or continues a survey. Returns its result, and leaves the command idle, once every node that is up has
/// responded.
std::optional<UnsafeRecovery::Surveyed> UnsafeRecovery::survey(Running& running, const Subject& subject) {
  const Surveying* const earlier = std::get_if<Surveying>(&running.state);
  if (earlier == nullptr || earlier->keys != subject.keys()) {
    running.state = Surveying{subject.keys(), earlier == nullptr ? Left::settled : earlier->left};
  }
  Surveying& surveying = std::get<Surveying>(running.state);
  if (!running.is_plan && !subject.is_gap) {
    surveying.left = std::max(surveying.left, judge_left(running, subject.listed));
  }
  if (!has_all_responses(running, surveying)) {
    return std::nullopt;
  }
  Surveyed surveyed{.copies = {}, .left = surveying.left};
  for (auto& [node, own] : surveying.responses) {
    std::ranges::move(own, std::back_inserter(surveyed.copies));
  }
  running.state = Idle();
  return surveyed;
}

/// Also asks the nodes that have not responded, if that is due.
bool UnsafeRecovery::has_all_responses(Running& running, Surveying& surveying) {
  const Descriptor& keys = surveying.keys;
  const bool asks = context_.now() >= running.query_at;
  if (asks) {
    running.query_at = context_.now() + context_.election_timeout / kQueriesPerElectionTimeout;
  }
  bool has_all = cluster_.health_of(context_.self) == NodeView::Health::up;
  for (const NodeView& node : cluster_.nodes()) {
    if (node.health != NodeView::Health::up || surveying.responses.contains(node.id)) {
      continue;
    }
    has_all = false;
    running.waits_for =
        node.name + " has not listed its copies of " + subject_text(keys) + ": it is still applying its log";
    if (asks) {
      const auto record = [&surveying, from = node.id](std::optional<std::vector<Copy>> copies) {
        if (copies) {
          surveying.responses[from] = std::move(*copies);
        }
      };
      range_table_.calls().call<CopiesCall>(surveying.calls, node.id, {keys.start, end_of(keys)},
                                            context_.now() + context_.request_timeout, record);
    }
  }
  return has_all;
}

// ---- the change ---------------------------------------------------------------------------------------------

/// False while the keys may still get a leader by themselves, or a range on the left may absorb them.
bool UnsafeRecovery::may_replace(Running& running, const Subject& subject, const Surveyed& surveyed) {
  if (subject.is_gap || !has_lost_majority(running.command, subject.listed)) {
    running.waits_for = subject_text(subject.keys()) + " may still recover on its own";
    if (!has_watched(subject.keys().start)) {
      return false;
    }
  }
  if (may_be_absorbed(running.command, subject.listed, surveyed)) {
    running.waits_for = "a range on the left of " + subject_text(subject.listed) +
                        " has no leader, or is merging; start its nodes, or recover it too";
    return false;
  }
  return true;
}

/// The log of a range on the left may contain an uncommitted entry that completes a merge with `range`. If it were
/// committed after the recovery, two ranges would own the same keys. No new such entry can appear, because `range` has
/// no majority and so cannot export its keys. A leader soon commits or drops an old one. Neighbours that are lost too,
/// or were just replaced, have no leader. They are skipped, so that they are all recovered together.
UnsafeRecovery::Left UnsafeRecovery::judge_left(Running& running, const Descriptor& range) const {
  const auto& entries = range_table_.table().ranges;
  Left best = Left::settled;
  for (auto at = entries.find(range.start); at != entries.begin(); best = Left::lost) {
    const RangeEntry& entry = (--at)->second;
    if (!cluster_.leader_of(entry.descriptor.id).is_none()) {
      running.left_leads_since = running.left_leads_since.value_or(context_.now());
      const bool has_had_time = context_.now() >= *running.left_leads_since + 2 * context_.election_timeout;
      return !cluster_.view_of(entry.descriptor).is_merging || has_had_time ? best : Left::unsettled;
    }
    const bool is_replacement = entry.is_bootstrapped && !entry.replaced_range.is_none();
    if (!is_replacement && !(entry.descriptor.is_steady() && has_lost_majority(running.command, entry.descriptor))) {
      running.left_leads_since.reset();
      return Left::unsettled;
    }
  }
  return best;
}

/// A merge in the log of a range without a leader shows as a later copy of the keys, provided that all nodes were
/// asked.
bool UnsafeRecovery::may_be_absorbed(const RecoverCommand& command, const Descriptor& range,
                                     const Surveyed& surveyed) const {
  if (surveyed.left != Left::lost) {
    return surveyed.left == Left::unsettled;
  }
  const auto is_later = [&](const Copy& copy) {
    return copy.range != range.id && copy.version > range.version && copy.contains(range.start);
  };
  return !check_silent_nodes(command, nullptr) || std::ranges::any_of(surveyed.copies, is_later);
}

/// Continues the watch of the keys from `start` on. True if it has lasted long enough.
bool UnsafeRecovery::has_watched(const std::string& start) {
  const Instant now = context_.now();
  std::erase_if(watches_, [&](const auto& one) { return now > one.second.seen_at + 2 * context_.election_timeout; });
  if (range_table_.leader().is_none()) {
    return false;
  }
  Watch& watch = watches_.try_emplace(start, Watch{.since = now}).first->second;
  watch.seen_at = now;
  return now >= watch.since + kElectionTimeoutsOfAWatch * context_.election_timeout;
}

/// First records the histories of the chosen copies, unless their ranges go on. Replicas that have no more are erased
/// after the recovery. The others are set aside.
void UnsafeRecovery::write_next(Table::Call& running, const Subject& subject, const RecoveryPlan& plan,
                                const std::vector<Copy>& copies) {
  const auto written = service::ResponseCallback::to<&UnsafeRecovery::on_written>(this, running.ticket);
  running.state = Writing();
  for (const Copy& copy : plan.copies) {
    const bool goes_on = copy.range != plan.range && range_table_.table().find(copy.range) != nullptr;
    if (!goes_on && is_wholly_chosen(copy, plan.copies, copies) &&
        range_table_.record_end(copy.range, copy.history, written).has_value()) {
      return;
    }
  }
  running.waits_for = "the range table has no leader, or no majority";
  range_table_.propose(next_change(subject, plan, copies), written);
}

RangeTableCommand UnsafeRecovery::next_change(const Subject& subject, const RecoveryPlan& plan,
                                              const std::vector<Copy>& copies) const {
  const NodeId first = plan.copies.front().node;
  const auto has_note = [](const auto& node) { return node.second.has_seen_rollback; };
  const RangeTable& table = range_table_.table();
  const bool can_note = table.nodes.contains(first) && context_.options.kind == KeySpaceKind::transactional;
  if (can_note && std::ranges::none_of(table.nodes, has_note)) {
    return NoteRollback{first};  // the chosen copy may lack a part of a transaction
  }
  if (subject.is_gap) {
    return FillGap{subject.listed, first, further_replacements(plan.copies)};
  }
  if (const Descriptor merged = with_logged_merges(subject.listed, copies); merged != subject.listed) {
    return ReportDescriptors{{merged}};
  }
  return ReplaceRange{subject.listed, first, further_replacements(plan.copies)};
}

void UnsafeRecovery::on_written(std::uint64_t ticket, const service::Response& /*response*/) {
  if (Running* running = running_.find(ticket); running != nullptr) {
    running->state = Idle();
  }
}

}  // namespace quorate::ranges
