#include "service/engine/service_transport.h"

#include <algorithm>
#include <utility>

namespace quorate::service {
namespace {

/// No items are added to a message beyond these sizes. The leader proposes a message's writes only when all have
/// arrived, so on a slow link they must come in small parts. And the link lets only small messages overtake.
constexpr std::size_t kMaxBatchBytes = 64U << 10;
constexpr std::size_t kMaxUrgentBatchBytes = 4096;

bool begins_with_urgent_item(codec::Reader items) {
  Item first;
  return read_item(items, first) && is_urgent(first);
}

}  // namespace

bool ServiceTransport::can_send(NodeId node) {
  Session& session = sessions_[node];
  if (session.incarnation.is_none()) {
    send_hello(node, session);
    return false;
  }
  return true;
}

std::uint64_t ServiceTransport::next_sequence(Session& session) {
  most_sent_ = std::max(most_sent_, ++session.sent);
  return context_.config.first_sequence + session.sent;
}

void ServiceTransport::send_hello(NodeId node, Session& session) {
  const Instant now = context_.clock.now();
  if (session.greeted != Instant() && now < session.greeted + context_.config.election_timeout / 20) {
    return;
  }
  session.greeted = now;
  codec::Writer writer;
  write_head(writer, {.from = context_.incarnation, .to = Incarnation(), .sequence = 0});
  write_item(writer, {.kind = ItemKind::hello});
  context_.trace(TracePoint::greeted, node.value());
  if (!context_.replica->send_urgent_service_message(node, writer.take_buffer())) {
    context_.leadership.on_link_down(node, now);
  }
}

/// Sends this node's incarnation to `node`, in a message without requests.
void ServiceTransport::reply_to_hello(NodeId node, Session& session) {
  codec::Writer writer;
  write_head(writer, {.from = context_.incarnation, .to = session.incarnation, .sequence = next_sequence(session)});
  write_item(writer, {.kind = ItemKind::hello});
  context_.replica->send_urgent_service_message(node, writer.take_buffer());
}

void ServiceTransport::send(NodeId to, const Item& item) {
  Session& session = sessions_[to];
  QUORATE_ASSERT(!session.incarnation.is_none(), "items are sent only to a known incarnation", to);
  const bool urgent = is_urgent(item);
  Lane& lane = session.lane(urgent);
  if (lane.batch.size() + kMaxItemHead + item.bytes.size() > (urgent ? kMaxUrgentBatchBytes : kMaxBatchBytes)) {
    flush_lane(to, lane, urgent);
  }
  if (lane.batch.size() == 0) {
    write_head(lane.batch,
               {.from = context_.incarnation, .to = session.incarnation, .sequence = next_sequence(session)});
    if (!std::exchange(session.is_queued, true)) {
      queued_.push_back(to);
      if (queued_.size() == 1) {
        context_.loop.defer(Callback<>::to<&ServiceTransport::flush_all>(this));
      }
    }
  }
  write_item(lane.batch, item);
  lane.items.push_back(item);
  lane.items.back().bytes = {};
}

void ServiceTransport::reply(NodeId to, Incarnation incarnation, const Item& item) {
  Session& session = sessions_[to];
  if (session.incarnation == incarnation) {
    send(to, item);
  } else if (session.incarnation.is_none() && item.kind == ItemKind::refuse) {
    hold(to, session, incarnation, item);
  }
}

void ServiceTransport::hold(NodeId to, Session& session, Incarnation incarnation, const Item& refusal) {
  if (incarnation < session.held_for || held_count_ >= kMaxHeld) {
    return;
  }
  if (incarnation > session.held_for) {
    drop_held(session);
    session.held_for = incarnation;
  }
  session.held.push_back(refusal);
  session.held_since = context_.clock.now();
  ++held_count_;
  send_hello(to, session);
}

void ServiceTransport::drop_held(Session& session) {
  held_count_ -= session.held.size();
  session.held.clear();
}

void ServiceTransport::retry() {
  if (held_count_ == 0) {
    return;
  }
  // Refusals held for longer than the request timeout are useless, because their requests have timed out.
  const Instant old = context_.clock.now() - context_.config.request_timeout;
  for (auto& [node, session] : sessions_) {
    if (session.held.empty()) {
      continue;
    }
    session.held_since < old ? drop_held(session) : send_hello(node, session);
  }
}

void ServiceTransport::flush_all(std::uint64_t) {
  const std::vector<NodeId> queued = std::exchange(queued_, {});
  for (const NodeId node : queued) {
    Session& session = sessions_[node];
    session.is_queued = false;
    flush(node, session);
  }
}

void ServiceTransport::flush(NodeId node, Session& session) {
  flush_lane(node, session.ordered, /*is_urgent=*/false);
  flush_lane(node, session.urgent, /*is_urgent=*/true);
}

void ServiceTransport::flush_lane(NodeId node, Lane& lane, bool is_urgent) {
  if (lane.batch.size() == 0) {
    return;
  }
  const std::vector<Item> items = std::exchange(lane.items, {});
  context_.trace(TracePoint::batch_sent, items.size(), lane.batch.size());
  Buffer message = lane.batch.take_buffer();
  group::Replica& replica = *context_.replica;
  const bool is_sent =
      !context_.is_stopped && (is_urgent ? replica.send_urgent_service_message(node, std::move(message))
                                         : replica.send_service_message(node, std::move(message)));
  if (!is_sent) {
    context_.trace(TracePoint::batch_not_sent, items.size());
    context_.leadership.on_link_down(node, context_.clock.now());
    for (const Item& item : items) {
      events_.on_not_sent(node, item);
    }
  }
}

bool ServiceTransport::note_incarnation(NodeId from, Session& session, Incarnation incarnation) {
  // On a new link the incarnation may be lower, because the peer's disk may have been rolled back.
  if (incarnation < session.seen_of && !session.incarnation.is_none()) {
    return false;
  }
  if (incarnation != session.seen_of) {
    session.seen_of = incarnation;
    session.ordered.seen = session.urgent.seen = SequenceWindow{};
  }
  if (session.incarnation != incarnation) {
    flush(from, session);  // sends the items that were meant for the earlier incarnation
    session.incarnation = incarnation;
    if (session.held_for == incarnation) {
      for (const Item& refusal : session.held) {
        send(from, refusal);
      }
    }
    session.held_for = incarnation;
    drop_held(session);
    events_.on_reachable(from);
  }
  return true;
}

void ServiceTransport::on_message(NodeId from, const Buffer& message) {
  codec::Reader reader(message.view());
  MessageHead head;
  if (!read_head(reader, head)) {
    context_.trace(TracePoint::message_malformed, from.value());
    return;
  }
  Session& session = sessions_[from];
  if (!note_incarnation(from, session, head.from)) {
    context_.trace(TracePoint::message_from_earlier_incarnation, from.value());
    return;
  }
  if (head.to != context_.incarnation) {
    context_.trace(head.to.is_none() ? TracePoint::greeting_received : TracePoint::message_to_earlier_incarnation,
                   from.value());
    reply_to_hello(from, session);
    return;
  }
  if (!session.lane(begins_with_urgent_item(reader)).seen.accept(head.sequence)) {
    context_.trace(TracePoint::message_repeated, from.value(), head.sequence);
    return;
  }
  while (!reader.at_end()) {
    Item item;
    if (!read_item(reader, item)) {
      context_.trace(TracePoint::message_malformed, from.value());
      return;
    }
    if (item.unknown_field != 0) {
      context_.trace(TracePoint::critical_field_unknown, from.value(), item.unknown_field);
      continue;
    }
    if (item.is_unknown) {
      context_.trace(TracePoint::item_unknown, from.value(), static_cast<std::uint64_t>(item.kind));
      continue;
    }
    if (item.kind != ItemKind::hello) {
      events_.on_item(from, head.from, item, message);
    }
  }
}

void ServiceTransport::on_peer_down(NodeId node) {
  const auto found = sessions_.find(node);
  if (found != sessions_.end()) {
    flush(node, found->second);
    found->second.incarnation = Incarnation();
    found->second.greeted = Instant();
  }
}

}  // namespace quorate::service
