// How a replica processes each effect of its core. The executor decides the order of the calls.

#include <algorithm>
#include <limits>
#include <utility>
#include <variant>

#include "base/assert.h"
#include "base/match.h"
#include "group/replica/replica_impl.h"

namespace quorate::group {

using namespace consensus;  // this file uses the contract's types throughout
using wal::LogOp;

namespace {

constexpr LogIndex kNoIndex{std::numeric_limits<std::uint64_t>::max()};

}  // namespace

void ReplicaImpl::process_effect(Effect& effect) {
  std::visit([this](auto& one) { process_effect(one); }, effect);
}

void ReplicaImpl::process_effect(Persist& effect) {
  if (const LogIndex fork = node_.history.is_checked ? lineage_.find_fork(effect) : LogIndex(); !fork.is_none()) {
    node_.owner.quarantine({group_, fork});  // a quorum has elected a leader that lacks this entry
    return;
  }
  std::vector<LogOp>& ops = node_.log_ops;
  ops.reserve(effect.ops.size());
  LogIndex lowest = kNoIndex;
  for (PersistOp& op : effect.ops) {
    ops.push_back(to_log_op(op, lowest));
  }
  if (lowest != kNoIndex) {
    durable_.on_write(effect.write_seq, lowest);
  }
  if (std::optional<LogOp> note = node_.history.is_checked ? lineage_.next_commit_note() : std::nullopt) {
    ops.push_back(std::move(*note));
  }
  stages_.on_write(effect.write_seq);
  write_log_repair();
  node_.log.append(group_, effect.write_seq, std::move(ops));
  ops.clear();
  const auto reset =
      std::ranges::find_if(effect.ops, [](const PersistOp& op) { return std::holds_alternative<ResetTo>(op); });
  if (reset != effect.ops.end()) {
    incoming_.installing = effect.write_seq;
    adopt(std::get<ResetTo>(*reset).snapshot);
  }
}

void ReplicaImpl::on_loss_repaired() {
  events_.on_loss_repaired();
  drop_old_files();
  if (const Status dropped = receiver_.drop_others(); !dropped) {
    node_.owner.on_fatal(dropped.error());
  }
}

LogOp ReplicaImpl::to_log_op(PersistOp& op, LogIndex& lowest) {
  const auto touches = [&lowest](LogIndex index) { lowest = index < lowest ? index : lowest; };
  return std::visit(
      Match{[](SetState& one) { return LogOp{.kind = LogOp::Kind::set_state, .blob = std::move(one.blob)}; },
            [this, &touches](Put& one) {
              touches(one.entry.id.index);
              if (std::exchange(last_put_term_, one.entry.id.term) != one.entry.id.term) {
                exchange_.on_changed();
              }
              throttle_.on_appended(one.entry.id.index, one.entry.payload.size());
              if (one.entry.kind == EntryKind::command) {
                node_.meter.note_request(one.entry.payload.size());
              }
              return LogOp{
                  .kind = LogOp::Kind::put,
                  .entry = {one.entry.id, static_cast<std::uint8_t>(one.entry.kind), std::move(one.entry.payload)}};
            },
            [this, &touches](TruncateFrom& one) {
              QUORATE_ASSERT(one.index > applier_.applied(), "applied entries are never truncated", group_, one.index,
                             applier_.applied());
              touches(one.index);
              return LogOp{.kind = LogOp::Kind::truncate_from, .entry = {.id = {one.index, Term()}}};
            },
            [this](DiscardBelow& one) {
              QUORATE_ASSERT(one.id.index > log_.discarded().index, "the discarded index only rises", group_,
                             one.id.index, log_.discarded().index);
              log_.discard_through(one.id, std::move(one.membership));
              throttle_.on_discarded(one.id.index);
              lineage_.on_min_match(core_->status().min_match);
              return LogOp{.kind = LogOp::Kind::discard_below,
                           .entry = {.id = one.id},
                           .blob = encode_log_base(log_.base_membership(), lineage_up_to(one.id))};
            },
            [this, &touches](ResetTo& one) {
              touches(LogIndex(1));
              if (one.keeps_later) {
                log_.discard_through(one.snapshot, one.membership);
              } else {
                log_.reset_to(one.snapshot, one.membership);
              }
              lineage_.reset(std::exchange(incoming_.lineage, {}).up_to(one.snapshot), one.snapshot);
              exchange_.on_changed();
              throttle_.on_discarded(one.snapshot.index);
              return LogOp{.kind = one.keeps_later ? LogOp::Kind::discard_below : LogOp::Kind::reset_to,
                           .entry = {.id = one.snapshot},
                           .generation = one.generation,
                           .blob = encode_log_base(one.membership, lineage_up_to(one.snapshot))};
            },
            [](SetCell& one) {
              return LogOp{.kind = LogOp::Kind::set_cell, .key = std::move(one.key), .blob = std::move(one.blob)};
            }},
      op);
}

void ReplicaImpl::process_effect(Send& effect) { outbox_.send(std::move(effect), /*is_new=*/is_proposing_); }

void ReplicaImpl::process_effect(Commit& effect) {
  const std::size_t awaited = node_.history.is_checked ? former_voters().size() : 0;
  if (lineage_.on_commit(effect.up_to)) {
    lineage_.on_min_match(core_->status().min_match);
    exchange_.on_changed();
  }
  // A recovery waits for a removed voter until it knows of this commit, and that voter may soon be gone.
  if (awaited > 0 && former_voters().size() < awaited) {
    lineage_.hasten_commit_note();
    write_commit_note();
  }
  stages_.on_commit(effect.up_to);
  applier_.commit(effect.up_to);
  apply();
}

void ReplicaImpl::process_effect(Appended& effect) {
  proposals_.on_appended(effect.request_id, effect.id);
  stages_.on_appended(effect.id.index);
}

void ReplicaImpl::process_effect(Dropped& effect) {
  if (effect.refusal != ReconfigureRefusal::none) {
    proposals_.on_dropped(effect.request_id);
    events_.on_reconfiguration_refused(effect.request_id, effect.refusal);
    return;
  }
  request_ids_.clear();
  if (!reads_.on_dropped(effect.request_id, request_ids_)) {
    proposals_.on_dropped(effect.request_id);
    request_ids_.push_back(effect.request_id);
  }
  for (const RequestId request_id : request_ids_) {
    events_.on_dropped(request_id, effect.outcome);
  }
}

void ReplicaImpl::process_effect(ServeRead& effect) {
  if (!reads_.on_serve(effect.request_id, effect.index)) {
    return;
  }
  if (effect.index > applier_.applied()) {
    trace("group.read_waits", effect.index.value() - applier_.applied().value());
  }
  serve_reads();
}

void ReplicaImpl::process_effect(SendSnapshot& effect) { source_.send(effect.to, effect.min_index); }

void ReplicaImpl::process_effect(ConfigurationChanged& effect) {
  node_.owner.on_configuration_changed(group_, effect);
  events_.on_configuration_changed(effect);
  log_.on_membership(effect.id.index, std::move(effect.membership));
}

void ReplicaImpl::process_effect(SetTimer& effect) { timers_.set(effect); }

void ReplicaImpl::process_effect(CancelTimer& effect) {
  timers_.cancel(effect.kind);
  may_be_idle_ = true;
}

void ReplicaImpl::process_effect(RoleChanged& effect) {
  if (effect.from == Role::leader && effect.to != Role::leader) {
    proposals_.release_bytes();
    stages_.on_leadership_lost();
    sender_.cancel_all();
    source_.cancel_openings();
  }
  if (proposals_.has_batch()) {
    drop_batch();
  }
  exchange_.on_changed();
  if (!effect.leader.is_none()) {
    exchange_.on_leader_known();
  }
  trace("group.role_changed", effect.term.value());
  events_.on_role_changed(effect);
}

void ReplicaImpl::process_effect(Trace& effect) { node_.traces.trace(effect.event); }

}  // namespace quorate::group
