// Streams on paths with a shape or a dropout: the kernel's buffer, the router's queue, and retransmission.

#include <algorithm>

#include "simulator/world/network.h"

namespace quorate::sim {
namespace {

constexpr std::size_t kFullPacketBytes = 1400;
/// A segment stands for the packets of about this part of a second, so that a fast path needs few events.
constexpr std::uint64_t kSegmentsPerSecond = 50;
constexpr std::uint64_t kMaxSegmentBytes = 64U << 10;
constexpr std::uint32_t kMaxDoublings = 6;

std::size_t segment_bytes_of(const PathShape& shape) {
  const std::uint64_t bytes = shape.bytes_per_second == 0 ? UINT64_MAX : shape.bytes_per_second / kSegmentsPerSecond;
  return static_cast<std::size_t>(std::clamp<std::uint64_t>(bytes, kFullPacketBytes, kMaxSegmentBytes));
}

Duration transmission_time(const PathShape& shape, std::uint64_t bytes) {
  const std::uint64_t nanoseconds = shape.bytes_per_second == 0 ? 0 : bytes * 1'000'000'000 / shape.bytes_per_second;
  return Duration(static_cast<std::int64_t>(nanoseconds));
}

}  // namespace

void Network::drop_out(std::uint32_t a, std::uint32_t b, Duration time) {
  for (Path* const path : {&paths_[{a, b}], &paths_[{b, a}]}) {
    path->dropout_ends = std::max(path->dropout_ends, queue_.now() + time);
  }
}

std::uint64_t Network::segment_bytes_to(std::uint32_t node) const {
  std::uint64_t bytes = 0;
  for (const auto& [way, path] : paths_) {
    bytes += way.second == node ? path.delivered_bytes : 0;
  }
  return bytes;
}

const Network::Path* Network::find_path(const Link& link, int from) const {
  const auto found = paths_.find({link.sides[from].owner.node, link.sides[1 - from].owner.node});
  const bool is_special =
      found != paths_.end() && (found->second.shape != PathShape() || queue_.now() < found->second.dropout_ends);
  return is_special ? &found->second : nullptr;
}

Duration Network::retransmission_timeout(const Path& path, std::uint32_t timeouts) const {
  return (min_rto_ + 2 * path.shape.delay) * (1 << std::min(timeouts, kMaxDoublings));
}

std::size_t Network::unsent_bytes(const Link& link, int from) const {
  const SendQueue* const queue = link.sides[from].queue.get();
  if (queue == nullptr) {
    return 0;
  }
  const Path* const path = find_path(link, from);
  const std::size_t kernel_bytes = path == nullptr ? PathShape().kernel_bytes : path->shape.kernel_bytes;
  return queue->waiting_bytes - std::min(queue->waiting_bytes, kernel_bytes);
}

void Network::drop_unsent(Link& link, int from) {
  while (unsent_bytes(link, from) > 0 && link.sides[from].queue->segments.size() > 1) {
    SendQueue& queue = *link.sides[from].queue;
    queue.waiting_bytes -= queue.segments.back().size();
    queue.segments.pop_back();
  }
}

void Network::enqueue(std::uint64_t number, int from, const Buffer& bytes) {
  Link& link = links_.at(number);
  std::unique_ptr<SendQueue>& queue = link.sides[from].queue;
  if (queue == nullptr) {
    queue = std::make_unique<SendQueue>();
    queue->attempt = next_attempt_++;
  }
  const Path* const path = find_path(link, from);
  const std::size_t step = segment_bytes_of(path == nullptr ? PathShape() : path->shape);
  for (std::size_t at = 0; at < bytes.size(); at += step) {
    queue->segments.push_back(bytes.slice(at, std::min(step, bytes.size() - at)));
  }
  queue->waiting_bytes += bytes.size();
  transmit(number, from);
}

/// Moves segments into the router's queue until that is full.
void Network::transmit(std::uint64_t number, int from) {
  Link& link = links_.at(number);
  SendQueue& queue = *link.sides[from].queue;
  Side& receiver = link.sides[1 - from];
  Path& path = paths_[{link.sides[from].owner.node, receiver.owner.node}];
  const Instant now = queue_.now();
  while (queue.in_flight < queue.segments.size() && now >= queue.resumes_at) {
    if (path.busy_until > now + path.shape.router_queue) {
      resume_at(number, from, path.busy_until - path.shape.router_queue / 2);
      break;
    }
    const std::size_t bytes = queue.segments[queue.in_flight++].size();
    queue.waiting_bytes -= bytes;
    path.busy_until = std::max(path.busy_until, now) + transmission_time(path.shape, bytes);
    const int delays = random_.chance(path.shape.stall_per_mille, 1000) ? 3 : 1;
    receiver.last_arrival = std::max(receiver.last_arrival, path.busy_until + delays * path.shape.delay + draw_delay());
    launch({.kind = Flight::Kind::segment, .link = number, .to = 1 - from, .attempt = queue.attempt},
           receiver.last_arrival);
  }
}

/// The event belongs to no node, because the kernel of a paused or dead process goes on sending.
void Network::resume_at(std::uint64_t link, int from, Instant at) {
  links_.at(link).sides[from].queue->resumes_at = at;
  queue_.schedule(at, Owner{}, Callback<>::to<&Network::resume>(this, 2 * link + static_cast<std::uint64_t>(from)));
}

void Network::resume(std::uint64_t link_and_side) {
  const std::uint64_t number = link_and_side / 2;
  const auto from = static_cast<int>(link_and_side % 2);
  const Link* const link = find(number);
  if (link == nullptr || link->sides[from].queue == nullptr) {
    return;
  }
  const bool was_full = unsent_bytes(*link, from) > 0;
  transmit(number, from);
  if (was_full && unsent_bytes(*link, from) == 0) {
    launch({.kind = Flight::Kind::drained, .link = number, .to = from}, queue_.now());
  }
}

void Network::arrive_segment(const Flight& flight) {
  Link& link = links_.at(flight.link);
  const int from = 1 - flight.to;
  Side& sender = link.sides[from];
  if (sender.queue == nullptr || sender.queue->attempt != flight.attempt) {
    return;
  }
  SendQueue& queue = *sender.queue;
  const std::pair way(sender.owner.node, link.sides[flight.to].owner.node);
  Path& path = paths_[way];
  const bool is_too_large = path.shape.has_wrong_mtu && queue.segments.front().size() >= kFullPacketBytes;
  if (is_too_large || queue_.now() < path.dropout_ends || blocked_.contains(way) || blackholed_.contains(way)) {
    while (queue.in_flight > 0) {
      queue.waiting_bytes += queue.segments[--queue.in_flight].size();
    }
    queue.attempt = next_attempt_++;
    resume_at(flight.link, from, queue_.now() + retransmission_timeout(path, queue.timeouts++));
    return;
  }
  Buffer bytes = std::move(queue.segments.front());
  queue.segments.pop_front();
  --queue.in_flight;
  queue.timeouts = 0;
  path.delivered_bytes += bytes.size();
  if (queue.segments.empty()) {
    sender.queue.reset();
    if (sender.closed) {
      notify_closed(flight.link, flight.to, env::CloseReason::remote);
    }
  }
  deliver_chunk(flight.link, flight.to, std::move(bytes));
}

}  // namespace quorate::sim
