#pragma once
// One direction of a link with a rate and a delay, for tests of two components that talk to each other. Urgent messages
// overtake ordered ones.

#include <algorithm>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "group/fakes_for_test.h"

namespace quorate::group {

class SlowLink final : public FakeMesh {
 public:
  SlowLink(Events& events, const env::Clock& clock, NodeId to) : FakeMesh(events), clock_(clock), to_(to) {}

  bool send(NodeId, peer::Channel, GroupId, std::span<const Buffer> parts) override { return add(ordered_, parts); }
  bool send_urgent(NodeId, peer::Channel, GroupId, std::span<const Buffer> parts) override {
    return add(urgent_, parts);
  }
  [[nodiscard]] std::optional<Instant> up_since(NodeId) const override {
    return up ? std::optional(up_since_) : std::nullopt;
  }
  [[nodiscard]] std::vector<peer::LinkStatus> links() const override { return {{.node = to_, .up = up}}; }

  /// Call it once a millisecond. Returns the messages that arrive. A link that is down keeps its queue.
  [[nodiscard]] std::vector<Buffer> step() {
    std::vector<Buffer> arrived;
    if (!up) {
      up_since_ = clock_.now();
      return arrived;
    }
    std::size_t budget = bytes_per_ms;
    transmit(urgent_, budget);
    transmit(ordered_, budget);
    for (; !in_flight_.empty() && in_flight_.front().first <= clock_.now(); in_flight_.pop_front()) {
      arrived.push_back(in_flight_.front().second);
    }
    return arrived;
  }
  void lose_all() {
    urgent_.clear();
    ordered_.clear();
    in_flight_.clear();
  }
  [[nodiscard]] std::size_t queued_bytes() const {
    std::size_t bytes = 0;
    for (const Queued& message : ordered_) {
      bytes += message.left;
    }
    return bytes;
  }

  std::size_t bytes_per_ms = 2500;
  Duration delay = std::chrono::milliseconds(15);
  std::uint64_t accepted_bytes = 0;
  std::function<bool(const Buffer&)> drops;  ///< chooses messages that take their time, but never arrive

 private:
  struct Queued {
    Buffer bytes;
    std::size_t left = 0;
  };

  bool add(std::deque<Queued>& queue, std::span<const Buffer> parts) {
    if (!up) {
      return false;
    }
    std::string bytes;
    for (const Buffer& part : parts) {
      bytes.append(part.view());
    }
    const std::size_t size = bytes.size();
    accepted_bytes += size;
    queue.push_back({Buffer::adopt(std::move(bytes)), size});
    return true;
  }
  void transmit(std::deque<Queued>& queue, std::size_t& budget) {
    for (; !queue.empty(); queue.pop_front()) {
      Queued& first = queue.front();
      const std::size_t part = std::min(budget, first.left);
      budget -= part;
      first.left -= part;
      if (first.left > 0) {
        return;
      }
      if (!drops || !drops(first.bytes)) {
        in_flight_.emplace_back(clock_.now() + delay, first.bytes);
      }
    }
  }

  const env::Clock& clock_;
  const NodeId to_;
  Instant up_since_;
  std::deque<Queued> urgent_;
  std::deque<Queued> ordered_;
  std::deque<std::pair<Instant, Buffer>> in_flight_;
};

}  // namespace quorate::group
