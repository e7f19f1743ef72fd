#include "ranges/service/admin_command_executor.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "ranges/mvcc/key_encoding.h"
#include "ranges/service/placement_coordinator.h"

namespace quorate::ranges {
namespace {

std::string text_of_range(RangeId range) { return "range " + std::to_string(range.value()); }

std::unexpected<Error> no_such_range(RangeId range) {
  return fail(ErrorCode::not_found, "there is no " + text_of_range(range) + "; it may have been merged");
}

}  // namespace

AdminCommandExecutor::AdminCommandExecutor(Context& context, RangeTableService& range_table, const ClusterView& cluster,
                                           Splitter& splitter)
    : context_(context),
      range_table_(range_table),
      cluster_(cluster),
      splitter_(splitter),
      commands_(context.admin_command_options(), Table::OnSweep::to<&AdminCommandExecutor::on_sweep>(this)) {}

Ticket AdminCommandExecutor::add(AdminCommand command, Instant deadline, Callback<const Status&> to) {
  if (auto* split = std::get_if<SplitCommand>(&command)) {
    std::ranges::sort(split->keys, std::greater());  // keys are consumed from the back
    split->keys.erase(std::ranges::unique(split->keys).begin(), split->keys.end());
  }
  const Ticket ticket = commands_.add({std::move(command)}, deadline, to).ticket;
  commands_.sweep_at(context_.now());
  return ticket;
}

void AdminCommandExecutor::on_sweep(std::uint64_t, Table::Call& running, CallStatus status) {
  if (status != CallStatus::pending) {
    commands_.finish(
        running, fail(ErrorCode::busy, status == CallStatus::stopped ? "this node is stopping" : running.waits_for));
  } else if (End end = std::visit([&](auto& command) { return advance(running, command); }, running.command)) {
    commands_.finish(running, std::move(*end));
  }
}

AdminCommandExecutor::End AdminCommandExecutor::advance(Table::Call& running, SplitCommand& command) {
  std::vector<std::string>& keys = command.keys;
  const auto& entries = range_table_.table().ranges;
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
       key != keys.rend() && inside.size() < Splitter::kMaxKeys && range->descriptor->contains(*key); ++key) {
    if (key->size() > kMaxKeyBytes) {
      return fail(ErrorCode::invalid, "a split key has " + std::to_string(key->size()) + " bytes; the limit is " +
                                          std::to_string(kMaxKeyBytes));
    }
    if (context_.options.kind == KeySpaceKind::transactional && !mvcc::can_begin_range(*key)) {
      return fail(ErrorCode::invalid, "a key to split at must be one encoded key of 1 to " +
                                          std::to_string(mvcc::kMaxUserKeyBytes) + " bytes");
    }
    inside.push_back(Buffer::copy_of(*key));
  }
  running.repeat_at = context_.now() + context_.election_timeout / 4;
  splitter_.split(*range->descriptor, std::move(inside), command.is_manual);
  return std::nullopt;
}

AdminCommandExecutor::End AdminCommandExecutor::advance(Table::Call& running, StepCommand& command) {
  const bool has_begun = running.repeat_at != Instant();
  if (const Status valid = has_begun ? Status() : check(command.step); !valid) {
    return valid;
  }
  if (is_done(command.step, range_table_.table(), cluster_)) {
    return Status();
  }
  const RangeEntry* entry = range_table_.table().find(command.step.range);
  if (entry == nullptr) {
    return no_such_range(command.step.range);
  }
  const Descriptor& range = entry->descriptor;
  for (const NodeId node : command.step.voters) {
    if (!range.has_voter(node) && context_.node.may_be_unlisted(node)) {
      return fail(ErrorCode::invalid, context_.node.name_of(node) + " is not in the members file, and will be removed");
    }
    if (!range.has_voter(node) && !context_.node.member_sync().members().status().membership.contains(node)) {
      return fail(ErrorCode::invalid, context_.node.name_of(node) + " was removed from the cluster");
    }
    if (!range.has_voter(node) && !has_begun && std::ranges::count(cluster_.set_aside_on(node), range.id) > 0) {
      return fail(ErrorCode::invalid, context_.node.name_of(node) + " has set an earlier replica of the range aside");
    }
  }
  if (command.step.kind == Step::Kind::move && range.is_steady()) {
    const auto is_expected = [&](NodeId voter) {
      return std::ranges::count(running.first_voters, voter) + std::ranges::count(command.step.voters, voter) > 0;
    };
    if (running.first_voters.empty()) {
      running.first_voters = range.voters;
    } else if (!std::ranges::all_of(range.voters, is_expected)) {
      return fail(ErrorCode::invalid, "another move has changed the voters of " + text_of_range(range.id));
    }
  }
  if (context_.now() >= running.repeat_at) {
    running.repeat_at = context_.now() + context_.election_timeout / 2;
    range_table_.send(range_table_.leader(), AdoptStep{command.step});
  }
  return std::nullopt;
}

Status AdminCommandExecutor::check_is_up(NodeId node) const {
  if (!range_table_.table().nodes.contains(node) || cluster_.health_of(node) != NodeView::Health::up) {
    return fail(ErrorCode::invalid, context_.node.name_of(node) + " does not serve ranges now");
  }
  return {};
}

Status AdminCommandExecutor::check(const Step& step) const {
  const RangeEntry* entry = range_table_.table().find(step.range);
  if (entry == nullptr) {
    return no_such_range(step.range);
  }
  const Descriptor& range = entry->descriptor;
  if (step.kind == Step::Kind::lead) {
    if (!range.has_voter(step.leader)) {
      return fail(ErrorCode::invalid,
                  context_.node.name_of(step.leader) + " is not a voter of " + text_of_range(range.id));
    }
    return check_is_up(step.leader);
  }
  if (step.kind == Step::Kind::move) {
    if (step.voters.empty() || std::ranges::adjacent_find(step.voters, std::greater_equal()) != step.voters.end()) {
      return fail(ErrorCode::invalid, "a range needs at least one voter, and no node twice");
    }
    for (const NodeId node : step.voters) {
      if (!range.has_voter(node)) {
        QUORATE_TRY(check_is_up(node));
      }
    }
    return {};
  }
  const RangeEntry* source = range_table_.table().find(step.source);
  if (source == nullptr) {
    return no_such_range(step.source);
  }
  if (range.end.empty() || source->descriptor.start != range.end) {
    return fail(ErrorCode::invalid,
                text_of_range(step.source) + " is not the right neighbour of " + text_of_range(range.id));
  }
  const std::uint64_t max = context_.options.placement.merge_max_bytes;
  if (const std::uint64_t size = cluster_.view_of(source->descriptor).size_bytes; size > max) {
    return fail(ErrorCode::invalid, text_of_range(step.source) + " has " + std::to_string(size) +
                                        " bytes; the limit for a merge is " + std::to_string(max));
  }
  return {};
}

AdminCommandExecutor::End AdminCommandExecutor::advance(Table::Call& running, DrainCommand& command) {
  if (!running.has_written) {
    write(running, SetDraining{command.node, command.is_draining});
    return std::nullopt;
  }
  if (!range_table_.table().nodes.contains(command.node)) {
    return fail(ErrorCode::not_found, context_.node.name_of(command.node) + " has never served ranges");
  }
  return Status();
}

AdminCommandExecutor::End AdminCommandExecutor::advance(Table::Call& running, AcknowledgeRollbackCommand& /*command*/) {
  if (!running.has_written) {
    write(running, NoteRollback{});
    return std::nullopt;
  }
  return Status();
}

void AdminCommandExecutor::write(Table::Call& running, const RangeTableCommand& command) {
  if (!std::exchange(running.is_writing, true)) {
    range_table_.propose(command,
                         service::ResponseCallback::to<&AdminCommandExecutor::on_written>(this, running.ticket));
  }
}

void AdminCommandExecutor::on_written(std::uint64_t ticket, const service::Response& response) {
  if (Running* running = commands_.find(ticket); running != nullptr) {
    running->is_writing = false;
    running->has_written = response.outcome == service::Outcome::ok;
  }
}

}  // namespace quorate::ranges
