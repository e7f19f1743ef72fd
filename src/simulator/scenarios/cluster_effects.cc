// Handles a replica's effects: updates its disk, the network, and the state that the invariants are checked against.

#include <algorithm>
#include <utility>

#include "base/match.h"
#include "simulator/scenarios/cluster.h"
#include "simulator/scenarios/describe.h"

namespace quorate::scenarios {

using namespace consensus;  // NOLINT(google-build-using-namespace)

namespace {

std::string milliseconds(Duration duration) {
  return std::to_string(static_cast<std::uint64_t>(duration.count() / 1'000'000));
}

}  // namespace

void Cluster::run_effects(NodeId id, Node& node) {
  std::vector<Effect> effects;
  std::vector<Effect> ready;
  node.core->take_effects(effects);
  node.executor.admit(effects, ready);
  for (const Effect& effect : ready) {
    handle_effect(id, node, effect);
  }
  if (!protocol_.keeps_log()) {
    take_outcomes(id, node);
  }
  if (node.loss.kind != Loss::Kind::none && node.core->status().loss.kind == Loss::Kind::none && !node.repaired) {
    node.repaired = node.unconfirmed.empty() ? WriteSeq() : node.unconfirmed.back().write_seq;
    settle_loss(node, node.unconfirmed.empty() ? WriteSeq() : node.unconfirmed.front().write_seq.previous());
  }
  if (node.applied < node.commit) {
    node.applied = node.commit;
    step(id, Applied{node.applied});
  }
  if (!node.options.manual_disk) {
    confirm(id, node, node.unconfirmed.size());
  }
}

void Cluster::handle_effect(NodeId id, Node& node, const Effect& effect) {
  if (std::string broken = checker == nullptr ? std::string() : checker->check(*this, id, effect); !broken.empty()) {
    violation(name_of(id) + " " + broken);
  }
  const auto log_event = [&](std::string text) { say(id, std::move(text)); };
  std::visit(
      Match{[&](const Persist& one) {
              std::string text = "writes";
              if (node.options.manual_disk) {
                text += " (" + std::to_string(one.write_seq.value()) + ")";
              }
              text += ": " + format_persist(one, protocol_.describe_state, protocol_.describe_cell);
              say(id, std::move(text), NodeEvent::Kind::wrote);
              for (const PersistOp& op : one.ops) {
                if (const auto* reset = std::get_if<ResetTo>(&op)) {
                  handle_reset(id, node, *reset);
                }
              }
              node.written.apply(one);
              node.unconfirmed.push_back(one);
            },
            [&](const Send& one) { handle_send(id, node, one); },
            [&](const Commit& one) { handle_commit(id, node, one.up_to); },
            [&](const Appended& one) {
              log_event("appended " + request_id_name(one.request_id) + " at " + to_text(one.id));
            },
            [&](const Dropped& one) {
              log_event("dropped " + request_id_name(one.request_id) +
                        (one.outcome == Dropped::Outcome::never ? ": no effect" : ": outcome unknown"));
            },
            [&](const ServeRead& one) { handle_read(id, one); },
            [&](const SendSnapshot& one) {
              say(id, "a snapshot of at least " + std::to_string(one.min_index.value()), NodeEvent::Kind::sent, one.to);
              snapshots.push_back({id, one.to});
            },
            [&](const InstallSnapshot& one) {
              log_event("asks " + name_of(one.from) + " for the snapshot " + to_text(one.id));
              requested_.insert({id, one.id.index});
            },
            [&](const ConfigurationChanged& one) {
              log_event("uses " + format_membership(one.membership) + " of " + to_text(one.id) +
                        (one.committed ? ", committed" : ", not committed"));
            },
            [&](const SetTimer& one) {
              node.timers.insert(one.kind);
              if (shows_timers) {
                log_event(std::string(format_timer(one.kind)) + " timer in " + milliseconds(one.min) + ".." +
                          milliseconds(one.max) + " ms");
              }
            },
            [&](const CancelTimer& one) { node.timers.erase(one.kind); },
            [&](const RoleChanged& one) {
              say(id,
                  std::string(name_of(one.to)) + " in term " + to_text(one.term) +
                      (one.leader.is_none() ? "" : ", leader " + name_of(one.leader)) + ": " + std::string(one.reason),
                  NodeEvent::Kind::role, {}, one.to);
              if (one.to == Role::leader) {
                const auto [known, is_new] = leaders_.try_emplace(one.term, id);
                if (!is_new && known->second != id) {
                  violation("two leaders in term " + to_text(one.term));
                }
              }
            },
            [&](const Trace& one) {
              trace_points_.insert(one.event.name);
              say(id,
                  std::string(one.event.name) + " " + std::to_string(one.event.a) + " " + std::to_string(one.event.b),
                  NodeEvent::Kind::trace_point);
            }},
      effect);
}

void Cluster::take_outcomes(NodeId id, Node& node) {
  std::vector<CellOutcome> outcomes;
  cells_of(*node.core).take_outcomes(outcomes);
  for (const CellOutcome& outcome : outcomes) {
    std::visit(
        Match{[&](const Chosen& one) { note_chosen(id, node, one); },
              [&](const CellReadServed& one) { note_read_of_cell(id, node, one.request_id); },
              [&](const CellRefused& one) { say(id, "dropped " + request_id_name(one.request_id) + ": no effect"); }},
        outcome);
  }
}

void Cluster::note_chosen(NodeId id, Node& node, const Chosen& chosen) {
  if (std::string broken = checker == nullptr ? std::string() : checker->check_chosen(*this, id, chosen);
      !broken.empty()) {
    violation(name_of(id) + " " + broken);
  }
  const std::string cell(chosen.cell.view());
  const std::string value(chosen.value.view());
  if (!node.known.contains(cell)) {
    say(id, "knows that " + cell + " is " + value);
  }
  if (!proposed_.contains({cell, value})) {
    violation(name_of(id) + " learns " + cell + " = " + value + ", which no client proposed");
  }
  const auto [known, is_new] = decided_.try_emplace(cell, value);
  if (!is_new && known->second != value) {
    violation(cell + " was decided as " + known->second + " and as " + value);
  }
  node.known.try_emplace(cell, value);
}

void Cluster::note_read_of_cell(NodeId id, const Node& node, RequestId request_id) {
  const std::string name = request_id_name(request_id);
  const auto known = node.known.find(name);
  say(id, "may serve " + name + ": " + (known == node.known.end() ? "nothing is decided" : known->second));
  if (known == node.known.end() && decided_at_read_.contains(request_id)) {
    violation(name_of(id) + " serves " + name + " as not decided to a read that began when it was");
  }
}

void Cluster::handle_read(NodeId id, const ServeRead& read) {
  const std::string name = request_id_name(read.request_id);
  say(id, "may serve " + name + " at " + std::to_string(read.index.value()));
  if (read.index < committed_at_read_[read.request_id]) {
    violation(name_of(id) + " serves a read at " + std::to_string(read.index.value()) + " that began when " +
              std::to_string(committed_at_read_[read.request_id].value()) + " was committed");
  }
}

void Cluster::handle_send(NodeId id, Node& node, const Send& send) {
  Packet packet{.from = id,
                .to = send.to,
                .message = send.message,
                .entries = {},
                .id = ++last_packet_id_,
                .is_urgent = send.is_urgent};
  if (send.attach) {
    const auto last = node.written.log.find(send.attach->last);
    if (last == node.written.log.end() || last->second.id.term != send.attach->last_term ||
        !node.written.log.contains(send.attach->first)) {
      say(id, describe_message(packet) + " (not sent: replaced)", NodeEvent::Kind::lost, send.to);
      step(id, SendDropped{send.to, send.attach->first, send.attach->last});
      return;
    }
    for (LogIndex at = send.attach->first; at <= send.attach->last; at = at.next()) {
      packet.entries.push_back(node.written.log.at(at));
    }
  }
  const bool is_cut = cut_links.contains({id, send.to});
  say(id, describe_message(packet) + (is_cut ? " (lost)" : ""), is_cut ? NodeEvent::Kind::lost : NodeEvent::Kind::sent,
      send.to);
  if (!is_cut) {
    network.push_back(std::move(packet));
  }
}

/// Replaces the node's state with that of the snapshot.
void Cluster::handle_reset(NodeId id, Node& node, const ResetTo& reset) {
  const EntryId& snapshot = reset.snapshot;
  const auto known = committed_.find(snapshot.index);
  if (known == committed_.end() || known->second.id != snapshot) {
    violation(name_of(id) + " installs a snapshot of " + to_text(snapshot) + ", which was not committed");
  }
  if (snapshot.index <= node.commit) {
    violation(name_of(id) + " goes back to " + to_text(snapshot) + " after " + std::to_string(node.commit.value()));
  }
  if (const auto entry = node.written.log.find(snapshot.index);
      !reset.keeps_later && entry != node.written.log.end() && entry->second.id == snapshot) {
    violation(name_of(id) + " deletes a log that has " + to_text(snapshot) + " and may have been acknowledged");
  }
  node.commit = snapshot.index;
  node.applied = snapshot.index;
}

void Cluster::handle_commit(NodeId id, Node& node, LogIndex up_to) {
  say(id, "commits " + std::to_string(up_to.value()));
  if (up_to <= node.commit) {
    violation(name_of(id) + " commits " + std::to_string(up_to.value()) + " after " +
              std::to_string(node.commit.value()));
  }
  for (LogIndex at = node.commit.next(); at <= up_to; at = at.next()) {
    const auto entry = node.written.log.find(at);
    if (entry == node.written.log.end()) {
      violation(name_of(id) + " commits " + std::to_string(at.value()) + ", which is not in its log");
      continue;
    }
    const auto [known, is_new] = committed_.try_emplace(at, entry->second);
    if (!is_new && !(known->second == entry->second)) {
      violation("index " + std::to_string(at.value()) + " was committed as " + to_text(known->second) + " and as " +
                to_text(entry->second));
    }
  }
  node.commit = std::max(node.commit, up_to);
}

}  // namespace quorate::scenarios
