#include "group/replica/outbox.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "group/conditions/condition_monitor.h"
#include "group/forwarded_requests.h"
#include "group/message.h"

namespace quorate::group {

using consensus::Attach;
using consensus::Send;

namespace {

/// One disk read loads up to this many shortened messages, which are then sent in one loop iteration. A busy leader has
/// few iterations. With one message per read, it would send large old entries no faster than new ones arrive.
constexpr std::size_t kMessagesPerFetch = 4;

}  // namespace

void Outbox::send(Send message, bool is_new) {
  if (stopped_) {
    return;
  }
  if (message.is_urgent) {
    pass_to_links(message, is_new);
    return;
  }
  if (const auto queue = std::ranges::find(queues_, message.to, &PeerQueue::to);
      queue != queues_.end() && !queue->parked.empty()) {
    park(*queue, std::move(message));
    return;
  }
  LogIndex missing;
  const Attempt outcome = attempt(message, is_new, missing);
  if (outcome == Attempt::finished) {
    return;
  }
  PeerQueue& queue = queue_of(message.to);
  park(queue, std::move(message));
  if (outcome == Attempt::needs_disk) {
    node_.traces.trace({"group.send_fetches", group_.value(), missing.value()});
    fetch(queue, missing);
  }
}

Outbox::PeerQueue& Outbox::queue_of(NodeId node) {
  for (PeerQueue& queue : queues_) {
    if (queue.to == node) {
      return queue;
    }
  }
  return queues_.emplace_back(PeerQueue{.to = node});
}

Outbox::Attempt Outbox::attempt(const Send& message, bool is_new, LogIndex& missing) {
  if (message.attach.has_value()) {
    const Attach& attach = *message.attach;
    // While a message waits for the disk, its entries may be truncated or discarded from the log. No fetch could load
    // them then, so drop the message.
    const bool are_entries_gone = node_.log.term_of(group_, attach.last) != attach.last_term ||
                                  !node_.log.term_of(group_, attach.first).has_value();
    if (are_entries_gone || node_.mesh == nullptr || !node_.mesh->is_up(message.to)) {
      drop(message.to, attach.first, attach.last);
      return Attempt::finished;
    }
    if (extend_dropped(message.to, attach)) {
      return Attempt::finished;
    }
    const bool backs_off = drops_entries(message.to) && !owner_.is_needed_for_quorum(message.to);
    if (backs_off && node_.clock.now() < queue_of(message.to).backs_off_until) {
      node_.traces.trace({"group.send_backed_off", group_.value(), message.to.value()});
      return Attempt::finished;
    }
    const Attempt outcome = is_paced(message.to, attach) ? collect_paced(queue_of(message.to), attach, missing)
                                                         : collect(attach, limits_.max_attached_bytes, missing);
    if (outcome != Attempt::finished) {
      return outcome;
    }
    if (backs_off) {
      back_off(queue_of(message.to));
    }
  }
  pass_to_links(message, is_new);
  node_.message.entries.clear();
  return Attempt::finished;
}

bool Outbox::drops_entries(NodeId node) const {
  const NodeCondition* const condition = node_.conditions == nullptr ? nullptr : node_.conditions->find(node);
  return condition != nullptr && condition->drops_data;
}

/// The rate is not zero, because such a node still takes the few entries of a quiet service.
void Outbox::back_off(PeerQueue& queue) {
  constexpr Duration kTimePerByte = std::chrono::microseconds(16);  // about 60 KiB/s
  constexpr Duration kBurst = std::chrono::seconds(1);
  queue.backs_off_until = std::max(queue.backs_off_until, node_.clock.now() - kBurst);
  for (const wal::LogEntry& entry : node_.message.entries) {
    queue.backs_off_until += static_cast<Duration::rep>(entry.payload.size()) * kTimePerByte;
  }
}

/// A core knows no sizes, and sends several messages in a row. If one is shortened, the member would reject the
/// following ones because of the gap. Returns true for those, and reports them as dropped too.
bool Outbox::extend_dropped(NodeId to, const Attach& attach) {
  for (consensus::SendDropped& gap : dropped_) {
    if (gap.to == to && gap.last.next() == attach.first) {
      gap.last = attach.last;
      return true;
    }
  }
  return false;
}

bool Outbox::is_paced(NodeId to, const Attach& attach) const {
  return node_.pacer.is_pacing() && owner_.is_catch_up(attach.first) && !owner_.is_urgent(to, attach.first);
}

std::size_t Outbox::slice_bytes(const PeerQueue& queue) const {
  if (queue.rest_of_slice > 0) {
    return queue.rest_of_slice;
  }
  // A new transfer has no lost time to make up for, and should not begin with a burst.
  const bool is_new = queue.resume_at == Instant() || node_.clock.now() - queue.resume_at > std::chrono::seconds(1);
  const std::size_t messages = is_new ? 1 : kMessagesPerFetch;
  return std::min(node_.pacer.slice_bytes(queue.resume_at), messages * limits_.max_attached_bytes);
}

Outbox::Attempt Outbox::collect_paced(PeerQueue& queue, const Attach& attach, LogIndex& missing) {
  if (queue.rest_of_slice == 0 && queue.resume_at > node_.clock.now()) {
    pause_timer_.arm_no_later_than(queue.resume_at);
    return Attempt::paused;
  }
  const std::size_t slice = slice_bytes(queue);
  if (collect(attach, std::min(slice, limits_.max_attached_bytes), missing) == Attempt::needs_disk) {
    return Attempt::needs_disk;
  }
  std::size_t bytes = 0;
  for (const wal::LogEntry& entry : node_.message.entries) {
    bytes += entry.payload.size();
  }
  const bool has_more_messages = slice > std::max(bytes, limits_.max_attached_bytes);
  queue.rest_of_slice = has_more_messages ? slice - bytes : 0;
  queue.resume_at = node_.pacer.on_slice_sent(bytes, owner_.has_redundancy_without(queue.to));
  return Attempt::finished;
}

Outbox::Attempt Outbox::collect(const Attach& attach, std::size_t max_bytes, LogIndex& missing) {
  std::vector<wal::LogEntry>& entries = node_.message.entries;
  std::size_t bytes = 0;
  for (LogIndex next = attach.first; next <= attach.last;) {
    const std::size_t before = entries.size();
    if (!node_.log.cached(group_, next, attach.last, max_bytes - bytes, entries)) {
      missing = next;
      // If some entries are in memory, send just those. Fetching the rest first could evict them from the cache, and
      // the two parts could keep evicting each other forever.
      return entries.empty() ? Attempt::needs_disk : Attempt::finished;
    }
    for (std::size_t i = before; i < entries.size(); ++i) {
      bytes += entries[i].payload.size();
      if (bytes > max_bytes && i > 0) {
        entries.resize(i);
        return Attempt::finished;
      }
    }
    if (entries.size() == before || bytes >= max_bytes) {
      return Attempt::finished;
    }
    next = entries.back().id.index.next();
  }
  return Attempt::finished;
}

void Outbox::pass_to_links(const Send& message, bool is_new) {
  auto& [entries, parts, head] = node_.message;
  const std::string omitted = is_new ? omit_forwarded_requests(message.to, entries) : std::string();
  encode_message(message.message.view(), entries, head, parts,
                 node_.mesh == nullptr ? std::string() : lineage_.attachment_for(message.to), omitted);
  const bool sent = node_.mesh != nullptr &&
                    (message.is_urgent ? node_.mesh->send_urgent(message.to, peer::Channel::consensus, group_, parts)
                                       : node_.mesh->send(message.to, peer::Channel::consensus, group_, parts));
  parts.clear();
  if (!message.attach.has_value()) {
    return;
  }
  const Attach& attach = *message.attach;
  if (!sent || entries.empty()) {
    drop(message.to, attach.first, attach.last);
  } else if (entries.back().id.index < attach.last) {
    node_.traces.trace({"group.send_shortened", group_.value(), entries.size()});
    drop(message.to, entries.back().id.index.next(), attach.last);
  }
}

void Outbox::park(PeerQueue& queue, Send message) {
  if (queue.parked.size() < limits_.max_parked_sends) {
    queue.parked.push_back(std::move(message));
  } else if (message.attach.has_value()) {
    drop(message.to, message.attach->first, message.attach->last);
  }
}

void Outbox::fetch(PeerQueue& queue, LogIndex missing) {
  queue.fetching = true;
  const auto index = static_cast<std::uint64_t>(
      std::find_if(queues_.begin(), queues_.end(), [&queue](const PeerQueue& other) { return &other == &queue; }) -
      queues_.begin());
  const Attach& attach = *queue.parked.front().attach;
  std::size_t max_bytes = kMessagesPerFetch * limits_.max_attached_bytes;
  if (is_paced(queue.to, attach)) {
    // Entries that wait for many pauses may be evicted from a small cache before they are sent.
    max_bytes = std::max(slice_bytes(queue), limits_.max_attached_bytes);
  }
  node_.log.fetch(group_, missing, attach.last, max_bytes, Callback<Status>::to<&Outbox::on_fetched>(this, index));
}

void Outbox::on_fetched(std::uint64_t index, Status fetched) {
  if (stopped_) {
    return;
  }
  if (!fetched) {
    node_.owner.on_fatal(fetched.error());
    return;
  }
  PeerQueue& queue = queues_[static_cast<std::size_t>(index)];
  queue.fetching = false;
  send_parked(queue);
  // Each report makes the core send the rest of a shortened message. The last one starts the next read.
  for (std::size_t i = 0; i < kMessagesPerFetch && !dropped_.empty() && !stopped_; ++i) {
    wake_();
  }
}

void Outbox::on_pause_ended(std::uint64_t) {
  for (PeerQueue& queue : queues_) {
    send_parked(queue);
  }
}

void Outbox::send_parked(PeerQueue& queue) {
  while (!queue.fetching && !queue.parked.empty()) {
    LogIndex missing;
    switch (attempt(queue.parked.front(), /*is_new=*/false, missing)) {
      case Attempt::finished: queue.parked.pop_front(); break;
      case Attempt::needs_disk: fetch(queue, missing); return;
      case Attempt::paused: return;
    }
  }
}

void Outbox::drop(NodeId to, LogIndex first, LogIndex last) {
  node_.traces.trace({"group.send_dropped", group_.value(), to.value()});
  dropped_.push_back({to, first, last});
  if (!next_iteration_.is_armed()) {
    next_iteration_.arm(node_.clock.now());
  }
}

/// Overlapping ranges are reported as one. A core answers each report with a whole window of messages. So a window that
/// it has once sent twice would otherwise be sent twice for the rest of a catch-up.
void Outbox::take_dropped(std::vector<consensus::SendDropped>& out) {
  for (const consensus::SendDropped& gap : dropped_) {
    const auto overlaps = [&gap](const consensus::SendDropped& other) {
      return other.to == gap.to && other.first <= gap.last && gap.first <= other.last;
    };
    if (const auto known = std::ranges::find_if(out, overlaps); known != out.end()) {
      known->first = std::min(known->first, gap.first);
      known->last = std::max(known->last, gap.last);
    } else {
      out.push_back(gap);
    }
  }
  dropped_.clear();
}

void Outbox::release_buffers() {
  if (std::ranges::all_of(queues_, [](const PeerQueue& queue) { return queue.parked.empty(); })) {
    queues_ = std::vector<PeerQueue>();
  }
}

void Outbox::stop() {
  stopped_ = true;
  for (PeerQueue& queue : queues_) {
    queue.parked.clear();
  }
  next_iteration_.cancel();
  pause_timer_.cancel();
}

}  // namespace quorate::group
