#include "ranges/service/recovery/recoveries.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace quorate::ranges {
namespace {

constexpr int kSurveysPerElectionTimeout = 10;
/// For a range that may still elect a leader, and for a child: a follower reports it after two, once it is flushed.
constexpr int kElectionTimeoutsOfAWatch = 10;

std::string subject_text(const Descriptor& subject) {
  return subject.id.is_none() ? "a range that was never reported" : "range " + std::to_string(subject.id.value());
}

/// True if `range` may have no majority without the members for which `is_out` holds.
bool lacks_majority(const Descriptor& range, const auto& is_out) {
  const auto voters = static_cast<std::size_t>(std::ranges::count_if(range.voters, is_out));
  const auto learners = static_cast<std::size_t>(std::ranges::count_if(range.learners, is_out));
  // A joint membership needs a majority of each of its two sets, and each has one voter less than both together.
  // It is in force before it is committed, so the directory may still list its new voters as learners.
  return 2 * voters >= range.voters.size() ||
         (!range.is_steady() && 2 * (voters + learners) + 1 >= range.voters.size() + range.learners.size());
}

/// `range` after the merges that only its logs have. Their sources are sealed, so they serve nothing any more.
Descriptor with_logged_merges(Descriptor range, const std::vector<Copy>& copies) {
  for (const Copy& copy : copies) {
    if (copy.range == range.id && copy.version > range.version) {
      range.end = range.end.empty() || !copy.overlaps(range.end, "") ? range.end : copy.end;
      range.version = copy.version;
    }
  }
  return range;
}

/// One for each run of copies on the same node, but for the first.
std::vector<Heir> further_heirs(const std::vector<Copy>& copies) {
  std::vector<Heir> heirs;
  for (std::size_t i = 1; i < copies.size(); ++i) {
    if (copies[i].node != copies[i - 1].node) {
      heirs.push_back({copies[i].start, copies[i].node});
    }
  }
  return heirs;
}

}  // namespace

Recoveries::Recoveries(Context& context, DirectoryService& directory, const ClusterView& cluster)
    : context_(context),
      directory_(directory),
      cluster_(cluster),
      running_(context.order_options(), Table::OnSweep::to<&Recoveries::on_sweep>(this)) {}

Ticket Recoveries::add_order(RecoverOrder order, Instant deadline, Callback<const Status&> to) {
  return add({std::move(order)}, deadline,
             [to](const Result<RecoveryPlan>& end) { to(end ? Status() : std::unexpected(end.error())); });
}

Ticket Recoveries::add_plan(RecoverOrder order, Instant deadline, Callback<const Result<RecoveryPlan>&> to) {
  return add({.order = std::move(order), .is_plan = true}, deadline, to);
}

Ticket Recoveries::add(Running running, Instant deadline, AnswerTo to) {
  const Ticket ticket = running_.add(std::move(running), deadline, std::move(to)).ticket;
  running_.sweep_at(context_.now());
  return ticket;
}

void Recoveries::on_sweep(std::uint64_t, Table::Call& running, CallStatus status) {
  if (status != CallStatus::pending) {
    running_.finish(running,
                    fail(ErrorCode::busy, status == CallStatus::stopped ? "this node stops" : running.waits_for));
  } else if (End end = running.is_writing ? End() : advance(running)) {
    running_.finish(running, std::move(*end));
  }
}

Recoveries::End Recoveries::advance(Table::Call& running) {
  const RecoverOrder& order = running.order;
  const Directory& directory = directory_.directory();
  const RangeEntry* entry = directory.find(order.range);
  if (entry == nullptr && !directory.gone.contains(order.range)) {
    return fail(ErrorCode::not_found, "there is no range " + std::to_string(order.range.value()));
  }
  const bool has_leader = !cluster_.leader_of(order.range).is_none();
  if (entry != nullptr && has_leader && entry->descriptor.is_steady() &&
      lacks_majority(entry->descriptor, [&](NodeId node) { return is_lost(order, node); })) {
    running.waits_for = subject_text(entry->descriptor) + " still has a leader; are the lost nodes stopped?";
    return std::nullopt;
  }
  if (entry == nullptr || (has_leader && !directory.has_gap_after(entry->descriptor))) {
    return RecoveryPlan();
  }
  const Descriptor& listed = entry->descriptor;
  const Descriptor subject = has_leader ? Descriptor{.start = listed.end} : listed;
  if (const Status valid = check_silent_nodes(order, &subject); !valid) {
    return std::unexpected(valid.error());
  }
  if (!running.is_plan && !has_leader && !is_left_settled(running, listed)) {
    running.survey = {};
    return std::nullopt;
  }
  const std::optional<std::vector<Copy>> copies = ask_nodes(running, subject);
  if (!copies) {
    return std::nullopt;
  }
  const auto is_gone = [&](NodeId node) { return is_lost(order, node); };
  const auto is_out = [&](NodeId node) {
    return std::ranges::none_of(
        *copies, [&](const Copy& copy) { return copy.node == node && copy.range == listed.id && !copy.is_damaged; });
  };
  if (!has_leader && !lacks_majority(listed, is_out)) {
    running.waits_for = subject_text(subject) + " has no leader, but a majority of its voters is up and has its data";
    return std::nullopt;
  }
  const Descriptor merged = with_logged_merges(subject, *copies);
  RecoveryPlan plan = plan_of(merged, *copies);
  const auto is_from_voter = [&](const Copy& copy) { return copy.range == listed.id && listed.has_voter(copy.node); };
  if (const Status valid =
          std::ranges::all_of(plan.copies, is_from_voter) ? Status() : check_silent_nodes(order, nullptr);
      !valid) {
    return std::unexpected(valid.error());
  }
  if (running.is_plan) {
    return plan;
  }
  if ((has_leader || !lacks_majority(listed, is_gone)) && !has_watched(running)) {
    return std::nullopt;
  }
  const NodeId first = plan.copies.front().node;
  write(running, has_leader          ? DirectoryCommand(FillGap{listed, first, further_heirs(plan.copies)})
                 : merged != subject ? DirectoryCommand(Report{{merged}})
                                     : DirectoryCommand(Replace{listed, first, further_heirs(plan.copies)}));
  return std::nullopt;
}

/// The first key of the next entry that `range` has not absorbed.
std::string Recoveries::end_of(const Descriptor& range) const {
  const auto& entries = directory_.directory().ranges;
  auto next = entries.upper_bound(range.start);
  while (next != entries.end() && range.contains(next->first) && next->second.descriptor.version < range.version) {
    ++next;
  }
  return next == entries.end() ? std::string() : next->first;
}

/// Keys without a copy go to the node of a neighbouring copy, so that they need no range of their own.
RecoveryPlan Recoveries::plan_of(const Descriptor& subject, const std::vector<Copy>& copies) const {
  RecoveryPlan plan{.range = subject.id, .copies = newest_copies(copies, subject.start, end_of(subject))};
  const auto first = std::ranges::find_if(plan.copies, [](const Copy& copy) { return !copy.range.is_none(); });
  NodeId node = first == plan.copies.end() ? context_.self : first->node;
  for (Copy& copy : plan.copies) {
    node = copy.node = copy.range.is_none() ? node : copy.node;
  }
  return plan;
}

// ---- the nodes ----------------------------------------------------------------------------------------------

bool Recoveries::is_lost(const RecoverOrder& order, NodeId node) const {
  return std::ranges::count(order.lost, node) > 0 ||
         !context_.node.roster().members().status().membership.contains(node);
}

/// A silent node may come back, and may have a newer copy. `voters_of`: null to check all nodes.
Status Recoveries::check_silent_nodes(const RecoverOrder& order, const Descriptor* voters_of) const {
  for (const NodeView& node : cluster_.nodes()) {
    const bool is_linked = node.id == context_.self || directory_.is_linked(node.id);
    if (is_lost(order, node.id)) {
      QUORATE_TRY(is_linked ? fail(ErrorCode::invalid, node.name + " is not lost: it runs") : Status());
    } else if (node.health != NodeView::Health::up && (voters_of == nullptr || voters_of->has_voter(node.id))) {
      return fail(is_linked ? ErrorCode::busy : ErrorCode::invalid,
                  "range " + std::to_string(order.range.value()) +
                      (voters_of == nullptr ? " may have a better copy on " : " also has a voter on ") + node.name +
                      ", which is silent. Start it, or add it to --lost");
    }
  }
  return {};
}

/// Nothing until every node that is up has answered. The next call then begins a new survey.
std::optional<std::vector<Copy>> Recoveries::ask_nodes(Running& running, const Descriptor& subject) {
  Survey& survey = running.survey;
  if (survey.number == 0 || survey.subject != subject) {
    survey = {.subject = subject, .number = context_.new_ticket(), .ask_at = survey.ask_at};
  }
  const bool asks = context_.now() >= survey.ask_at;
  if (asks) {
    survey.ask_at = context_.now() + context_.election_timeout / kSurveysPerElectionTimeout;
  }
  bool has_all = cluster_.health_of(context_.self) == NodeView::Health::up;
  for (const NodeView& node : cluster_.nodes()) {
    if (node.health != NodeView::Health::up || survey.answers.contains(node.id)) {
      continue;
    }
    has_all = false;
    running.waits_for = node.name + " has not listed its copies of " + subject_text(subject) +
                        ": it applies its log, or it runs an older program";
    if (asks) {
      directory_.send(node.id, AskCopies{context_.incarnation, survey.number, subject.start, end_of(subject)});
    }
  }
  if (!has_all) {
    return std::nullopt;
  }
  std::vector<Copy> copies;
  for (auto& [node, own] : survey.answers) {
    std::ranges::move(own, std::back_inserter(copies));
  }
  survey.number = 0;
  return copies;
}

void Recoveries::on_copies(NodeId from, TellCopies told) {
  running_.for_each([&](Running& running) {
    if (told.incarnation == context_.incarnation && told.number == running.survey.number) {
      running.survey.answers[from] = std::exchange(told.copies, {});
    }
  });
}

// ---- the change ---------------------------------------------------------------------------------------------

/// The log of the left neighbour may have the last page of a merge. If that were committed after the recovery, two
/// ranges would have these keys. A leader commits or drops it soon, and no new page can come from a range without a
/// majority.
bool Recoveries::is_left_settled(Running& running, const Descriptor& range) const {
  const auto& entries = directory_.directory().ranges;
  const auto own = entries.find(range.start);
  if (own == entries.begin()) {
    return true;
  }
  const RangeView left = cluster_.view_of(std::prev(own)->second.descriptor);
  if (left.leader.is_none()) {
    running.left_leads_since.reset();
    running.waits_for =
        subject_text(*left.descriptor) + " on its left has no leader; start its nodes, or recover it first";
    return false;
  }
  running.left_leads_since = running.left_leads_since.value_or(context_.now());
  return !left.is_merging || context_.now() >= *running.left_leads_since + 2 * context_.election_timeout;
}

bool Recoveries::has_watched(Running& running) {
  running.waits_for = subject_text(running.survey.subject) + " may still come back by itself";
  const Instant now = context_.now();
  std::erase_if(watches_, [&](const auto& one) { return now > one.second.seen_at + 2 * context_.election_timeout; });
  if (directory_.leader().is_none()) {
    return false;
  }
  Watch& watch = watches_.try_emplace(running.survey.subject.start, Watch{.since = now}).first->second;
  watch.seen_at = now;
  return now >= watch.since + kElectionTimeoutsOfAWatch * context_.election_timeout;
}

void Recoveries::write(Table::Call& running, const DirectoryCommand& command) {
  running.is_writing = true;
  running.waits_for = "the directory has no leader, or no majority";
  directory_.execute(command, service::AnswerTo::to<&Recoveries::on_written>(this, running.ticket));
}

void Recoveries::on_written(std::uint64_t ticket, const service::Answer& /*answer*/) {
  if (Running* running = running_.find(ticket); running != nullptr) {
    running->is_writing = false;
  }
}

}  // namespace quorate::ranges
