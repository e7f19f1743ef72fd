#pragma once
// A network for unit tests: streams between nodes of this process. Node n has the address "n<n>:1".
//
// Chunks arrive intact and in order, until an end is closed or a node is cut off. They arrive only in deliver().

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "env/transport.h"

namespace quorate::fakes {

class MemoryNetwork {
 public:
  class Node final : public env::Transport {
   public:
    Node(MemoryNetwork& network, std::uint64_t index) : network_(network), index_(index) {}
    ~Node() override { network_.listeners_.erase(address()); }
    std::unique_ptr<env::Stream> connect(std::string_view address, env::StreamEvents& events) override;
    Status listen(std::string_view, env::AcceptEvents& events) override {
      network_.listeners_[address()] = {&events, index_};
      return {};
    }
    [[nodiscard]] std::string address() const { return "n" + std::to_string(index_) + ":1"; }

   private:
    MemoryNetwork& network_;
    std::uint64_t index_;
  };

  /// Delivers the chunks in flight. Returns false if there were none.
  bool deliver() {
    bool any = false;
    for (std::size_t bound = queue_.size(); bound > 0; --bound) {
      const Event next = std::move(queue_.front());
      queue_.pop_front();
      if (stand_still_.contains(next.at)) {
        held_[next.at].push_back(next);
        continue;
      }
      next.happen();
      any = true;
    }
    return any;
  }
  /// Chunks for a paused node wait.
  void stand_still(std::uint64_t node) { stand_still_.insert(node); }
  void go_on(std::uint64_t node) {
    stand_still_.erase(node);
    std::deque<Event>& waited = held_[node];
    queue_.insert(queue_.begin(), waited.begin(), waited.end());
    waited.clear();
  }
  /// Simulates this node's watchdog while its loop is busy.
  void send_keepalives(std::uint64_t node) {
    for (MemoryStream* stream : with_keepalive_) {
      stream->send_keepalive(node);
    }
  }
  /// The number of bytes that wait for a paused node.
  [[nodiscard]] std::uint64_t waiting_bytes(std::uint64_t node) const {
    std::uint64_t sum = 0;
    if (const auto waited = held_.find(node); waited != held_.end()) {
      for (const Event& event : waited->second) {
        sum += event.bytes;
      }
    }
    return sum;
  }
  /// Chunks from and to these nodes are lost.
  std::set<std::uint64_t> cut;
  /// Called before chunks are sent.
  std::function<void()> on_send;

 private:
  struct Event {
    std::uint64_t at = 0;  ///< the affected node
    std::function<void()> happen;
    std::uint64_t bytes = 0;
  };
  struct Listener {
    env::AcceptEvents* events = nullptr;
    std::uint64_t index = 0;
  };
  /// One end of a connection; exists as long as its Stream.
  struct End {
    env::StreamEvents* events = nullptr;
    std::weak_ptr<End> other;
    std::uint64_t index = 0;
  };
  class MemoryStream final : public env::Stream {
   public:
    MemoryStream(MemoryNetwork& network, std::shared_ptr<End> end) : network_(network), end_(std::move(end)) {}
    ~MemoryStream() override {
      std::erase(network_.with_keepalive_, this);
      network_.queue_.push_back({other_index(), [other = end_->other] {
                                   if (const auto alive = other.lock(); alive != nullptr && alive->events != nullptr) {
                                     std::exchange(alive->events, nullptr)->on_closed(env::CloseReason::reset, "reset");
                                   }
                                 }});
    }
    void send(std::span<const Buffer> chunks) override {
      if (network_.on_send) {
        network_.on_send();
      }
      std::vector<Buffer> copies(chunks.begin(), chunks.end());
      std::uint64_t size = 0;
      for (const Buffer& chunk : copies) {
        size += chunk.size();
      }
      network_.queue_.push_back(
          {other_index(),
           [this_network = &network_, from = end_->index, other = end_->other, bytes = std::move(copies)] {
             const auto alive = other.lock();
             if (alive == nullptr || this_network->cut.contains(from) || this_network->cut.contains(alive->index)) {
               return;
             }
             for (const Buffer& chunk : bytes) {
               if (alive->events != nullptr && !chunk.empty()) {
                 alive->events->on_bytes(chunk);
               }
             }
           },
           size});
    }
    [[nodiscard]] std::size_t unsent_bytes() const override { return 0; }
    void set_keepalive(const env::Keepalive& keepalive) override {
      keepalive_ = keepalive.frame;
      network_.with_keepalive_.push_back(this);
    }
    void send_keepalive(std::uint64_t node) {
      if (node == end_->index) {
        send({&keepalive_, 1});
      }
    }

   private:
    [[nodiscard]] std::uint64_t other_index() const {
      const auto other = end_->other.lock();
      return other == nullptr ? 0 : other->index;
    }

    MemoryNetwork& network_;
    std::shared_ptr<End> end_;
    Buffer keepalive_;
  };

  std::map<std::string, Listener> listeners_;
  std::vector<MemoryStream*> with_keepalive_;
  std::deque<Event> queue_;
  std::set<std::uint64_t> stand_still_;
  std::map<std::uint64_t, std::deque<Event>> held_;
};

inline std::unique_ptr<env::Stream> MemoryNetwork::Node::connect(std::string_view address, env::StreamEvents& events) {
  auto mine = std::make_shared<End>(End{&events, {}, index_});
  network_.queue_.push_back({index_, [network = &network_, weak = std::weak_ptr(mine), to = std::string(address)] {
                               const auto end = weak.lock();
                               if (end == nullptr) {
                                 return;
                               }
                               const auto listener = network->listeners_.find(to);
                               if (listener == network->listeners_.end()) {
                                 std::exchange(end->events, nullptr)->on_closed(env::CloseReason::refused, "refused");
                                 return;
                               }
                               auto theirs = std::make_shared<End>(End{nullptr, end, listener->second.index});
                               end->other = theirs;
                               theirs->events = &listener->second.events->on_accepted(
                                   std::make_unique<MemoryStream>(*network, theirs), "test");
                               end->events->on_opened();
                             }});
  return std::make_unique<MemoryStream>(network_, std::move(mine));
}

}  // namespace quorate::fakes
