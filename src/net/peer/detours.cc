#include "net/peer/detours.h"

#include <algorithm>
#include <utility>

#include "codec/reader.h"
#include "codec/writer.h"
#include "env/address.h"
#include "net/peer/link.h"

namespace quorate::peer {
namespace {

constexpr std::size_t kMaxPacketBytes = 256U << 10;
/// This many unacknowledged bytes count as accepted by the network, like the bytes in a socket's buffer.
constexpr std::uint64_t kBufferedBytes = 1U << 20;

enum PacketFlag : std::uint8_t { kFromAcceptor = 1, kClose = 2 };

}  // namespace

/// The header of a packet. The data follows it.
struct Detours::Packet {
  Incarnation from{};
  Incarnation to{};
  std::uint64_t stream = 0;
  std::uint8_t flags = 0;
  std::uint64_t offset = 0;    ///< the position of the data in the stream
  std::uint64_t received = 0;  ///< the position up to which the sender has received the other direction
};

class Detours::Stream final : public env::Stream {
 public:
  Stream(Detours& owner, const Key& key)
      : owner_(&owner), key_(key), timer_(owner.context_.loop, Callback<>::to<&Stream::on_open>(this)) {
    owner.streams_[key] = this;
  }
  ~Stream() override {
    if (Detours* const owner = detach()) {
      owner->send(key_, {.flags = kClose}, {});
    }
  }
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  void send(std::span<const Buffer> chunks) override {
    if (owner_ == nullptr) {
      return;
    }
    const std::size_t max_bytes = std::min(kMaxPacketBytes, owner_->context_.config.max_frame_bytes / 2);
    std::vector<Buffer> parts;
    std::size_t bytes = 0;
    const auto flush = [&] {
      owner_->send(key_, {.offset = sent_, .received = received_}, std::exchange(parts, {}));
      sent_ += std::exchange(bytes, 0);
    };
    for (const Buffer& chunk : chunks) {
      for (std::size_t at = 0; at < chunk.size(); at += parts.back().size()) {
        if (bytes == max_bytes) {
          flush();
        }
        bytes += parts.emplace_back(chunk.slice(at, std::min(chunk.size() - at, max_bytes - bytes))).size();
      }
    }
    if (bytes > 0) {
      flush();
    }
  }
  /// Includes the bytes that wait at the relay. The link's limit on its queue therefore also bounds the relay's.
  [[nodiscard]] std::size_t unsent_bytes() const override {
    return static_cast<std::size_t>(sent_ - std::min(sent_, acknowledged_ + kBufferedBytes));
  }
  [[nodiscard]] bool limits_opening() const override { return true; }
  [[nodiscard]] NodeId relay() const override { return key_.route.relay; }

  void set_events(env::StreamEvents& events) { events_ = &events; }
  /// The stream needs no handshake: the first packet with data opens the other side.
  void open_soon() { timer_.arm(owner_->context_.clock.now()); }
  void receive(const Packet& packet, Buffer data) {
    acknowledged_ = std::max(acknowledged_, std::min(packet.received, sent_));
    if (packet.offset > received_) {
      end("its detour has lost a packet");  // the gap may be inside a frame
    } else if (packet.offset == received_) {
      received_ += data.size();
      events_->on_bytes(std::move(data));
    }
  }
  void end(std::string_view reason) {
    detach();
    events_->on_closed(env::CloseReason::unreachable, reason);
  }
  /// Returns the former owner; null if the stream has already ended.
  Detours* detach() {
    timer_.cancel();
    if (owner_ != nullptr) {
      owner_->streams_.erase(key_);
    }
    return std::exchange(owner_, nullptr);
  }

 private:
  void on_open(std::uint64_t) { events_->on_opened(); }

  Detours* owner_;
  const Key key_;
  env::StreamEvents* events_ = nullptr;
  std::uint64_t sent_ = 0;
  std::uint64_t acknowledged_ = 0;
  std::uint64_t received_ = 0;
  env::Timer timer_;
};

/// The transport below TLS, for one call.
class Detours::Carrier final : public env::Transport {
 public:
  explicit Carrier(Detours& owner, const Route& route = {}) : owner_(owner), route_(route) {}

  std::unique_ptr<env::Stream> connect(std::string_view /*address*/, env::StreamEvents& events) override {
    auto stream = std::make_unique<Stream>(owner_, Key{.route = route_, .number = ++owner_.last_number_});
    stream->set_events(events);
    stream->open_soon();
    return stream;
  }
  Status listen(std::string_view /*address*/, env::AcceptEvents& events) override {
    owner_.listener_ = &events;
    return {};
  }

 private:
  Detours& owner_;
  const Route route_;
};

Detours::Detours(MeshContext& context, const std::vector<std::unique_ptr<Link>>& links)
    : context_(context), links_(links) {}

Detours::~Detours() { stop(); }

void Detours::stop() {
  while (!streams_.empty()) {
    streams_.begin()->second->detach();
  }
}

/// If any listen address has TLS, detours need it too. A plaintext address may be one that only this host can reach.
Status Detours::listen(env::AcceptEvents& events) {
  const std::vector<std::string>& addresses = context_.config.listen_addresses;
  const auto has_tls = [](const std::string& address) { return address.starts_with(env::kTlsPrefix); };
  Carrier carrier(*this);
  return addresses.empty()
             ? Status()
             : context_.transport.listen_through(carrier, *std::ranges::max_element(addresses, {}, has_tls), events);
}

std::unique_ptr<env::Stream> Detours::connect(const Route& route, std::string_view address, env::StreamEvents& events) {
  Carrier carrier(*this, route);
  return context_.transport.connect_through(carrier, address, events);
}

// ---- routes -------------------------------------------------------------------------------------------------

Link* Detours::find_link(NodeId node) const {
  const auto found = std::ranges::find(links_, node, [](const auto& link) { return link->peer().node; });
  return found == links_.end() ? nullptr : found->get();
}

EstablishedLink* Detours::find_relaying(NodeId node) const {
  Link* const link = find_link(node);
  return link != nullptr && link->established().can_relay() ? &link->established() : nullptr;
}

std::vector<Detours::Route> Detours::routes_to(NodeId peer, Instant time) const {
  std::vector<std::pair<Duration, Route>> found;
  for (const std::unique_ptr<Link>& link : links_) {
    const EstablishedLink& first = link->established();
    const LinkSummary* const onward = first.can_relay() ? first.gossip()->find(peer) : nullptr;
    const bool is_route = onward != nullptr && onward->can_relay;
    if (is_route && first.up_since() <= time && first.gossip_received_at() - onward->age <= time) {
      found.push_back({first.round_trip() + onward->round_trip, {first.peer(), peer, onward->incarnation}});
    }
  }
  std::ranges::sort(found);
  std::vector<Route> routes;
  for (const auto& [round_trip, route] : found) {
    routes.push_back(route);
  }
  return routes;
}

bool Detours::is_up(const Route& route) const {
  const EstablishedLink* const first = find_relaying(route.relay);
  const LinkSummary* const onward = first != nullptr ? first->gossip()->find(route.peer) : nullptr;
  return onward != nullptr && onward->can_relay && onward->incarnation == route.incarnation;
}

void Detours::check_routes() {
  // Search again after each stream, because its owner may destroy other streams.
  for (auto at = streams_.begin(); at != streams_.end();) {
    if (is_up(at->first.route)) {
      ++at;
    } else {
      at->second->end("its detour is down");
      at = streams_.begin();
    }
  }
}

// ---- packets ------------------------------------------------------------------------------------------------

void Detours::send(const Key& key, Packet packet, std::vector<Buffer> parts) {
  codec::Writer header;
  header.u64(context_.config.instance.incarnation.value());
  header.u64(key.route.incarnation.value());
  header.u64(key.number);
  header.u8(packet.flags | (key.is_accepted ? kFromAcceptor : 0));
  header.u64(packet.offset);
  header.u64(packet.received);
  parts.insert(parts.begin(), header.take_buffer());
  if (EstablishedLink* const link = find_relaying(key.route.relay)) {
    link->send_packet(FrameType::relay, key.route.peer, parts);
  }
}

void Detours::on_frame(const EstablishedLink& from, const Frame& frame) {
  codec::Reader in(frame.body.view());
  const Packet packet{.from = Incarnation(in.u64()),
                      .to = Incarnation(in.u64()),
                      .stream = in.u64(),
                      .flags = in.u8(),
                      .offset = in.u64(),
                      .received = in.u64()};
  if (!in.ok() || !from.can_relay()) {
    context_.traces.trace({"peer.packet_dropped", from.peer().value()});
  } else if (frame.type == FrameType::relay) {
    relay(from, frame, packet);
  } else if (packet.to == context_.config.instance.incarnation) {
    receive(
        {{from.peer(), NodeId(frame.group.value()), packet.from}, (packet.flags & kFromAcceptor) == 0, packet.stream},
        packet, frame.body.slice(in.offset(), in.remaining()));
  }
}

void Detours::relay(const EstablishedLink& from, const Frame& frame, const Packet& packet) {
  EstablishedLink* const onward = find_relaying(NodeId(frame.group.value()));
  const bool is_sent = onward != nullptr && onward != &from && packet.from == frame.sender &&
                       onward->send_packet(FrameType::relayed, from.peer(), {&frame.body, 1});
  context_.traces.trace(
      {is_sent ? "peer.packet_relayed" : "peer.packet_dropped", from.peer().value(), frame.group.value()});
}

void Detours::receive(const Key& key, const Packet& packet, Buffer data) {
  const bool closes = (packet.flags & kClose) != 0;
  const bool opens_stream = !closes && key.is_accepted && packet.offset == 0;
  if (opens_stream && !streams_.contains(key)) {
    accept(key);
  }
  const auto found = streams_.find(key);
  if (found == streams_.end()) {
    if (!closes) {
      send(key, {.flags = kClose}, {});
    }
  } else if (closes) {
    found->second->end("its detour was closed by the other side");
  } else if (!data.empty()) {
    found->second->receive(packet, std::move(data));
  }
}

/// A detour has no network address. TLS therefore checks the origin's certificate against its peer address.
void Detours::accept(const Key& key) {
  const Link* const origin = find_link(key.route.peer);
  if (origin == nullptr || key.route.peer == key.route.relay || listener_ == nullptr) {
    return;
  }
  env::StreamEvents& events =
      listener_->on_accepted(std::make_unique<Stream>(*this, key), env::without_tls_prefix(origin->peer().address));
  if (const auto kept = streams_.find(key); kept != streams_.end()) {
    kept->second->set_events(events);
  }
}

}  // namespace quorate::peer
