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
  if (const auto lane = std::ranges::find(lanes_, message.to, &Lane::to); lane != lanes_.end() && lane->fetching) {
    park(*lane, std::move(message));
    return;
  }
  LogIndex missing;
  if (attempt(message, missing) == Attempt::needs_disk) {
    node_.traces.trace({"group.send_fetches", group_.value(), missing.value()});
    Lane& lane = lane_of(message.to);
    park(lane, std::move(message));
    fetch(lane, missing);
  }
}

Outbox::Lane& Outbox::lane_of(NodeId node) {
  for (Lane& lane : lanes_) {
    if (lane.to == node) {
      return lane;
    }
  }
  return lanes_.emplace_back(Lane{.to = node});
}

Outbox::Attempt Outbox::attempt(const Send& message, LogIndex& missing) {
  if (message.attach.has_value()) {
    const Attach& attach = *message.attach;
    // While a message waits for the disk, the log may lose these entries at either end. Then no fetch could ever load
    // them.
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
  std::vector<storage::LogEntry>& entries = node_.message.entries;
  std::size_t bytes = 0;
  for (LogIndex next = attach.first; next <= attach.last;) {
    const std::size_t before = entries.size();
    if (!node_.log.cached(group_, next, attach.last, limits_.max_attached_bytes - bytes, entries)) {
      missing = next;
      // Send what is in memory first. Fetching the rest could remove it from the cache, and that could repeat forever.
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
  encode_message(message.message.view(), entries, head, parts);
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

void Outbox::park(Lane& lane, Send message) {
  if (lane.parked.size() < limits_.max_parked_sends) {
    lane.parked.push_back(std::move(message));
  } else if (message.attach.has_value()) {
    drop(message.to, message.attach->first, message.attach->last);
  }
}

void Outbox::fetch(Lane& lane, LogIndex missing) {
  lane.fetching = true;
  const auto index = static_cast<std::uint64_t>(
      std::find_if(lanes_.begin(), lanes_.end(), [&lane](const Lane& other) { return &other == &lane; }) -
      lanes_.begin());
  const Attach& attach = *lane.parked.front().attach;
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
  Lane& lane = lanes_[static_cast<std::size_t>(index)];
  lane.fetching = false;
  while (!lane.parked.empty()) {
    LogIndex missing;
    if (attempt(lane.parked.front(), missing) == Attempt::needs_disk) {
      fetch(lane, missing);
      return;
    }
    lane.parked.pop_front();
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
  if (std::ranges::none_of(lanes_, &Lane::fetching)) {
    lanes_ = std::vector<Lane>();
  }
}

void Outbox::stop() {
  stopped_ = true;
  for (Lane& lane : lanes_) {
    lane.parked.clear();
  }
  next_iteration_.cancel();
}

}  // namespace quorate::group
