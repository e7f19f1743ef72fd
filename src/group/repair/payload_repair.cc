#include "group/repair/payload_repair.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/match.h"

namespace quorate::group {
void PayloadRepair::lacks(GroupId group, std::vector<wal::LogEntry> entries, bool ids_identify_prefix,
                          std::vector<NodeId> members) {
  QUORATE_ASSERT(!entries.empty(), "a repair needs a missing payload", group);
  Gap& gap = gaps_[group];
  gap.missing = entries.size();
  gap.ids_identify_prefix = ids_identify_prefix;
  gap.members = std::move(members);
  gap.is_there.assign(entries.size(), false);
  gap.entries = std::move(entries);
}

void PayloadRepair::start() {
  if (!gaps_.empty()) {
    timer_.cancel();
    resend_request(0);
  }
}

void PayloadRepair::stop() {
  is_stopped_ = true;
  gaps_.clear();
  pending_requests_.clear();
  timer_.cancel();
}

// ---- payloads that this node lacks ----------------------------------------------------------------------------

void PayloadRepair::resend_request(std::uint64_t) {
  ++rounds_;
  end_repaired();
  finish_not_needed();
  if (gaps_.empty() || is_stopped_) {
    return;
  }
  for (const peer::LinkStatus& link : node_.mesh->links()) {
    if (link.up) {
      on_peer_up(link.node);
    }
  }
  timer_.arm(node_.clock.now() + intervals_.retry_interval);
}

void PayloadRepair::on_peer_up(NodeId node) {
  constexpr std::uint64_t kRoundsForOthers = 32;
  for (auto& [group, gap] : gaps_) {
    if (gap.members.empty() || std::ranges::count(gap.members, node) > 0 || rounds_ % kRoundsForOthers == 0) {
      ask(node, group, gap);
    }
  }
}

/// The payloads of an earlier request may be on their way, so a probe precedes each further request.
void PayloadRepair::ask(NodeId node, GroupId group, Gap& gap) {
  const auto requests = gap.requests.find(node);
  if (requests == gap.requests.end()) {
    send_request(node, group, gap);
  } else if (gap.missing > 0) {
    static_cast<void>(send(node, group, PayloadProbe{requests->second}));
  }
}

void PayloadRepair::handle_sent(NodeId from, GroupId group, const PayloadsSent& sent) {
  const auto gap = gaps_.find(group);
  if (gap == gaps_.end()) {
    return;
  }
  const auto requests = gap->second.requests.find(from);
  if (requests != gap->second.requests.end() && requests->second == sent.request) {
    send_request(from, group, gap->second);
  }
}

/// Requests the missing payloads with the highest indexes, so that a snapshot that covers the request's last entry
/// covers all missing payloads.
void PayloadRepair::send_request(NodeId node, GroupId group, Gap& gap) {
  PayloadRequest question{.entries = {}, .accepts_snapshot = true};
  for (std::size_t i = gap.entries.size(); i > 0 && question.entries.size() < kMaxEntriesPerRequest; --i) {
    if (!gap.is_there[i - 1]) {
      question.entries.push_back(gap.entries[i - 1].id);
    }
  }
  std::ranges::reverse(question.entries);
  if (!question.entries.empty() && send(node, group, question)) {
    ++gap.requests[node];
    trace("group.payloads_asked", group, question.entries.size());
  }
}

/// Verifies a received payload and writes its entry to the log again. The entry keeps its index and term; only its
/// position on disk changes, as when the WAL moves an old record to a newer segment.
void PayloadRepair::handle_response(NodeId from, GroupId group, const PayloadResponse& response) {
  const auto gap = gaps_.find(group);
  if (gap == gaps_.end()) {
    return;
  }
  std::vector<wal::LogEntry>& entries = gap->second.entries;
  const auto at = std::ranges::lower_bound(entries, response.entry.index, {},
                                           [](const wal::LogEntry& entry) { return entry.id.index; });
  const auto index = static_cast<std::size_t>(at - entries.begin());
  if (at == entries.end() || at->id != response.entry || gap->second.is_there[index]) {
    return;  // a duplicate response
  }
  if (!node_.log.is_payload_of(group, response.entry, response.payload.view())) {
    trace("group.payload_refused", group, from.value());
    return;
  }
  at->payload = Buffer::copy_of(response.payload.view());
  gap->second.is_there[index] = true;
  gap->second.not_needed_since.reset();
  --gap->second.missing;
  node_.log.append(group, WriteSeq(0), {{.kind = wal::LogOp::Kind::put, .entry = *at}});
  gap->second.last_frame = node_.log.added_frames();
  trace("group.payload_repaired", group, response.entry.index.value());
  if (gap->second.missing > 0 && (entries.size() - gap->second.missing) % kMaxEntriesPerRequest == 0) {
    ask(from, group, gap->second);  // the previous request has been served in full, so request more
  }
}

bool PayloadRepair::Gap::ends_by(LogIndex index) const {
  for (std::size_t i = entries.size(); i > 0; --i) {
    if (!is_there[i - 1]) {
      return entries[i - 1].id.index <= index;
    }
  }
  return false;
}

/// Returns true to accept a snapshot, ending at `id`, in place of the missing payloads. Refuses it if the local log
/// lacks the entry `id`: the sender is then ahead, so it can win this replica's vote and repair it as leader. That does
/// not work in protocols that accept each index separately, where a replica that lost data must not vote. There, any
/// snapshot that covers the missing payloads is accepted.
bool PayloadRepair::on_snapshot_offered(GroupId group, EntryId id) {
  const auto gap = gaps_.find(group);
  if (gap == gaps_.end() || !gap->second.ends_by(id.index)) {
    return false;
  }
  if (gap->second.ids_identify_prefix && node_.log.term_of(group, id.index) != id.term) {
    handle_not_needed(group);
    return false;
  }
  gap->second.not_needed_since.reset();
  return true;
}

/// Uses a received snapshot in place of the missing payloads. The log and the records end up as if this replica had
/// itself applied and discarded the entries that the snapshot covers. `base` is the result of encode_log_base().
bool PayloadRepair::replace_payloads(GroupId group, const consensus::SnapshotReceived& snapshot, Buffer base) {
  const auto found = gaps_.find(group);
  if (found == gaps_.end() || !found->second.ends_by(snapshot.id.index)) {
    return false;
  }
  Gap& gap = found->second;
  node_.log.append(group, WriteSeq(0),
                   {{.kind = wal::LogOp::Kind::discard_below,
                     .entry = {.id = snapshot.id},
                     .generation = snapshot.generation,
                     .blob = std::move(base)}});
  gap.last_frame = node_.log.added_frames();
  std::erase_if(gap.entries, [&snapshot](const wal::LogEntry& entry) { return entry.id.index <= snapshot.id.index; });
  gap.is_there.assign(gap.entries.size(), true);
  gap.missing = 0;
  gap.snapshot = snapshot;
  trace("group.payloads_replaced", group, snapshot.id.index.value());
  return true;
}

/// Returns the first group whose gap satisfies `condition`. Callers use it instead of iterating over `gaps_`, because
/// their callbacks may stop the node and clear that map.
template <class Condition>
std::optional<GroupId> PayloadRepair::find_gap(Condition condition) const {
  const auto found = std::ranges::find_if(gaps_, [&condition](const auto& one) { return condition(one.second); });
  return found == gaps_.end() ? std::nullopt : std::optional(found->first);
}

void PayloadRepair::end_repaired() {
  const auto is_whole = [this](const Gap& gap) {
    return gap.missing == 0 && node_.log.durable_frames() >= gap.last_frame;
  };
  while (const std::optional<GroupId> group = find_gap(is_whole)) {
    const Gap gap = std::move(gaps_.extract(*group).mapped());
    trace("group.log_repaired", *group, gap.entries.size());
    owner_.on_repaired(*group, gap.entries, gap.snapshot);
  }
}

void PayloadRepair::handle_not_needed(GroupId group) {
  if (const auto gap = gaps_.find(group); gap != gaps_.end() && !gap->second.not_needed_since) {
    gap->second.not_needed_since = node_.clock.now();
  }
}

/// Gives up on missing payloads if no payload has arrived within the timeout after a PayloadNotNeeded. That message
/// means that the other members can proceed without the payloads, and can restore this replica later.
void PayloadRepair::finish_not_needed() {
  for (auto& [group, gap] : gaps_) {
    if (owner_.receives_snapshot(group)) {
      // Keep waiting while another node is sending a snapshot. An earlier PayloadNotNeeded may be wrong: its sender may
      // not have noticed yet that the group has lost its leader.
      gap.not_needed_since.reset();
    }
  }
  const auto is_given_up = [this](const Gap& gap) {
    return gap.missing > 0 && gap.not_needed_since && node_.clock.now() - *gap.not_needed_since >= intervals_.timeout;
  };
  while (const std::optional<GroupId> group = find_gap(is_given_up)) {
    gaps_.erase(*group);
    trace("group.repair_needless", *group, 0);
    owner_.on_not_needed(*group);
  }
}

void PayloadRepair::on_message(NodeId from, GroupId group, const PayloadRepairMessage& message) {
  if (is_stopped_) {
    return;
  }
  std::visit(Match{[&](const PayloadRequest& one) { respond(from, group, one); },
                   [&](const PayloadResponse& one) { handle_response(from, group, one); },
                   [&](const PayloadProbe& one) { handle_probe(from, group, one); },
                   [&](const PayloadsSent& one) { handle_sent(from, group, one); },
                   [&](const PayloadNotNeeded&) { handle_not_needed(group); }},
             message);
}

// ---- payloads that other nodes lack -----------------------------------------------------------------------

void PayloadRepair::respond(NodeId from, GroupId group, const PayloadRequest& question) {
  for (const EntryId& entry : question.entries) {
    const PendingRequest requested{from, group, entry, question.accepts_snapshot, entry == question.entries.back()};
    if (node_.log.term_of(group, entry.index) == entry.term) {
      const bool is_owed = std::ranges::any_of(pending_requests_, [&](const PendingRequest& pending) {
        return pending.to == from && pending.group == group && pending.entry == entry;
      });
      if (!is_owed && pending_requests_.size() < kMaxEntriesPerRequest) {
        pending_requests_.push_back(requested);
      }
    } else if (respond_without_payload(requested)) {
      return;
    }
  }
  serve_pending_requests();
}

/// Ignores the probe while payloads for that node are still being read. Another probe will follow.
void PayloadRepair::handle_probe(NodeId from, GroupId group, const PayloadProbe& probe) {
  const auto is_for_sender = [&](const PendingRequest& pending) {
    return pending.to == from && pending.group == group;
  };
  if (std::ranges::none_of(pending_requests_, is_for_sender)) {
    static_cast<void>(send(from, group, PayloadsSent{probe.request}));
  }
}

/// Handles a request for a payload that this node lacks too. It may offer a snapshot instead, but only at the last
/// requested entry, so that the requester first gets all payloads that are still available.
bool PayloadRepair::respond_without_payload(const PendingRequest& pending) {
  if (pending.accepts_snapshot && owner_.must_replace_payload(pending.group, pending.entry, pending.to)) {
    if (pending.is_last) {
      owner_.offer_snapshot(pending.group, pending.entry.index, pending.to);
    }
    return false;
  }
  if (!owner_.can_proceed_without(pending.group, pending.entry, pending.to)) {
    return false;
  }
  static_cast<void>(send(pending.to, pending.group, PayloadNotNeeded{}));  // if this is lost, the other node asks again
  return true;
}

/// Sends the payloads that other members requested. Reads one at a time, so that the disk stays free for other work.
void PayloadRepair::serve_pending_requests() {
  while (!pending_requests_.empty() && !is_fetching_) {
    const PendingRequest pending = pending_requests_.front();
    read_.clear();
    const LogIndex at = pending.entry.index;
    if (node_.log.term_of(pending.group, at) != pending.entry.term) {
      pending_requests_.pop_front();  // the entry was removed from the log in the meantime
    } else if (node_.log.cached(pending.group, at, at, SIZE_MAX, read_)) {
      static_cast<void>(send(pending.to, pending.group, PayloadResponse{pending.entry, read_.front().payload}));
      pending_requests_.pop_front();
    } else {
      is_fetching_ = true;
      node_.log.fetch(pending.group, at, at, 1, Callback<Status>::to<&PayloadRepair::on_fetched>(this));
    }
  }
}

void PayloadRepair::on_fetched(std::uint64_t, Status status) {
  is_fetching_ = false;
  if (is_stopped_ || pending_requests_.empty()) {
    return;
  }
  if (!status) {
    const PendingRequest pending = pending_requests_.front();
    pending_requests_.pop_front();
    trace("group.payload_lost_here_too", pending.group, pending.entry.index.value());
    respond_without_payload(pending);
  }
  serve_pending_requests();
}

bool PayloadRepair::send(NodeId to, GroupId group, const PayloadRepairMessage& message) {
  const std::vector<Buffer> parts = encode_payload_repair_message(message);
  return node_.mesh != nullptr && node_.mesh->send(to, peer::Channel::repairing, group, parts);
}

}  // namespace quorate::group
