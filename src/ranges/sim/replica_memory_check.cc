#include "ranges/sim/replica_memory_check.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "group/range_groups.h"
#include "group/state_machine/command.h"
#include "ranges/sim/event_text.h"

namespace quorate::ranges::simulated {
namespace {

std::string name_of(const sim::ReplicaId& replica) {
  return text_of(replica.id()) + " " + text_of(range_of(replica.group));
}

}  // namespace

std::vector<Logged> ReplicaMemoryCheck::commands_after(const sim::ReplicaId& replica, LogIndex applied) const {
  std::vector<Logged> logged;
  for (LogIndex index = applied.next(); index <= logs_.last_of(replica).index; index = index.next()) {
    if (const auto found = commands_.find({replica.group, index, logs_.term_at(replica, index)});
        found != commands_.end()) {
      const group::Command command = *group::decode_command(found->second.view());
      logged.push_back({index, command.header.time, *decode_request(found->second.slice_of(command.request))});
    }
  }
  return logged;
}

void ReplicaMemoryCheck::on_core_start(const sim::ReplicaId& replica, const consensus::CoreConfig& /*config*/,
                                       const consensus::PersistedState& /*state*/) {
  replicas_[replica].written.clear();
  replicas_[replica].is_starting = true;
}

void ReplicaMemoryCheck::check_start(const sim::ReplicaId& name, Replica& replica,
                                     const consensus::CoreStatus& status) {
  const bool has_loss = status.loss.kind != consensus::Loss::Kind::none;
  const auto describe = [&] {
    std::string loss_text;
    if (status.loss.kind == consensus::Loss::Kind::promises) {
      loss_text = ", and has lost its promises";
    } else if (has_loss) {
      loss_text = ", and has lost it up to " + std::to_string(status.loss.end.index.value());
    }
    return name_of(name) + " starts in term " + std::to_string(status.term.value()) + " with a log up to " +
           std::to_string(status.last.value()) + (status.uncertain_tail ? ", whose end is uncertain" : "") + loss_text;
  };
  if (cluster_.is_verbose()) {
    cluster_.log_event(describe());
  }
  if (status.loss.kind == consensus::Loss::Kind::promises || status.uncertain_tail) {
    replica.durable = {};
  } else if (status.term < replica.durable.term ||
             std::max(status.last, status.loss.end.index) < replica.durable.committed) {
    cluster_.fail("RG-5: " + describe() + ", but it had term " + std::to_string(replica.durable.term.value()) +
                  " and committed entries up to " + std::to_string(replica.durable.committed.value()));
  }
}

void ReplicaMemoryCheck::on_core_effect(const sim::ReplicaId& name, const consensus::Effect& effect,
                                        const consensus::Core& core) {
  if (!group::is_range(name.group)) {
    return;
  }
  Replica& replica = replicas_[name];
  if (std::exchange(replica.is_starting, false)) {
    check_start(name, replica, core.status());
  }
  if (cluster_.is_verbose()) {
    log_event(name, effect);
  }
  if (const auto* persist = std::get_if<consensus::Persist>(&effect)) {
    for (const consensus::PersistOp& op : persist->ops) {
      if (const auto* put = std::get_if<consensus::Put>(&op); put && put->entry.kind == consensus::EntryKind::command) {
        commands_.try_emplace({name.group, put->entry.id.index, put->entry.id.term}, put->entry.payload);
      }
    }
    const consensus::CoreStatus now = core.status();
    const bool has_term = std::ranges::any_of(
        persist->ops, [](const consensus::PersistOp& op) { return std::holds_alternative<consensus::SetState>(op); });
    replica.written.push_back(
        {persist->write_seq, has_term ? now.term : Term(), std::min(now.commit, logs_.last_of(name).index)});
  }
}

void ReplicaMemoryCheck::on_core_durable(const sim::ReplicaId& name, WriteSeq write_seq) {
  Replica& replica = replicas_[name];
  for (; !replica.written.empty() && replica.written.front().write_seq <= write_seq; replica.written.pop_front()) {
    replica.durable.term = std::max(replica.durable.term, replica.written.front().term);
    replica.durable.committed = std::max(replica.durable.committed, replica.written.front().committed);
  }
}

void ReplicaMemoryCheck::log_event(const sim::ReplicaId& replica, const consensus::Effect& effect) const {
  if (const auto* role = std::get_if<consensus::RoleChanged>(&effect)) {
    cluster_.log_event(name_of(replica) + " is " + std::string(consensus::name_of(role->to)) + " in term " +
                       std::to_string(role->term.value()) + ": " + std::string(role->reason));
  } else if (const auto* send = std::get_if<consensus::Send>(&effect)) {
    if (const std::string text = printer_->describe_message(send->message.view()); !text.empty()) {
      cluster_.log_event(name_of(replica) + " -> " + text_of(send->to) + ": " + text);
    }
  }
}

}  // namespace quorate::ranges::simulated
