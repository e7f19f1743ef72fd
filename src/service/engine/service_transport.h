#pragma once
// Carries "items" (forwarded requests and their responses) between the nodes that run one group's service. The items
// for the same node in one loop iteration are batched into one message, and the urgent ones into another.
//
// Invariants:
//   1. Nothing is sent to a node until its incarnation is known from a hello exchange. So a delayed duplicate is
//      refused by a newer incarnation.
//   2. Each message is accepted at most once.
//   3. If the link did not accept a message, its items are reported by on_not_sent, in order.
// Owned by the group's service, on the loop.

#include <map>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "codec/writer.h"
#include "service/engine/engine_context.h"
#include "service/service_message.h"

namespace quorate::service {

class ServiceTransportEvents {
 public:
  virtual ~ServiceTransportEvents() = default;
  /// Called for each received item. `message` owns the item's bytes.
  virtual void on_item(NodeId from, Incarnation incarnation, const Item& item, const Buffer& message) = 0;
  /// Called when the incarnation of `node` becomes known, so that items can be sent to it.
  virtual void on_reachable(NodeId node) = 0;
  /// Called for an item that was definitely not sent.
  virtual void on_not_sent(NodeId to, const Item& item) = 0;
};

class ServiceTransport {
 public:
  ServiceTransport(EngineContext& context, ServiceTransportEvents& events) : context_(context), events_(events) {}

  /// True if send() may be called for `node`. Otherwise starts the hello exchange with it, and on_reachable() is called
  /// if that succeeds.
  [[nodiscard]] bool can_send(NodeId node);
  /// Queues an item for `to`. The items of a loop iteration are batched into one message. Requires can_send().
  void send(NodeId to, const Item& item);
  /// Responds to a request from the given incarnation of a node. The response is dropped if the node has restarted. If
  /// the node's current incarnation is not known yet and `item` is a refusal, it is kept and sent later, because a
  /// refusal lets the node retry elsewhere.
  void reply(NodeId to, Incarnation incarnation, const Item& item);
  /// Repeats the hello to each node for which reply() is holding back a refusal, to learn that node's incarnation.
  void retry();
  [[nodiscard]] bool has_waiting() const { return held_count_ > 0; }
  /// See ServiceConfig::first_sequence.
  [[nodiscard]] std::uint64_t last_sequence() const { return context_.config.first_sequence + most_sent_; }

  void on_message(NodeId from, const Buffer& message);
  void on_peer_down(NodeId node);

 private:
  /// The messages of one priority between this node and another.
  struct Lane {
    codec::Writer batch;
    std::vector<Item> items;  ///< the items in `batch`, without their bytes
    /// The sequence numbers already received. One window would not do: urgent messages may overtake it whole.
    SequenceWindow seen;
  };
  struct Session {
    [[nodiscard]] Lane& lane(bool is_urgent) { return is_urgent ? urgent : ordered; }

    Incarnation incarnation;  ///< the other node's incarnation; none: unknown
    std::uint64_t sent = 0;   ///< the number of messages sent; never reset
    Incarnation seen_of;      ///< the incarnation to which Lane::seen belongs
    Lane ordered;
    Lane urgent;
    bool is_queued = false;
    Instant greeted;  ///< time of the last hello, for rate limiting
    /// Refusals of this peer's requests, held back until a hello arrives from the peer's incarnation `held_for`.
    std::vector<Item> held;
    Incarnation held_for;
    Instant held_since;
  };
  static constexpr std::size_t kMaxHeld = 65'536;  ///< limit on the items in Session::held, over all sessions

  [[nodiscard]] std::uint64_t next_sequence(Session& session);
  void send_hello(NodeId node, Session& session);
  void reply_to_hello(NodeId node, Session& session);
  void flush(NodeId node, Session& session);
  void flush_lane(NodeId node, Lane& lane, bool is_urgent);
  void flush_all(std::uint64_t);
  void hold(NodeId to, Session& session, Incarnation incarnation, const Item& refusal);
  void drop_held(Session& session);
  /// Records the incarnation of `from`. Returns false if a newer incarnation of the sender is already known.
  [[nodiscard]] bool note_incarnation(NodeId from, Session& session, Incarnation incarnation);

  EngineContext& context_;
  ServiceTransportEvents& events_;
  std::map<NodeId, Session> sessions_;
  std::vector<NodeId> queued_;  ///< sessions with items, in order of their first item
  std::size_t held_count_ = 0;
  std::uint64_t most_sent_ = 0;  ///< the maximum of Session::sent
};

}  // namespace quorate::service
