#include "simulator/world/network.h"

#include <algorithm>

#include "base/assert.h"

namespace quorate::sim {
namespace {

constexpr std::size_t kHistoryChunks = 8;
constexpr int kReplayDelayFactor = 200;
constexpr int kReorderDelayFactor = 10;
constexpr int kSynTimeoutFactor = 5;  // Linux repeats a SYN after 1 s, and a segment after 200 ms

std::uint32_t node_of(std::string_view address) {
  std::uint32_t node = 0;
  for (const char c : address.substr(1)) {
    if (c < '0' || c > '9') {
      break;
    }
    node = node * 10 + static_cast<std::uint32_t>(c - '0');
  }
  return node;
}

Buffer flip_one_bit(const Buffer& bytes, Random& random) {
  std::string copy(bytes.view());
  const std::uint64_t at = random.between(0, copy.size() - 1);
  copy[at] = static_cast<char>(copy[at] ^ static_cast<char>(1U << random.between(0, 7)));
  return Buffer::adopt(std::move(copy));
}

}  // namespace

/// One end of a connection. Destroying it notifies the peer.
class SimStream : public env::Stream {
 public:
  SimStream(Network& network, std::uint64_t link, int side) : network_(network), link_(link), side_(side) {}
  ~SimStream() override { network_.close(link_, side_); }
  SimStream(const SimStream&) = delete;
  SimStream& operator=(const SimStream&) = delete;

  void send(std::span<const Buffer> chunks) override { network_.send(link_, side_, chunks); }
  [[nodiscard]] std::size_t unsent_bytes() const override {
    const Network::Link* const link = network_.find(link_);
    return link == nullptr ? 0 : network_.unsent_bytes(*link, side_);
  }
  [[nodiscard]] std::string local_ip() const override {
    const Network::Link* const link = network_.find(link_);
    return link == nullptr ? "" : network_.ip_of(link->sides[side_].owner.node);
  }

 private:
  Network& network_;
  std::uint64_t link_;
  int side_;
};

class SimTransport : public env::Transport {
 public:
  SimTransport(Network& network, Owner owner) : network_(network), owner_(owner) {}

  std::unique_ptr<env::Stream> connect(std::string_view address, env::StreamEvents& events) override {
    return connect_at("", address, events);
  }
  std::unique_ptr<env::Stream> connect_at(std::string_view ip, std::string_view address,
                                          env::StreamEvents& events) override {
    return std::make_unique<SimStream>(network_, network_.connect(owner_, ip, address, events), 0);
  }
  Status listen(std::string_view /*address*/, env::AcceptEvents& events) override {
    network_.listeners_[owner_.node] = {owner_, &events};
    return {};
  }

 private:
  Network& network_;
  Owner owner_;
};

Network::~Network() = default;

std::unique_ptr<env::Transport> Network::transport(Owner owner) { return std::make_unique<SimTransport>(*this, owner); }

std::string Network::address_of(std::uint32_t node) { return "n" + std::to_string(node) + ":1"; }

void Network::move(std::uint32_t node, Duration lag) {
  ++moves_;
  locations_[node] = {"10.0." + std::to_string(moves_ / 256 % 256) + "." + std::to_string(moves_ % 256),
                      queue_.now() + lag};
}

void Network::update_names() {
  for (auto& [node, location] : locations_) {
    location.name_lags_until = {};
  }
}

std::string Network::ip_of(std::uint32_t node) const { return locations_.contains(node) ? locations_.at(node).ip : ""; }

void Network::block(std::uint32_t from, std::uint32_t to) { blocked_.insert({from, to}); }
void Network::blackhole(std::uint32_t from, std::uint32_t to) { blackholed_.insert({from, to}); }
void Network::heal_all() {
  blocked_.clear();
  blackholed_.clear();
  delayed_ = {0, Duration()};
  paths_.clear();
}
void Network::heal(std::uint32_t node) {
  const auto touches = [node](const auto& way) { return way.first == node || way.second == node; };
  std::erase_if(blocked_, touches);
  std::erase_if(blackholed_, touches);
}
bool Network::is_blocked(std::uint32_t from, std::uint32_t to) const { return blocked_.contains({from, to}); }

Network::Link* Network::find(std::uint64_t link) {
  const auto found = links_.find(link);
  return found == links_.end() ? nullptr : &found->second;
}

Duration Network::draw_delay() {
  const auto spread = static_cast<std::uint64_t>((behaviour.delay_max - behaviour.delay_min).count());
  return behaviour.delay_min + Duration(static_cast<std::int64_t>(random_.between(0, spread)));
}

Duration Network::draw_delay_to(std::uint64_t link, int to) {
  const Path* const path = find_path(links_.at(link), 1 - to);
  return draw_delay() + (path == nullptr ? Duration() : path->shape.delay);
}

void Network::launch(Flight flight, Instant at) {
  const std::uint64_t number = next_flight_++;
  const Owner receiver{links_.at(flight.link).sides[flight.to].owner.node, kAnyIncarnation};
  flights_.emplace(number, std::move(flight));
  queue_.schedule(at, receiver, Callback<>::to<&Network::arrive>(this, number));
}

std::uint64_t Network::connect(Owner owner, std::string_view ip, std::string_view address, env::StreamEvents& events) {
  const std::uint64_t link = next_link_++;
  Link& made = links_[link];
  made.sides[0].owner = owner;
  made.sides[0].events = &events;
  if (const auto moved = locations_.find(node_of(address)); moved != locations_.end()) {
    const bool is_stale = ip.empty() ? queue_.now() < moved->second.name_lags_until : ip != moved->second.ip;
    if (is_stale) {
      made.sides[1].closed = true;
      return link;
    }
  }
  made.sides[1].owner.node = node_of(address);
  Flight flight;
  flight.kind = Flight::Kind::connect;
  flight.link = link;
  flight.to = 1;
  flight.address = address;
  launch(std::move(flight), queue_.now() + draw_delay_to(link, 1));
  return link;
}

void Network::send(std::uint64_t number, int from, std::span<const Buffer> chunks) {
  Link* link = find(number);
  if (link == nullptr || chunks.empty()) {
    return;
  }
  const int to = 1 - from;
  ++counters.chunks;
  if (random_.chance(behaviour.loss_per_mille, 1000)) {
    return;
  }
  std::vector<ByteView> parts;
  for (const Buffer& chunk : chunks) {
    parts.push_back(chunk.view());
  }
  Buffer bytes = chunks.size() == 1 ? chunks[0] : Buffer::concat(parts);
  if (bytes.empty()) {
    return;
  }
  if (random_.chance(behaviour.corrupt_per_mille, 1000)) {
    bytes = flip_one_bit(bytes, random_);
  }
  if (link->sides[from].queue != nullptr || find_path(*link, from) != nullptr) {
    enqueue(number, from, bytes);
    return;
  }
  Side& side = link->sides[to];
  const bool is_delayed = side.owner.node == delayed_.first || link->sides[from].owner.node == delayed_.first;
  Instant at = std::max(queue_.now() + draw_delay() + (is_delayed ? delayed_.second : Duration()), side.last_arrival);
  if (random_.chance(behaviour.reorder_per_mille, 1000)) {
    at = queue_.now() + kReorderDelayFactor * draw_delay();
  } else {
    side.last_arrival = at;
  }
  Flight flight;
  flight.link = number;
  flight.to = to;
  flight.bytes = bytes;
  if (random_.chance(behaviour.duplicate_per_mille, 1000)) {
    launch(flight, at + draw_delay());
  }
  if (behaviour.replay_per_mille > 0) {
    std::vector<Buffer>& history = link->history[to];
    if (history.size() < kHistoryChunks) {
      history.push_back(bytes);
    } else {
      history[random_.between(0, kHistoryChunks - 1)] = bytes;
    }
    if (random_.chance(behaviour.replay_per_mille, 1000)) {
      Flight old = flight;
      old.bytes = history[random_.between(0, history.size() - 1)];
      launch(std::move(old), at + kReplayDelayFactor * draw_delay());
    }
  }
  launch(std::move(flight), at);
}

void Network::close(std::uint64_t number, int side) {
  Link* link = find(number);
  if (link == nullptr) {
    return;
  }
  link->sides[side].events = nullptr;
  link->sides[side].closed = true;
  if (link->sides[1 - side].closed) {
    links_.erase(number);
    return;
  }
  drop_unsent(*link, side);
  if (link->sides[side].queue == nullptr) {  // otherwise the FIN follows the last segment
    notify_closed(number, 1 - side, env::CloseReason::remote);
  }
}

void Network::notify_closed(std::uint64_t number, int side, env::CloseReason reason) {
  Flight flight;
  flight.kind = Flight::Kind::closed;
  flight.link = number;
  flight.to = side;
  flight.reason = reason;
  launch(std::move(flight), queue_.now() + draw_delay_to(number, side));
}

void Network::arrive(std::uint64_t number) {
  const auto found = flights_.find(number);
  QUORATE_ASSERT(found != flights_.end(), "a flight arrives once", number);
  Flight flight = std::move(found->second);
  flights_.erase(found);
  Link* link = find(flight.link);
  if (link == nullptr) {
    return;
  }
  if (flight.kind == Flight::Kind::segment) {
    arrive_segment(flight);
    return;
  }
  if (flight.kind == Flight::Kind::drained) {
    if (env::StreamEvents* events = link->sides[flight.to].events; events && unsent_bytes(*link, flight.to) == 0) {
      events->on_drained();
    }
    return;
  }
  const Path* const path = find_path(*link, 1 - flight.to);
  if (flight.kind != Flight::Kind::chunk && path != nullptr && queue_.now() < path->dropout_ends) {
    const int factor = flight.kind == Flight::Kind::closed ? 1 : kSynTimeoutFactor;
    const Duration timeout = factor * retransmission_timeout(*path, flight.timeouts++);
    launch(std::move(flight), queue_.now() + timeout);
    return;
  }
  const std::uint32_t from = link->sides[1 - flight.to].owner.node;
  const std::uint32_t to = link->sides[flight.to].owner.node;
  if (is_blocked(from, to)) {
    if (flight.kind == Flight::Kind::connect) {
      notify_closed(flight.link, 0, env::CloseReason::unreachable);
    }
    return;
  }
  if (flight.kind == Flight::Kind::chunk && blackholed_.contains({from, to})) {
    return;
  }
  switch (flight.kind) {
    case Flight::Kind::connect: arrive_connect(flight); return;
    case Flight::Kind::chunk: deliver_chunk(flight.link, flight.to, std::move(flight.bytes)); return;
    case Flight::Kind::segment:
    case Flight::Kind::drained: return;
    case Flight::Kind::opened:
      if (env::StreamEvents* events = link->sides[flight.to].events; events != nullptr) {
        events->on_opened();
      }
      return;
    case Flight::Kind::closed:
      if (env::StreamEvents* events = link->sides[flight.to].events; events != nullptr) {
        link->sides[flight.to].events = nullptr;
        events->on_closed(flight.reason, "simulated");
      }
      return;
  }
}

void Network::arrive_connect(const Flight& flight) {
  Link* link = find(flight.link);
  const auto listener = listeners_.find(link->sides[1].owner.node);
  if (listener == listeners_.end() || link->sides[0].events == nullptr) {
    notify_closed(flight.link, 0, env::CloseReason::refused);
    return;
  }
  link->sides[1].owner = listener->second.owner;
  auto stream = std::make_unique<SimStream>(*this, flight.link, 1);
  env::StreamEvents& events =
      listener->second.events->on_accepted(std::move(stream), address_of(link->sides[0].owner.node));
  link = find(flight.link);
  if (link == nullptr || link->sides[1].closed) {
    return;  // the listener closed the stream immediately
  }
  link->sides[1].events = &events;
  Flight opened;
  opened.kind = Flight::Kind::opened;
  opened.link = flight.link;
  opened.to = 0;
  launch(std::move(opened), queue_.now() + draw_delay_to(flight.link, 0));
}

void Network::deliver_chunk(std::uint64_t number, int to, Buffer bytes) {
  Link* link = find(number);
  if (env::StreamEvents* events = link->sides[to].events; events != nullptr) {
    events->on_bytes(std::move(bytes));
  }
}

void Network::reset_streams(std::uint32_t a, std::uint32_t b) {
  for (const auto& [number, link] : links_) {
    const std::uint32_t x = link.sides[0].owner.node;
    const std::uint32_t y = link.sides[1].owner.node;
    const bool joins_both = (x == a && y == b) || (x == b && y == a);
    if (joins_both) {
      notify_closed(number, 0, env::CloseReason::reset);
      notify_closed(number, 1, env::CloseReason::reset);
    }
  }
}

void Network::on_process_crash(std::uint32_t node) {
  for (auto& [number, link] : links_) {
    for (int side = 0; side < 2; ++side) {
      if (link.sides[side].owner.node == node) {
        link.sides[side].events = nullptr;
        link.sides[side].closed = true;
        notify_closed(number, 1 - side, env::CloseReason::reset);
      }
    }
  }
  listeners_.erase(node);
}

void Network::on_power_loss(std::uint32_t node) {
  for (auto& [number, link] : links_) {
    for (Side& side : link.sides) {
      if (side.owner.node == node) {
        side.events = nullptr;
        side.closed = true;
        side.queue.reset();
      }
    }
  }
  listeners_.erase(node);
}

}  // namespace quorate::sim
