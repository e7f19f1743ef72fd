#pragma once
// Detours: byte streams between two members that cannot connect, through a third member that has direct links to both
// (docs/internals/design/faults.md). A link runs its usual handshake over such a stream, inside TLS if the
// node uses TLS. So the relay can neither read the stream nor speak as one of its ends.
//
//   origin --- relay frame ---> relay --- relayed frame ---> target
//
// Invariants:
// 1. A packet is relayed once, and only from one direct link to another. The relay keeps no state.
// 2. A packet reaches only the incarnation of the target for which its stream was opened.
// 3. A stream ends as soon as this node knows that one of its two hops is down, or that a packet was lost.
// Owned by the mesh, on the loop. An accepted stream may outlive this object; it then sends nothing.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "env/transport.h"
#include "net/peer/framing/frame.h"

namespace quorate::peer {

class EstablishedLink;
class Link;
struct MeshContext;

class Detours {
 public:
  struct Route {
    NodeId relay;
    NodeId peer;
    Incarnation incarnation;  ///< of `peer`
    friend auto operator<=>(const Route&, const Route&) = default;
  };

  Detours(MeshContext& context, const std::vector<std::unique_ptr<Link>>& links);
  ~Detours();
  Detours(const Detours&) = delete;
  Detours& operator=(const Detours&) = delete;

  /// Accepts detours as if they were connections to a listen address.
  [[nodiscard]] Status listen(env::AcceptEvents& events);
  /// The routes to `peer` whose hops have both been up since `time`, the fastest first.
  [[nodiscard]] std::vector<Route> routes_to(NodeId peer, Instant time) const;
  /// Like env::Transport::connect(), along `route`.
  [[nodiscard]] std::unique_ptr<env::Stream> connect(const Route& route, std::string_view address,
                                                     env::StreamEvents& events);

  /// Handles a frame of type `relay` or `relayed`.
  void on_frame(const EstablishedLink& from, const Frame& frame);
  /// Ends the streams whose route is gone.
  void check_routes();
  /// From now on, no stream sends anything. Call it before the links are destroyed.
  void stop();

 private:
  class Stream;
  class Carrier;
  struct Packet;
  struct Key {
    Route route;
    bool is_accepted = false;
    std::uint64_t number = 0;  ///< chosen by the connecting side
    friend auto operator<=>(const Key&, const Key&) = default;
  };

  [[nodiscard]] Link* find_link(NodeId node) const;
  /// The link to `node` if it can be part of a detour, otherwise null.
  [[nodiscard]] EstablishedLink* find_relaying(NodeId node) const;
  [[nodiscard]] bool is_up(const Route& route) const;
  void relay(const EstablishedLink& from, const Frame& frame, const Packet& packet);
  void receive(const Key& key, const Packet& packet, Buffer data);
  void accept(const Key& key);
  /// `parts` are the packet's data.
  void send(const Key& key, Packet packet, std::vector<Buffer> parts);

  MeshContext& context_;
  const std::vector<std::unique_ptr<Link>>& links_;
  env::AcceptEvents* listener_ = nullptr;
  std::map<Key, Stream*> streams_;
  std::uint64_t last_number_ = 0;
};

}  // namespace quorate::peer
