#include "group/replica/outbox.h"

#include <algorithm>
#include <utility>

#include "group/message.h"

namespace quorate::group {

using consensus::Attach;
using consensus::Send;

void Outbox::send(Send message) {
  if (stopped_) {
    return;
  }
  if (const auto queue = std::ranges::find(queues_, message.to, &PeerQueue::to);
      queue != queues_.end() && queue->fetching) {
    park(*queue, std::move(message));
    return;
  }
  LogIndex missing;
  if (attempt(message, missing) == Attempt::needs_disk) {
    node_.traces.trace({"group.send_fetches", group_.value(), missing.value()});
    PeerQueue& queue = queue_of(message.to);
    park(queue, std::move(message));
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

Outbox::Attempt Outbox::attempt(const Send& message, LogIndex& missing) {
  if (message.attach.has_value()) {
    const Attach& attach = *message.attach;
    // While a message waits for the disk, its entries may be truncated or discarded from the log. No fetch could load
    // them then, so drop the message.
    if (node_.log.term_of(group_, attach.last) != attach.last_term ||
        !node_.log.term_of(group_, attach.first).has_value() || node_.mesh == nullptr ||
        !node_.mesh->is_up(message.to)) {
      drop(message.to, attach.first, attach.last);
      return Attempt::finished;
    }
    if (collect(attach, missing) == Attempt::needs_disk) {
      return Attempt::needs_disk;
    }
  }
  pass_to_links(message);
  node_.message.entries.clear();
  return Attempt::finished;
}

Outbox::Attempt Outbox::collect(const Attach& attach, LogIndex& missing) {
  std::vector<wal::LogEntry>& entries = node_.message.entries;
  std::size_t bytes = 0;
  for (LogIndex next = attach.first; next <= attach.last;) {
    const std::size_t before = entries.size();
    if (!node_.log.cached(group_, next, attach.last, limits_.max_attached_bytes - bytes, entries)) {
      missing = next;
      // If some entries are in memory, send just those. Fetching the rest first could evict them from the cache, and
      // the two parts could keep evicting each other forever.
      return entries.empty() ? Attempt::needs_disk : Attempt::finished;
    }
    for (std::size_t i = before; i < entries.size(); ++i) {
      bytes += entries[i].payload.size();
      if (bytes > limits_.max_attached_bytes && i > 0) {
        entries.resize(i);
        return Attempt::finished;
      }
    }
    if (entries.size() == before || bytes >= limits_.max_attached_bytes) {
      return Attempt::finished;
    }
    next = entries.back().id.index.next();
  }
  return Attempt::finished;
}

void Outbox::pass_to_links(const Send& message) {
  auto& [entries, parts, head] = node_.message;
  encode_message(message.message.view(), entries, head, parts,
                 node_.mesh == nullptr ? std::string() : lineage_.attachment_for(message.to));
  const bool sent = node_.mesh != nullptr && node_.mesh->send(message.to, peer::Channel::consensus, group_, parts);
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
  node_.log.fetch(group_, missing, attach.last, limits_.max_attached_bytes,
                  Callback<Status>::to<&Outbox::on_fetched>(this, index));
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
  while (!queue.parked.empty()) {
    LogIndex missing;
    if (attempt(queue.parked.front(), missing) == Attempt::needs_disk) {
      fetch(queue, missing);
      return;
    }
    queue.parked.pop_front();
  }
}

void Outbox::drop(NodeId to, LogIndex first, LogIndex last) {
  node_.traces.trace({"group.send_dropped", group_.value(), to.value()});
  dropped_.push_back({to, first, last});
  if (!next_iteration_.is_armed()) {
    next_iteration_.arm(node_.clock.now());
  }
}

void Outbox::take_dropped(std::vector<consensus::SendDropped>& out) {
  out.insert(out.end(), dropped_.begin(), dropped_.end());
  dropped_.clear();
}

void Outbox::release_buffers() {
  if (std::ranges::none_of(queues_, &PeerQueue::fetching)) {
    queues_ = std::vector<PeerQueue>();
  }
}

void Outbox::stop() {
  stopped_ = true;
  for (PeerQueue& queue : queues_) {
    queue.parked.clear();
  }
  next_iteration_.cancel();
}

}  // namespace quorate::group
