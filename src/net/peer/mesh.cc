#include "net/peer/mesh.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/text.h"
#include "env/timer.h"
#include "net/peer/link.h"
#include "net/peer/member_certificate_check.h"

namespace quorate::peer {
namespace {

/// Limit on accepted connections whose peer is not identified yet.
constexpr std::size_t kMaxArrivals = 64;
constexpr Duration kArrivalLimit = std::chrono::seconds(5);  ///< timeout for the hello
constexpr Duration kRefusedLimit = std::chrono::seconds(1);  ///< time for the peer to read the refusal and close
constexpr std::size_t kRememberedRejections = 16;
constexpr std::size_t kMaxUnsentEchoBytes = 64U << 10;
constexpr std::size_t kPeersPerGossipSlowdown = 16;  ///< see MeshContext::gossip_slowdown

Status check_config(const MeshConfig& config) {
  if (config.self.is_none() || config.instance.incarnation.is_none() || config.cluster.is_none()) {
    return fail(ErrorCode::invalid, "a node needs its id, its cluster's id and an incarnation to connect to peers");
  }
  std::vector<NodeId> seen{config.self};
  for (const Peer& peer : config.peers) {
    if (peer.node.is_none() || std::find(seen.begin(), seen.end(), peer.node) != seen.end()) {
      return fail(ErrorCode::invalid, "node id " + hex(peer.node.value()) + " appears twice in the cluster");
    }
    seen.push_back(peer.node);
  }
  return {};
}

class NodeMesh final : public Mesh, private env::AcceptEvents, private ConnectionOwner {
 public:
  NodeMesh(MeshConfig config, env::Loop& loop, const env::Clock& clock, env::Entropy& entropy,
           env::Transport& transport, KnownIncarnations& known_incarnations, MeshEvents& events, TraceSink& traces)
      : context_{std::move(config), loop, clock, entropy, transport, known_incarnations, events, traces, {}, {}},
        removed_(context_.config.removed) {
    context_.cluster_version = context_.config.cluster_version;
    context_.revalidate_held = Callback<>::to<&NodeMesh::revalidate_held>(this);
    context_.gossip_changed = Callback<>::to<&NodeMesh::schedule_gossip>(this);
    context_.gossip_received = Callback<NodeId>::to<&NodeMesh::learn_addresses>(this);
    context_.mesh = this;
    context_.detours = &detours_;
    for (const NodeId node : removed_) {
      known_incarnations.forget(node);
    }
    for (const Peer& peer : context_.config.peers) {
      links_.push_back(std::make_unique<Link>(context_, peer));
    }
  }
  ~NodeMesh() override {
    detours_.stop();
    clear_in_order(closed_links_);
    for (Arrival& arrival : arrivals_) {
      arrival.connection.reset();
    }
    clear_in_order(links_);
    clear_in_order(context_.ended);
  }
  NodeMesh(const NodeMesh&) = delete;
  NodeMesh& operator=(const NodeMesh&) = delete;

  [[nodiscard]] Status start() {
    for (const std::string& address : context_.config.listen_addresses) {
      QUORATE_TRY(context_.transport.listen(address, *this));
    }
    QUORATE_TRY(detours_.listen(*this));
    for (const std::unique_ptr<Link>& link : links_) {
      link->start();
    }
    return {};
  }

  void set_peer(Peer peer) override;
  void retire(NodeId node) override;
  void exclude(NodeId node, const Refusal& refusal) override {
    if (Link* link = find(node); link != nullptr) {
      link->exclude(refusal);
    }
  }
  [[nodiscard]] bool checks_history_with(NodeId node) const override {
    Link* link = find(node);
    return link != nullptr && link->established().checks_history();
  }
  void set_cluster_version(Version version) override { context_.cluster_version = version; }
  void on_incarnation_recorded(NodeId node) override {
    if (Link* link = find(node); link != nullptr) {
      link->on_incarnation_recorded();
    }
  }
  bool send(NodeId to, Channel channel, GroupId group, std::span<const Buffer> parts) override {
    Link* link = find(to);
    return link != nullptr && link->established().send(channel, group, parts, /*is_urgent=*/false);
  }
  bool send_urgent(NodeId to, Channel channel, GroupId group, std::span<const Buffer> parts) override {
    Link* link = find(to);
    return link != nullptr && link->established().send(channel, group, parts, /*is_urgent=*/true);
  }
  [[nodiscard]] bool is_up(NodeId node) const override {
    const Link* link = find(node);
    return link != nullptr && link->is_up();
  }
  [[nodiscard]] std::optional<Instant> up_since(NodeId node) const override {
    Link* link = find(node);
    return link != nullptr && link->is_up() ? std::optional(link->established().up_since()) : std::nullopt;
  }
  [[nodiscard]] Duration busy_for(NodeId node) const override {
    Link* link = find(node);
    return link != nullptr ? link->established().busy_for() : Duration();
  }
  [[nodiscard]] bool has_busy_peer() const override {
    return std::ranges::any_of(
        links_, [](const std::unique_ptr<Link>& link) { return link->established().busy_for() > Duration(); });
  }
  [[nodiscard]] std::vector<LinkStatus> links() const override {
    std::vector<LinkStatus> result;
    for (const std::unique_ptr<Link>& link : links_) {
      result.push_back(link->status());
    }
    return result;
  }
  void set_condition(std::string condition, bool is_urgent) override {
    condition_ = std::move(condition);
    if (is_urgent) {
      schedule_gossip(0);
    }
  }
  [[nodiscard]] Gossip own_gossip() const override;
  [[nodiscard]] const Gossip* gossip_of(NodeId node) const override {
    Link* link = find(node);
    return link != nullptr ? link->established().gossip() : nullptr;
  }

 private:
  /// An accepted connection before its hello, or after it was refused.
  struct Arrival {
    std::unique_ptr<Connection> connection;
    Instant deadline;
    bool refused = false;
    std::optional<Hello> held{};  ///< the peer's hello, held until we know if its earlier process is alive
    Instant held_since{};
  };
  struct Rejection {
    NodeId node;
    std::string text;
  };

  env::StreamEvents& on_accepted(std::unique_ptr<env::Stream> stream, std::string_view remote) override;
  void on_connected(Connection& /*connection*/) override {}
  void on_bytes_received(Connection& /*connection*/, std::size_t /*bytes*/) override {}
  void on_frame(Connection& connection, Frame& frame) override;
  void on_lost(Connection& connection, const Loss& loss) override;

  /// Accepts the hello, refuses it, or postpones the decision. This may remove `arrival`.
  void handle_hello(Arrival& arrival, const Hello& hello);
  void revalidate_held(std::uint64_t token);
  void echo_probe(Arrival& arrival, const Frame& frame);
  void learn_addresses(std::uint64_t token, NodeId source);
  void schedule_gossip(std::uint64_t token);
  void on_gossip_changed(std::uint64_t token);
  void send_gossip(std::uint64_t token);
  [[nodiscard]] std::optional<Refusal> validate(const Hello& hello);
  void respond_to_members_request(Arrival& arrival, std::string_view joining);
  /// Checks the sender's certificate against its first frame. Returns true if the sender was refused.
  [[nodiscard]] bool refuses_certificate(Arrival& arrival, const Frame& frame);
  void close_links(Instant now);
  void clear_closed(std::uint64_t) { clear_in_order(closed_links_); }
  [[nodiscard]] bool is_removed(NodeId node) const { return std::ranges::find(removed_, node) != removed_.end(); }
  void refuse(Arrival& arrival, const Hello& hello, const Refusal& refusal);
  void report_rejection(NodeId node, const std::string& text);
  std::unique_ptr<Connection> remove(const Connection& connection);
  void arm_timer();
  void on_timer(std::uint64_t token);

  [[nodiscard]] Link* find(NodeId node) const {
    for (const std::unique_ptr<Link>& link : links_) {  // a linear search is enough for so few links
      if (link->peer().node == node) {
        return link.get();
      }
    }
    return nullptr;
  }
  std::vector<Arrival>::iterator arrival_of(const Connection& connection) {
    return std::find_if(arrivals_.begin(), arrivals_.end(),
                        [&](const Arrival& arrival) { return arrival.connection.get() == &connection; });
  }

  MeshContext context_;
  std::vector<std::unique_ptr<Link>> links_;
  Detours detours_{context_, links_};
  std::string condition_;
  bool is_gossip_scheduled_ = false;
  Instant next_gossip_ = Instant::min();  ///< a change is not sent before this
  env::Timer gossip_timer_{context_.loop, Callback<>::to<&NodeMesh::send_gossip>(this)};
  std::vector<Arrival> arrivals_;  ///< oldest first
  struct Leaving {
    NodeId node;
    Instant until;
  };
  std::vector<Leaving> leaving_;
  std::vector<NodeId> removed_;                      ///< removed nodes; some may still have a link
  std::vector<std::unique_ptr<Link>> closed_links_;  ///< destroyed at the end of the loop iteration
  std::vector<Rejection> rejections_;
  env::Timer timer_{context_.loop, Callback<>::to<&NodeMesh::on_timer>(this)};
};

env::StreamEvents& NodeMesh::on_accepted(std::unique_ptr<env::Stream> stream, std::string_view /*remote*/) {
  if (arrivals_.size() >= kMaxArrivals) {
    context_.traces.trace({.name = "peer.arrivals_full"});
    // Drop the oldest, so that unidentified connections cannot block peers for long.
    context_.destroy_later(std::move(arrivals_.front().connection));
    arrivals_.erase(arrivals_.begin());
  }
  arrivals_.push_back(
      {std::make_unique<Connection>(static_cast<ConnectionOwner&>(*this)), context_.clock.now() + kArrivalLimit});
  Connection& connection = *arrivals_.back().connection;
  connection.accept(std::move(stream));
  arm_timer();
  return connection;
}

void NodeMesh::on_frame(Connection& connection, Frame& frame) {
  const auto arrival = arrival_of(connection);
  if (arrival == arrivals_.end() || arrival->refused || refuses_certificate(*arrival, frame)) {
    return;
  }
  if (frame.type == FrameType::members_request && is_members_request(frame.body.view())) {
    respond_to_members_request(*arrival, joining_urls(frame.body.view()));
    return;
  }
  if (frame.type == FrameType::probe) {
    echo_probe(*arrival, frame);
    return;
  }
  if (frame.type != FrameType::hello) {
    // Drop a frame that arrives before the hello. That is allowed, because links do not guarantee delivery.
    context_.traces.trace({.name = "peer.early_frame"});
    return;
  }
  const Result<Hello> hello = decode_hello(frame.body.view());
  if (!hello) {
    on_lost(connection, Loss{.by_damage = true, .detail = hello.error().text});
    return;
  }
  if (!arrival->held) {
    handle_hello(*arrival, *hello);
  }
}

/// Echoes the probe of a peer whose link is down or uses a detour (direct_probe.h).
void NodeMesh::echo_probe(Arrival& arrival, const Frame& frame) {
  const Hello hello = decode_hello(frame.body.view()).value_or(Hello());
  const Link* const link = find(hello.from);
  const bool is_from_peer = link != nullptr && (!link->is_up() || link->incarnation() == frame.sender);
  const bool is_for_this_node = hello.cluster == context_.config.cluster && hello.to == context_.config.self;
  const bool may_echo = is_from_peer && !arrival.held && is_for_this_node;
  if (may_echo && arrival.connection->unsent_bytes() <= kMaxUnsentEchoBytes) {
    arrival.connection->send(FrameType::probe, context_.config.instance.incarnation, std::string(frame.body.view()));
    arrival.deadline = context_.clock.now() + std::max(kArrivalLimit, context_.config.silence_limit);
  }
}

Gossip NodeMesh::own_gossip() const {
  Gossip gossip{.uses_detours = context_.config.uses_detours, .condition = condition_};
  std::string local_ip;
  for (const std::unique_ptr<Link>& link : links_) {
    if (link->is_up()) {
      if (local_ip.empty()) {
        local_ip = link->local_ip();
      }
      const Gossip* const theirs = link->established().gossip();
      gossip.links.push_back({link->peer().node, link->incarnation(), link->established().round_trip(),
                              context_.clock.now() - link->established().up_since(), link->established().can_relay(),
                              theirs != nullptr ? theirs->ip : ""});
    }
  }
  std::ranges::sort(gossip.links, {}, &LinkSummary::node);
  gossip.ip = ip_to_announce(local_ip, context_.config.listen_addresses);
  return gossip;
}

void NodeMesh::learn_addresses(std::uint64_t /*token*/, NodeId source) {
  const Gossip& gossip = *gossip_of(source);
  for (const std::unique_ptr<Link>& link : links_) {
    link->learn_address(source, gossip);
  }
}

void NodeMesh::schedule_gossip(std::uint64_t /*token*/) {
  if (context_.config.gossips && !std::exchange(is_gossip_scheduled_, true)) {
    context_.loop.defer(Callback<>::to<&NodeMesh::on_gossip_changed>(this));
  }
}

void NodeMesh::on_gossip_changed(std::uint64_t /*token*/) {
  is_gossip_scheduled_ = false;
  detours_.check_routes();
  context_.gossip_slowdown = static_cast<Duration::rep>(1 + links_.size() / kPeersPerGossipSlowdown);
  if (context_.clock.now() >= next_gossip_) {
    send_gossip(0);
  } else {
    gossip_timer_.arm_no_later_than(next_gossip_);
  }
}

void NodeMesh::send_gossip(std::uint64_t /*token*/) {
  next_gossip_ = context_.clock.now() + (context_.gossip_slowdown - 1) * context_.config.heartbeat_interval;
  for (const std::unique_ptr<Link>& link : links_) {
    link->established().send_gossip();
  }
}

/// Accepts, refuses or postpones a hello. A restarted member and a second process on a copy of its disk send the same
/// hello. The only way to tell them apart is to check whether the old process is still running.
void NodeMesh::handle_hello(Arrival& arrival, const Hello& hello) {
  Link* const link = find(hello.from);
  const bool was_held = std::exchange(arrival.held, std::nullopt).has_value();
  if (link != nullptr && hello.cluster == context_.config.cluster && link->is_contested_by(hello)) {
    if (was_held && link->established().has_responded_since(arrival.held_since)) {
      refuse(arrival, hello, duplicate_refusal(hello.from, context_.config.self));
      return;
    }
    arrival.held = hello;
    arrival.held_since = was_held ? arrival.held_since : context_.clock.now();
    link->challenge();
  } else if (const std::optional<Refusal> refusal = validate(hello)) {
    refuse(arrival, hello, *refusal);
  } else if (find(hello.from)->tries_address_before(hello)) {
    arrival.held = hello;
    arrival.held_since = context_.clock.now();
  } else {
    find(hello.from)->adopt(remove(*arrival.connection), hello);
  }
}

/// Rechecks the postponed hellos, newest first: if a member has restarted twice, only its last process is still
/// running.
void NodeMesh::revalidate_held(std::uint64_t /*token*/) {
  for (std::size_t i = arrivals_.size(); i-- > 0;) {
    if (const std::optional<Hello> hello = arrivals_[i].held) {
      handle_hello(arrivals_[i], *hello);
    }
  }
}

std::optional<Refusal> NodeMesh::validate(const Hello& hello) {
  Link* link = find(hello.from);
  const Hello self{.cluster = context_.config.cluster,
                   .from = context_.config.self,
                   .instance = context_.config.instance,
                   .consensus = context_.config.consensus,
                   .quorum_sizes = context_.config.quorum_sizes};
  const std::uint64_t age = self.cluster.value() - hello.cluster.value();
  const bool is_lost = std::ranges::count(context_.config.lost, hello.from) != 0;
  if (is_lost || (age == 0 ? link == nullptr && is_removed(hello.from) : age <= context_.config.former_cluster_ids)) {
    if (hello.history && hello.history->timeline.contradicts(context_.events.timeline())) {
      return timeline_refusal(hello.from, self.from);
    }
    if (is_lost) {
      return Refusal{RefusalCode::declared_lost, "node " + hex(hello.from.value()) +
                                                     " was declared lost, and its cluster continues as cluster " +
                                                     hex(self.cluster.value())};
    }
    return Refusal{RefusalCode::removed, "node " + hex(hello.from.value()) + " was removed from cluster " +
                                             hex(self.cluster.value()) + ": it cannot come back under this id"};
  }
  if (std::optional<Refusal> refusal = validate_hello(hello, self, link != nullptr)) {
    if (refusal->code == RefusalCode::unknown_node && !context_.lost_starts(hello).empty()) {
      if (std::optional<Refusal> fork = context_.events.on_unknown_prover(hello.from, hello.history->is_voter)) {
        return fork;
      }
      context_.check_ancestry(hello);
    }
    refusal->knows_data_dir = hello.history && hello.history->data_dir_id == context_.config.instance.data_dir_id;
    return refusal;
  }
  QUORATE_ASSERT(link != nullptr, "an unknown node is refused", hello.from);
  if (std::optional<Refusal> refusal = link->validate_newer(hello)) {
    return refusal;
  }
  return link->validate_direction(hello);
}

void NodeMesh::refuse(Arrival& arrival, const Hello& hello, const Refusal& refusal) {
  context_.traces.trace(
      {.name = trace_name(refusal.code), .a = hello.from.value(), .b = static_cast<std::uint64_t>(refusal.code)});
  arrival.refused = true;
  arrival.deadline = context_.clock.now() + kRefusedLimit;
  arrival.connection->send(FrameType::refusal, context_.config.instance.incarnation, encode_refusal(refusal));
  arm_timer();
  if (refusal.code == RefusalCode::older_attempt || refusal.code == RefusalCode::wrong_side) {
    return;
  }
  if (refusal.code == RefusalCode::forked && hello.history && hello.history->quorum_claim) {
    context_.events.on_quorum_claim(hello.from, *hello.history->quorum_claim);
  }
  Link* link = find(hello.from);
  if (link != nullptr && refusal.code == RefusalCode::wrong_node) {
    context_.events.on_link_event(hello.from, LinkEvent::id_mismatch);
  }
  const bool is_other_process = refusal.code == RefusalCode::wrong_cluster || refusal.code == RefusalCode::duplicate;
  if (link != nullptr && link->is_up() && is_other_process) {
    link = nullptr;  // the sender only shares this member's id, so do not report the refusal on the working link
  }
  if (link != nullptr) {
    link->report_rejection({refusal.text, refusal.code, hello.from});
  } else {
    report_rejection(hello.from, refusal.text);
  }
  context_.events.on_refusal(hello.from, refusal, true);
}

/// Sends the member list to a node that is not a member. That is safe: it holds names and addresses, but no user data.
void NodeMesh::respond_to_members_request(Arrival& arrival, std::string_view joining) {
  context_.traces.trace({.name = "peer.members_told"});
  arrival.refused = true;
  arrival.deadline = context_.clock.now() + kRefusedLimit;
  arrival.connection->send(FrameType::members, context_.config.instance.incarnation,
                           std::string(context_.events.describe_members(joining).view()));
  arm_timer();
}

/// Refuses the connection and returns true if its certificate is not acceptable. This check comes first, because other
/// refusals reveal information about the cluster and may affect an existing link.
bool NodeMesh::refuses_certificate(Arrival& arrival, const Frame& frame) {
  const env::MemberCertificate* const certificate = arrival.connection->certificate();
  if (certificate == nullptr) {
    return false;
  }
  const Hello hello = frame.type == FrameType::hello ? decode_hello(frame.body.view()).value_or(Hello()) : Hello();
  const Link* const link = hello.cluster == context_.config.cluster ? find(hello.from) : nullptr;
  std::optional<Refusal> refusal = validate_certificate(*certificate);
  if (!refusal && link != nullptr) {
    std::vector<MemberNames> members = context_.events.member_names();
    members.push_back({hello.from, "", link->peer().address});
    refusal = validate_claimed_id(*certificate, hello.from, members);
  } else if (!refusal && frame.type == FrameType::members_request) {
    refusal = validate_join_urls(*certificate, joining_urls(frame.body.view()), context_.events.member_names());
  }
  if (refusal) {
    // If the link is up, pass an empty Hello, so that an unauthenticated peer cannot get its refusal recorded as an
    // error of that working link.
    refuse(arrival, link != nullptr && !link->is_up() ? hello : Hello(), *refusal);
  }
  return refusal.has_value();
}

void NodeMesh::set_peer(Peer peer) {
  if (peer.node == context_.config.self || is_removed(peer.node)) {
    return;
  }
  if (Link* known = find(peer.node); known != nullptr) {
    known->set_address(std::move(peer.address));
    return;
  }
  links_.push_back(std::make_unique<Link>(context_, std::move(peer)));
  links_.back()->start();
}

void NodeMesh::retire(NodeId node) {
  if (is_removed(node)) {
    return;
  }
  removed_.push_back(node);
  context_.known_incarnations.forget(node);
  leaving_.push_back({node, context_.clock.now() + context_.config.silence_limit});
  arm_timer();
}

void NodeMesh::close_links(Instant now) {
  while (!leaving_.empty() && leaving_.front().until <= now) {
    const auto gone = std::ranges::find_if(
        links_, [node = leaving_.front().node](const auto& link) { return link->peer().node == node; });
    leaving_.erase(leaving_.begin());
    if (gone != links_.end()) {
      std::unique_ptr<Link> link = std::move(*gone);
      links_.erase(gone);
      link->close();
      closed_links_.push_back(std::move(link));
      context_.loop.defer(Callback<>::to<&NodeMesh::clear_closed>(this));
    }
  }
}

/// Reports each rejection once. Only the last kRememberedRejections are remembered.
void NodeMesh::report_rejection(NodeId node, const std::string& text) {
  for (const Rejection& known : rejections_) {
    if (known.node == node && known.text == text) {
      return;
    }
  }
  if (rejections_.size() == kRememberedRejections) {
    rejections_.erase(rejections_.begin());
  }
  rejections_.push_back({node, text});
  context_.events.on_peer_rejected(node, text);
}

void NodeMesh::on_lost(Connection& connection, const Loss& loss) {
  if (loss.by_damage) {
    context_.traces.trace({.name = "peer.damaged_handshake"});
  }
  context_.destroy_later(remove(connection));
}

std::unique_ptr<Connection> NodeMesh::remove(const Connection& connection) {
  const auto arrival = arrival_of(connection);
  if (arrival == arrivals_.end()) {
    return nullptr;
  }
  std::unique_ptr<Connection> result = std::move(arrival->connection);
  arrivals_.erase(arrival);
  return result;
}

void NodeMesh::arm_timer() {
  timer_.cancel();
  Instant earliest = Instant::max();
  for (const Arrival& arrival : arrivals_) {
    earliest = std::min(earliest, arrival.deadline);
  }
  if (!leaving_.empty()) {
    earliest = std::min(earliest, leaving_.front().until);
  }
  if (earliest != Instant::max()) {
    timer_.arm(earliest);
  }
}

void NodeMesh::on_timer(std::uint64_t /*token*/) {
  const Instant now = context_.clock.now();
  close_links(now);
  for (std::size_t i = 0; i < arrivals_.size();) {
    if (arrivals_[i].deadline <= now) {
      context_.destroy_later(std::move(arrivals_[i].connection));
      arrivals_.erase(arrivals_.begin() + static_cast<std::ptrdiff_t>(i));
    } else {
      ++i;
    }
  }
  arm_timer();
}

}  // namespace

Version lowest_version(Version own, std::span<const LinkStatus> links) {
  for (const LinkStatus& link : links) {
    own = link.up ? std::min(own, link.version) : own;
  }
  return own;
}

Result<std::unique_ptr<Mesh>> Mesh::start(MeshConfig config, env::Loop& loop, const env::Clock& clock,
                                          env::Entropy& entropy, env::Transport& transport,
                                          KnownIncarnations& known_incarnations, MeshEvents& events,
                                          TraceSink& traces) {
  QUORATE_TRY(check_config(config));
  auto mesh = std::make_unique<NodeMesh>(std::move(config), loop, clock, entropy, transport, known_incarnations, events,
                                         traces);
  QUORATE_TRY(mesh->start());
  return std::unique_ptr<Mesh>(std::move(mesh));
}

}  // namespace quorate::peer
