#include "ranges/service/orders.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "ranges/mvcc/keys.h"
#include "ranges/service/coordinator.h"

namespace quorate::ranges {
namespace {

std::string text_of_range(RangeId range) { return "range " + std::to_string(range.value()); }

std::unexpected<Error> no_such_range(RangeId range) {
  return fail(ErrorCode::not_found, "there is no " + text_of_range(range) + "; it may have been merged");
}

}  // namespace

Orders::Orders(Context& context, DirectoryService& directory, const ClusterView& cluster, Splitter& splitter)
    : context_(context),
      directory_(directory),
      cluster_(cluster),
      splitter_(splitter),
      orders_(context.order_options(), Table::OnSweep::to<&Orders::on_sweep>(this)) {}

Ticket Orders::add(Order order, Instant deadline, Callback<const Status&> to) {
  if (auto* split = std::get_if<SplitOrder>(&order)) {
    std::ranges::sort(split->keys, std::greater());  // the next key is the last one
    split->keys.erase(std::ranges::unique(split->keys).begin(), split->keys.end());
  }
  const Ticket ticket = orders_.add({std::move(order)}, deadline, to).ticket;
  orders_.sweep_at(context_.now());
  return ticket;
}

void Orders::on_sweep(std::uint64_t, Table::Call& running, CallStatus status) {
  if (status != CallStatus::pending) {
    orders_.finish(running,
                   fail(ErrorCode::busy, status == CallStatus::stopped ? "this node stops" : running.waits_for));
  } else if (End end = std::visit([&](auto& order) { return advance(running, order); }, running.order)) {
    orders_.finish(running, std::move(*end));
  }
}

Orders::End Orders::advance(Table::Call& running, SplitOrder& order) {
  std::vector<std::string>& keys = order.keys;
  const auto& entries = directory_.directory().ranges;
  const auto begins_range = [&entries](const std::string& key) {
    const auto found = entries.find(key);
    return found != entries.end() && (found == entries.begin() || std::prev(found)->second.descriptor.end == key);
  };
  while (!keys.empty() && begins_range(keys.back())) {
    keys.pop_back();
    running.repeat_at = Instant();
  }
  if (keys.empty()) {
    return Status();
  }
  const std::optional<RangeView> range = cluster_.locate(keys.back());
  if (!range || range->descriptor->start == keys.back() || context_.now() < running.repeat_at) {
    return std::nullopt;
  }
  std::vector<Buffer> inside;
  for (auto key = keys.rbegin();
       key != keys.rend() && inside.size() < Splitter::kMostKeys && range->descriptor->contains(*key); ++key) {
    if (key->size() > kMaxKeyBytes) {
      return fail(ErrorCode::invalid, "a key to split at has " + std::to_string(key->size()) + " bytes; the limit is " +
                                          std::to_string(kMaxKeyBytes));
    }
    if (context_.options.kind == KeySpaceKind::transactional && !mvcc::can_begin_range(*key)) {
      return fail(ErrorCode::invalid, "a key to split at must be one encoded key of 1 to " +
                                          std::to_string(mvcc::kMaxUserKeyBytes) + " bytes");
    }
    inside.push_back(Buffer::copy_of(*key));
  }
  running.repeat_at = context_.now() + context_.election_timeout / 4;
  splitter_.split(*range->descriptor, std::move(inside), order.is_by_hand);
  return std::nullopt;
}

Orders::End Orders::advance(Table::Call& running, StepOrder& order) {
  const bool has_begun = running.repeat_at != Instant();
  if (const Status valid = has_begun ? Status() : check(order.step); !valid) {
    return valid;
  }
  if (is_done(order.step, directory_.directory(), cluster_)) {
    return Status();
  }
  const RangeEntry* entry = directory_.directory().find(order.step.range);
  if (entry == nullptr) {
    return no_such_range(order.step.range);
  }
  const Descriptor& range = entry->descriptor;
  if (order.step.kind == Step::Kind::move && range.is_steady()) {
    const auto is_expected = [&](NodeId voter) {
      return std::ranges::count(running.first_voters, voter) + std::ranges::count(order.step.voters, voter) > 0;
    };
    if (running.first_voters.empty()) {
      running.first_voters = range.voters;
    } else if (!std::ranges::all_of(range.voters, is_expected)) {
      return fail(ErrorCode::invalid, "another move has changed the voters of " + text_of_range(range.id));
    }
  }
  if (context_.now() >= running.repeat_at) {
    running.repeat_at = context_.now() + context_.election_timeout / 2;
    directory_.send(directory_.leader(), AdoptStep{order.step});
  }
  return std::nullopt;
}

Status Orders::check_is_up(NodeId node) const {
  if (!directory_.directory().nodes.contains(node) || cluster_.health_of(node) != NodeView::Health::up) {
    return fail(ErrorCode::invalid, context_.node.name_of(node) + " does not serve ranges now");
  }
  return {};
}

Status Orders::check(const Step& step) const {
  const RangeEntry* entry = directory_.directory().find(step.range);
  if (entry == nullptr) {
    return no_such_range(step.range);
  }
  const Descriptor& range = entry->descriptor;
  if (step.kind == Step::Kind::lead) {
    if (!range.has_voter(step.leader)) {
      return fail(ErrorCode::invalid,
                  context_.node.name_of(step.leader) + " is no voter of " + text_of_range(range.id));
    }
    return check_is_up(step.leader);
  }
  if (step.kind == Step::Kind::move) {
    if (step.voters.empty() || std::ranges::adjacent_find(step.voters, std::greater_equal()) != step.voters.end()) {
      return fail(ErrorCode::invalid, "a range needs at least one voter, and no node twice");
    }
    for (const NodeId node : step.voters) {
      QUORATE_TRY(range.has_voter(node) ? Status() : check_is_up(node));
    }
    return {};
  }
  const RangeEntry* source = directory_.directory().find(step.source);
  if (source == nullptr) {
    return no_such_range(step.source);
  }
  if (range.end.empty() || source->descriptor.start != range.end) {
    return fail(ErrorCode::invalid,
                text_of_range(step.source) + " is not the right neighbour of " + text_of_range(range.id));
  }
  const std::uint64_t most = context_.options.placement.merge_max_bytes;
  if (const std::uint64_t size = cluster_.view_of(source->descriptor).size_bytes; size > most) {
    return fail(ErrorCode::invalid, text_of_range(step.source) + " has " + std::to_string(size) +
                                        " bytes; the limit for a merge is " + std::to_string(most));
  }
  return {};
}

Orders::End Orders::advance(Table::Call& running, DrainOrder& order) {
  if (!running.has_written) {
    write(running, SetDraining{order.node, order.is_draining});
    return std::nullopt;
  }
  if (!directory_.directory().nodes.contains(order.node)) {
    return fail(ErrorCode::not_found, context_.node.name_of(order.node) + " has never served ranges");
  }
  return Status();
}

void Orders::write(Table::Call& running, const DirectoryCommand& command) {
  if (!std::exchange(running.is_writing, true)) {
    directory_.execute(command, service::AnswerTo::to<&Orders::on_written>(this, running.ticket));
  }
}

void Orders::on_written(std::uint64_t ticket, const service::Answer& answer) {
  if (Running* running = orders_.find(ticket); running != nullptr) {
    running->is_writing = false;
    running->has_written = answer.outcome == service::Outcome::ok;
  }
}

}  // namespace quorate::ranges
