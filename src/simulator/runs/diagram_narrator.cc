#include "simulator/runs/diagram_narrator.h"

#include <utility>

namespace quorate::sim {
namespace {

using scenarios::format_persist;
using scenarios::NodeEvent;
using scenarios::to_text;

constexpr std::size_t kTimeWidth = 12;

std::vector<NodeId> node_ids(std::uint32_t count) {
  std::vector<NodeId> ids;
  for (std::uint32_t i = 1; i <= count; ++i) {
    ids.emplace_back(i);
  }
  return ids;
}

std::string format_time(Instant at) {
  const auto microseconds = at.time_since_epoch().count() / 1000;
  std::string decimals = std::to_string(1000 + microseconds % 1000).substr(1);
  std::string text = std::to_string(microseconds / 1000) + "." + decimals + " ms";
  text.insert(0, text.size() < kTimeWidth ? kTimeWidth - text.size() : 0, ' ');
  return text + "  ";
}

}  // namespace

void DiagramNarrator::Kept::apply(const consensus::Persist& write) {
  for (const consensus::PersistOp& op : write.ops) {
    if (const auto* small = std::get_if<consensus::SetState>(&op)) {
      state = small->blob;
    } else if (const auto* put = std::get_if<consensus::Put>(&op)) {
      log[put->entry.id.index] = put->entry.id.term;
    } else if (const auto* cut = std::get_if<consensus::TruncateFrom>(&op)) {
      log.erase(log.lower_bound(cut->index), log.end());
    } else if (const auto* discard = std::get_if<consensus::DiscardBelow>(&op)) {
      log.erase(log.begin(), log.upper_bound(discard->id.index));
      base = discard->id;
    } else if (const auto* reset = std::get_if<consensus::ResetTo>(&op)) {
      log.clear();
      base = reset->snapshot;
    }
  }
}

DiagramNarrator::DiagramNarrator(const EventQueue& queue, const RunPrinter& scenario, std::uint32_t nodes,
                                 GroupId lane_group, std::uint32_t groups)
    : Narrator(queue, scenario.print),
      scenario_(scenario),
      lane_group_(lane_group),
      has_one_group_(groups == 1),
      diagram_(node_ids(nodes), scenario.print) {
  diagram_.draw_legend();
  if (!has_one_group_) {
    diagram_.say("lanes show the roles in group " + std::to_string(lane_group.value()) +
                 (groups == 0 ? "" : " of " + std::to_string(groups)));
  }
  diagram_.say("");
}

std::string DiagramNarrator::format_group(GroupId group) const {
  return has_one_group_ ? "" : "[g" + std::to_string(group.value()) + "] ";
}

void DiagramNarrator::log_event(NodeEvent::Kind kind, const ReplicaId& replica, std::string text, NodeId other) {
  diagram_.draw({.kind = kind,
                 .node = NodeId(replica.node),
                 .other = other,
                 .text = format_group(replica.group) + std::move(text)},
                format_time(queue_.now()));
}

void DiagramNarrator::say(const std::string& text) { diagram_.draw({.text = text}, format_time(queue_.now())); }

void DiagramNarrator::say_of(const ReplicaId& replica, const std::string& text) {
  log_event(NodeEvent::Kind::said, replica, text);
}

void DiagramNarrator::on_core_start(const ReplicaId& replica, const consensus::CoreConfig& /*config*/,
                                    const consensus::PersistedState& state) {
  Kept& kept = kept_[replica];
  kept = {.state = state.state, .base = state.discarded, .log = {}};
  for (const consensus::PersistedState::Slot& slot : state.log) {
    kept.log[slot.id.index] = slot.id.term;
  }
  writes_.erase(replica);
  log_event(NodeEvent::Kind::began, replica, "starts; its disk holds " + format_disk(replica));
}

void DiagramNarrator::on_core_effect(const ReplicaId& replica, const consensus::Effect& effect,
                                     const consensus::Core& /*core*/) {
  if (const auto* write = std::get_if<consensus::Persist>(&effect)) {
    log_event(NodeEvent::Kind::wrote, replica,
              "writes (" + std::to_string(write->write_seq.value()) +
                  "): " + format_persist(*write, scenario_.describe_state, scenario_.describe_cell));
    writes_[replica].push_back(*write);
  } else if (const auto* send = std::get_if<consensus::Send>(&effect)) {
    std::string text = scenario_.describe_message(send->message.view());
    if (text.empty()) {
      return;
    }
    if (send->attach) {
      text +=
          ", with " + std::to_string(send->attach->first.value()) + ".." + std::to_string(send->attach->last.value());
    }
    const bool awaits_write = !send->after.is_none() && !writes_[replica].empty() &&
                              writes_[replica].back().write_seq >= send->after &&
                              writes_[replica].front().write_seq <= send->after;
    if (awaits_write) {
      text += ", after write " + std::to_string(send->after.value());
    }
    log_event(NodeEvent::Kind::sent, replica, std::move(text), send->to);
  } else if (const auto* commit = std::get_if<consensus::Commit>(&effect)) {
    log_event(NodeEvent::Kind::said, replica, "commits " + std::to_string(commit->up_to.value()));
  } else if (const auto* change = std::get_if<consensus::RoleChanged>(&effect)) {
    diagram_.draw({.kind = replica.group == lane_group_ ? NodeEvent::Kind::role : NodeEvent::Kind::said,
                   .node = NodeId(replica.node),
                   .role = change->to,
                   .text = format_group(replica.group) + std::string(name_of(change->to)) + " in term " +
                           std::to_string(change->term.value()) +
                           (change->leader.is_none() ? "" : ", leader " + scenarios::name_of(change->leader)) + ": " +
                           std::string(change->reason)},
                  format_time(queue_.now()));
  } else if (const auto* point = std::get_if<consensus::Trace>(&effect)) {
    log_event(
        NodeEvent::Kind::trace_point, replica,
        std::string(point->event.name) + " " + std::to_string(point->event.a) + " " + std::to_string(point->event.b));
  }
}

void DiagramNarrator::on_core_chosen(const ReplicaId& replica, const consensus::Chosen& chosen,
                                     const consensus::Core& /*core*/) {
  log_event(NodeEvent::Kind::said, replica,
            "knows that " + std::string(chosen.cell.view()) + " is " + std::string(chosen.value.view()));
}

void DiagramNarrator::on_core_receive(const ReplicaId& replica, const consensus::Receive& receive) {
  std::string text = scenario_.describe_message(receive.message);
  if (text.empty()) {
    return;
  }
  if (!receive.entries.empty()) {
    text += ", with " + std::to_string(receive.entries.front().id.index.value()) + ".." +
            std::to_string(receive.entries.back().id.index.value());
  }
  log_event(NodeEvent::Kind::arrived, replica, std::move(text), receive.from);
}

void DiagramNarrator::on_core_durable(const ReplicaId& replica, WriteSeq write_seq) {
  std::deque<consensus::Persist>& writes = writes_[replica];
  while (!writes.empty() && writes.front().write_seq <= write_seq) {
    kept_[replica].apply(writes.front());
    writes.pop_front();
  }
  log_event(NodeEvent::Kind::durable, replica, "write " + std::to_string(write_seq.value()) + " is durable");
}

void DiagramNarrator::on_fault(Fault fault, std::uint32_t host) {
  diagram_.draw({.node = NodeId(host), .text = "FAULT " + std::string(fault_name(fault))}, format_time(queue_.now()));
}

void DiagramNarrator::on_process_ended(NodeId member) {
  for (auto& [replica, kept] : kept_) {
    if (replica.id() == member && std::exchange(kept.is_running, false)) {
      log_event(NodeEvent::Kind::ended, replica, "stops; its disk keeps at least " + format_disk(replica));
    }
  }
}

void DiagramNarrator::on_run_ended() {
  diagram_.flush();
  for (const auto& [replica, kept] : kept_) {
    diagram_.say("disk of n" + std::to_string(replica.node) + ": " + format_group(replica.group) +
                 format_disk(replica));
  }
}

/// Formats the durable content of a replica's disk, such as "term 2 vote n3, log [..7@1] 8..20@1 21@2".
std::string DiagramNarrator::format_disk(const ReplicaId& replica) {
  const Kept& kept = kept_[replica];
  std::string text = scenario_.describe_state(kept.state.view()) + ", log";
  if (!kept.base.index.is_none()) {
    text += " [.." + to_text(kept.base) + "]";
  }
  for (auto first = kept.log.begin(); first != kept.log.end();) {
    auto last = first;
    auto next = std::next(first);
    while (next != kept.log.end() && next->second == first->second && next->first == last->first.next()) {
      last = next++;
    }
    text += " " + (first == last ? "" : std::to_string(first->first.value()) + "..") +
            to_text(EntryId{last->first, last->second});
    first = next;
  }
  return text;
}

}  // namespace quorate::sim
