#include "net/peer/link.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/text.h"
#include "net/peer/heartbeat.h"

namespace quorate::peer {
namespace {

constexpr std::size_t kSmallMessage = 4096;
constexpr std::size_t kBulkPart = 4;
constexpr int kSilenceLimitsOfABusyLoop = 10;
constexpr std::int64_t kMaxOffsetMs = 1'000'000'000'000;  // 31 years: a larger offset would overflow a Duration

std::string milliseconds_text(Duration span) {
  return std::to_string(std::chrono::duration_cast<std::chrono::milliseconds>(span).count()) + " ms";
}

/// The reason why a connection failed or ended, as text for the status.
std::string words(const Loss& loss) {
  switch (loss.reason) {
    case env::CloseReason::refused: return "refused";
    case env::CloseReason::reset: return "reset by the other side";
    case env::CloseReason::remote: return "closed by the other side";
    case env::CloseReason::local:
    case env::CloseReason::unreachable: break;
  }
  return std::string(loss.detail);
}

std::uint64_t stamp(Instant now) { return static_cast<std::uint64_t>(now.time_since_epoch().count()); }

}  // namespace

void MeshContext::destroy_later(std::unique_ptr<Connection> connection) {
  if (connection != nullptr) {
    connection->close();
    if (ended.empty()) {
      loop.defer(Callback<>::to<&MeshContext::clear_ended>(this));
    }
    ended.push_back(std::move(connection));
  }
}

void MeshContext::clear_ended(std::uint64_t /*token*/) { clear_in_order(ended); }

std::vector<SeenStart> MeshContext::lost_starts(const Hello& hello) const {
  if (!config.checks_history || !hello.history || hello.history->data_dir_id != config.instance.data_dir_id) {
    return {};
  }
  std::vector<SeenStart> lost = hello.history->seen;
  std::erase_if(lost, [this](const SeenStart& seen) { return !known_incarnations.own().ancestry.has_lost(seen); });
  return lost;
}

void MeshContext::check_ancestry(const Hello& hello) {
  for (const SeenStart& seen : lost_starts(hello)) {
    events.on_rolled_back(hello.from, seen);
  }
}

Link::Link(MeshContext& context, Peer peer)
    : context_(context),
      peer_(std::move(peer)),
      timeout_(context.config.heartbeat_interval, context.config.silence_limit, context.wrong_suspicions) {
  status_.node = peer_.node;
  back_off_ = min_back_off();
  down_since_ = context_.clock.now();
}

LinkStatus Link::status() const {
  LinkStatus status = status_;
  status.timeout = context_.config.suspects_early ? timeout_.at(context_.clock.now()) : context_.config.silence_limit;
  if (!is_up()) {
    status.unreachable += context_.clock.now() - down_since_;
  }
  return status;
}

bool Link::can_relay() const {
  return gossip_ && gossip_->uses_detours && context_.config.uses_detours && relay_.is_none();
}

Duration Link::busy_for() const {
  const Instant until = last_heard_ + kHeartbeatsPerKeepalive * context_.config.heartbeat_interval;
  return is_up() && is_busy_ ? std::max(until - context_.clock.now(), Duration()) : Duration();
}

/// After a restart both nodes connect at once, because this node waits until it has tried all peers.
void Link::start() {
  if (connects_first() || (context_.config.checks_history && context_.config.instance.incarnation > Incarnation(1))) {
    connect(0);
  } else {
    schedule_connect(false);
  }
}

/// The node with the greater id waits longer before it connects. So if both addresses are reachable, the node with the
/// smaller id establishes the link first.
Duration Link::min_back_off() const {
  return connects_first() ? context_.config.reconnect_min : context_.config.reconnect_max / 2;
}

void Link::close() {
  go_down({"no longer a member"}, true);
  connect_timer_.cancel();
  state_ = State::closed;
}

void Link::exclude(const Refusal& refusal) {
  exclusion_ = refusal;
  if (state_ == State::recording || state_ == State::accepted || is_up()) {
    connection_->send(FrameType::refusal, context_.config.instance.incarnation, encode_refusal(refusal));
    go_down({refusal.text, refusal.code, peer_.node}, false);
  }
}

Hello Link::own_hello() const {
  std::optional<HelloHistory> history;
  if (context_.config.checks_history) {
    KnownIncarnations& known = context_.known_incarnations;
    const ProcessInstance* const instance = known.find(peer_.node);
    history = {context_.events.timeline(), known.own().ancestry.progress().repairs,
               instance == nullptr ? 0 : instance->data_dir_id, known.seen_starts(peer_.node),
               context_.events.is_voter()};
  }
  return Hello{.cluster = context_.config.cluster,
               .from = context_.config.self,
               .to = peer_.node,
               .instance = context_.config.instance,
               .attempt = attempt_,
               .consensus = context_.config.consensus,
               .quorum_sizes = context_.config.quorum_sizes,
               .runs_as = context_.config.version,
               .offers_link = !accepted_,
               .history = std::move(history)};
}

// Connecting and handshake.

/// Takes only a detour that was already up when the direct connection failed. A newer one means that the peer has just
/// started, and a direct connection will probably work now.
void Link::connect(std::uint64_t /*token*/) {
  ++attempt_;
  state_ = State::connecting;
  accepted_ = false;
  connection_ = std::make_unique<Connection>(*this);
  const std::optional<Instant> failed_at = std::exchange(direct_failed_at_, std::nullopt);
  const std::vector<Detours::Route> routes =
      failed_at ? context_.detours->routes_to(peer_.node, *failed_at) : std::vector<Detours::Route>();
  if (routes.empty()) {
    relay_ = NodeId();
    connection_->connect(context_.transport, peer_.address);
  } else {
    const Detours::Route& route = routes[failed_detours_++ % routes.size()];
    relay_ = route.relay;
    connection_->connect(context_.detours->connect(route, peer_.address, *connection_));
  }
  arm(context_.clock.now() + context_.config.silence_limit);
}

void Link::note_unreachable() {
  context_.events.on_peer_tried(peer_.node);
  if (relay_.is_none()) {
    direct_failed_at_ = context_.clock.now();
  }
}

void Link::switch_to_direct(std::uint64_t /*token*/) {
  std::unique_ptr<Connection> direct = probe_.take_connection();
  trace("peer.detour_ended");
  go_down({"the direct connection works again"}, false);
  ++attempt_;
  accepted_ = false;
  relay_ = NodeId();
  connection_ = std::move(direct);
  connection_->set_owner(*this);
  on_connected(*connection_);
}

void Link::on_connected(Connection& /*connection*/) {
  state_ = State::handshaking;
  arm(context_.clock.now() + connection_->response_timeout(context_.config.silence_limit));
  sent_timeline_ = context_.events.timeline();
  connection_->send(FrameType::hello, context_.config.instance.incarnation, encode_hello(own_hello()));
}

void Link::handle_handshake(const Frame& frame) {
  if (frame.type == FrameType::refusal) {
    handle_refusal(frame);
    return;
  }
  if (frame.type != FrameType::hello) {
    trace("peer.early_frame");  // arrived before the hello; links do not guarantee delivery
    return;
  }
  const Result<Hello> hello = decode_hello(frame.body.view());
  if (!hello) {
    damaged(hello.error().text);
    return;
  }
  std::optional<Refusal> refusal = validate_hello(*hello, own_hello(), true);
  if (!refusal) {
    refusal = validate_known_peer(*hello);
  }
  if (refusal) {
    trace(trace_name(refusal->code), static_cast<std::uint64_t>(refusal->code));
    connection_->send(FrameType::refusal, context_.config.instance.incarnation, encode_refusal(*refusal));
    const LinkError error{refusal->text, refusal->code, peer_.node};
    report_rejection(error);
    go_down(error, true);
    context_.events.on_refusal(peer_.node, *refusal, true);
    return;
  }
  record_instance(*hello);
}

void Link::handle_refusal(const Frame& frame) {
  const Result<Refusal> refusal = decode_refusal(frame.body.view());
  if (!refusal) {
    damaged(refusal.error().text);
    return;
  }
  trace("peer.refused_by", static_cast<std::uint64_t>(refusal->code));
  const bool is_wrong_side = refusal->code == RefusalCode::wrong_side;
  const bool repairable = refusal->code != RefusalCode::older_attempt && !is_wrong_side;
  const LinkError error{refusal->text, refusal->code, context_.config.self};
  if (repairable) {
    report_rejection(error);
  }
  const ProcessInstance* known = context_.known_incarnations.find(peer_.node);
  const bool is_known_process = is_wrong_side && known != nullptr && known->incarnation == frame.sender;
  go_down(is_wrong_side ? reported_rejection_ : error, repairable);
  has_tried_address_ = !is_known_process;  // if the peer's known process refused, it is alive and will connect to us
  context_.events.on_refusal(peer_.node, *refusal, false);
  if (refusal->code == RefusalCode::wrong_cluster) {
    context_.events.on_link_event(peer_.node, LinkEvent::other_cluster);
  }
  // If the hello lacked the timeline, the peer may belong to a former cluster. The next attempt tells.
  if (refusal->code == RefusalCode::removed && (accepted_ || sent_timeline_ == context_.events.timeline())) {
    context_.events.on_removed(refusal->text);
  }
}

std::optional<Refusal> Link::validate_known_peer(const Hello& hello) const {
  if (const std::optional<Divergence>& own = context_.known_incarnations.own().quarantine) {
    return quarantine_refusal(context_.config.self, *own);
  }
  if (exclusion_ && hello.instance == peer_instance_) {
    return exclusion_;
  }
  if (const ProcessInstance* known = context_.known_incarnations.find(peer_.node)) {
    const bool checks_ancestry =
        context_.config.checks_history && hello.history && !context_.known_incarnations.seen_starts(peer_.node).empty();
    if (std::optional<Refusal> refusal = validate_incarnation(hello, *known, context_.config.self, checks_ancestry)) {
      return refusal;
    }
  }
  return validate_version(hello, context_.cluster_version);
}

std::optional<Refusal> Link::validate_newer(const Hello& hello) const {
  if (std::optional<Refusal> refusal = validate_known_peer(hello)) {
    return refusal;
  }
  if (hello.instance == peer_instance_ && hello.attempt <= peer_attempt_) {
    return Refusal{RefusalCode::older_attempt, "a newer connection of this node is there already"};
  }
  return std::nullopt;
}

/// If both nodes connect at once, only one of the two hellos may be accepted: otherwise each node would close its own
/// connection. So the node that should connect first refuses the peer's hello. It does so only every second time,
/// because its own hello may have gone to a stale address, and the link would then never come up.
std::optional<Refusal> Link::validate_direction(const Hello& hello) {
  if (!connects_first()) {
    return std::nullopt;
  }
  refused_crossing_ = state_ == State::handshaking && !refused_crossing_;
  if (hello.offers_link && !refused_crossing_) {
    return std::nullopt;
  }
  return Refusal{RefusalCode::wrong_side, "node " + hex(peer_.node.value()) + " has to wait for node " +
                                              hex(context_.config.self.value()) + " to connect"};
}

/// True if the hello comes from a second process that claims to be the connected peer. Returns false if that process
/// has a different data directory id, because validate_incarnation() refuses it anyway.
bool Link::is_contested_by(const Hello& hello) const {
  const bool has_process = state_ == State::recording || state_ == State::accepted || state_ == State::up;
  return has_process && hello.instance != peer_instance_ && hello.instance.data_dir_id == peer_instance_.data_dir_id;
}

/// After this node starts, a duplicate of the peer, running on a copy of its data directory, may connect before the
/// real peer does. So this node first tries the peer's known address. That is unnecessary if this node has the smaller
/// id: it then connects to that address immediately, and its own connection takes precedence (validate_direction()).
bool Link::tries_address_before(const Hello& hello) {
  const ProcessInstance* known = context_.known_incarnations.find(peer_.node);
  if (has_tried_address_ || connects_first() || known == nullptr || *known == hello.instance ||
      (state_ != State::waiting && state_ != State::connecting && state_ != State::handshaking)) {
    return false;
  }
  challenged_at_ = context_.clock.now();
  if (state_ == State::waiting) {
    connect(0);
  }
  return true;
}

/// Checks whether the connected process is still alive, after another process has sent a hello with the same node id.
/// Merely receiving bytes proves nothing: the process may have sent them before it exited and was restarted. Only its
/// echo of a timestamp sent after the new hello shows that two processes are running at the same time.
void Link::challenge() {
  challenged_at_ = context_.clock.now();
  trace("peer.challenged");
  if (is_up()) {
    send_heartbeat(FrameType::heartbeat, *challenged_at_);
  }
}

void Link::end_challenge() {
  if (std::exchange(challenged_at_, std::nullopt)) {
    context_.loop.defer(context_.revalidate_held);
  }
}

void Link::adopt(std::unique_ptr<Connection> connection, const Hello& hello) {
  if (state_ != State::waiting) {
    go_down({hello.instance == peer_instance_ ? "connected again" : "restarted"}, false);
  }
  connection_ = std::move(connection);
  connection_->set_owner(*this);
  relay_ = connection_->relay();
  ++attempt_;
  accepted_ = true;
  arm(context_.clock.now() + context_.config.silence_limit);
  record_instance(hello);
}

void Link::record_instance(const Hello& hello) {
  state_ = State::recording;
  if (std::exchange(peer_instance_, hello.instance) != hello.instance) {
    reported_incarnation_ = std::max(reported_incarnation_.next(), hello.instance.incarnation);
    exclusion_.reset();
  }
  peer_attempt_ = hello.attempt;
  peer_version_ = hello.runs_as;
  peer_disk_.reset();
  if (context_.config.checks_history && hello.history) {
    peer_disk_ = {.repairs = hello.history->repairs};
  }
  context_.check_ancestry(hello);
  on_incarnation_recorded();
}

void Link::on_incarnation_recorded() {
  if (state_ != State::recording || !context_.known_incarnations.record(peer_.node, peer_instance_, peer_disk_)) {
    return;
  }
  connection_->allow_messages(context_.config.max_frame_bytes);
  if (accepted_) {
    state_ = State::accepted;
    connection_->send(FrameType::hello, context_.config.instance.incarnation, encode_hello(own_hello()));
  } else {
    come_up();
  }
}

/// Handles a frame after this node has accepted the peer's hello. A regular frame proves that the peer has accepted
/// ours too, so it brings the link up.
void Link::handle_accepted(Frame& frame) {
  if (frame.type == FrameType::refusal) {
    handle_refusal(frame);
  } else if (frame.type != FrameType::hello && frame.sender == peer_instance_.incarnation) {
    come_up();
    handle_established(frame);
  } else {
    trace("peer.early_frame");
  }
}

void Link::report_rejection(const LinkError& error) {
  context_.events.on_peer_tried(peer_.node);
  status_.last_error = error;
  if (std::exchange(reported_rejection_, error).text != error.text) {
    context_.events.on_peer_rejected(peer_.node, error.text);
  }
}

void Link::come_up() {
  const Instant now = context_.clock.now();
  state_ = State::up;
  status_.up = true;
  status_.instance = peer_instance_;
  status_.version = peer_version_;
  status_.last_error = reported_rejection_ = {};
  status_.unreachable += now - down_since_;
  up_since_ = last_heard_ = now;
  is_suspected_ = is_busy_ = false;
  timeout_.on_link_up(now);
  status_.relay = relay_;
  direct_failed_at_.reset();
  failed_detours_ = 0;
  round_trips_ = heartbeat_delays_ = {};
  if (relay_.is_none()) {
    start_keepalive();
  } else {
    trace("peer.detour_up", relay_.value());
    probe_.start();
  }
  next_gossip_ = now;
  context_.gossip_changed();
  echo_ = 0;
  last_acknowledged_ = Instant::min();
  refused_crossing_ = false;
  if (!accepted_) {
    send_heartbeat(FrameType::heartbeat, now);
    next_heartbeat_ = now + context_.config.heartbeat_interval;
  } else {
    next_heartbeat_ = Instant::max();
  }
  arm(std::min(next_heartbeat_, check_silence(now)));
  trace("peer.link_up", peer_instance_.incarnation.value());
  context_.events.on_link_event(peer_.node, LinkEvent::established);
  context_.events.on_peer_up(peer_.node, reported_incarnation_);
  context_.events.on_peer_tried(peer_.node);
}

/// Sets the frame that another thread sends while this node's loop is blocked. The frame is a heartbeat, so that the
/// peer responds to it. Otherwise the peer would appear to have been silent when the loop resumes.
void Link::start_keepalive() {
  const MeshConfig& config = context_.config;
  const Buffer body = encode_heartbeat({.is_keepalive = true});
  FrameBatch batch;
  batch.add(Frame{.type = FrameType::heartbeat, .sender = config.instance.incarnation}, {&body, 1});
  connection_->set_keepalive({.frame = Buffer::copy_of(batch.chunks().front().view()),
                              .interval = config.heartbeat_interval / 2,
                              .limit = kSilenceLimitsOfABusyLoop * config.silence_limit});
}

void Link::go_down(const LinkError& error, bool backs_off) {
  const bool was_up = state_ == State::up;
  context_.destroy_later(std::move(connection_));
  batch_.clear();
  state_ = State::waiting;
  has_tried_address_ = true;
  status_.up = false;
  status_.relay = NodeId();
  gossip_.reset();
  probe_.stop();
  status_.last_error = error;
  timer_.cancel();
  if (was_up && context_.clock.now() - up_since_ >= context_.config.reconnect_max) {
    back_off_ = min_back_off();  // the link was stable for a while, so reset the backoff
  }
  schedule_connect(backs_off);
  end_challenge();
  if (was_up) {
    context_.gossip_changed();
    ++status_.losses;
    down_since_ = context_.clock.now();
    trace("peer.link_down", peer_instance_.incarnation.value());
    context_.events.on_peer_down(peer_.node, reported_incarnation_, error.text);
  }
}

void Link::schedule_connect(bool backs_off) {
  if (backs_off) {
    back_off_ = context_.config.reconnect_max;
  }
  const auto longest = static_cast<std::uint64_t>(back_off_.count());
  const Duration delay(static_cast<Duration::rep>(context_.entropy.between(longest / 2, longest)));
  back_off_ = std::min(back_off_ * 2, context_.config.reconnect_max);
  connect_timer_.arm(context_.clock.now() + delay);
}

void Link::on_lost(Connection& /*connection*/, const Loss& loss) {
  if (loss.by_damage) {
    damaged(loss.detail);
    return;
  }
  if (loss.is_foreign) {
    report_rejection({std::string(loss.detail)});
    go_down({std::string(loss.detail)}, true);
    return;
  }
  if (loss.reason == env::CloseReason::refused) {
    // Connection refused: the host is reachable, so the peer's process is starting or was just killed. Retries are
    // cheap, so keep the backoff short.
    back_off_ = std::min(back_off_, std::max(min_back_off(), context_.config.reconnect_max / 8));
  }
  if (!is_up()) {
    note_unreachable();
  }
  go_down({words(loss)}, false);
}

void Link::damaged(std::string_view what) {
  ++status_.damaged_frames;
  trace("peer.damaged_frame");
  go_down({"damaged: " + std::string(what)}, false);
}

// Established link.

void Link::on_bytes_received(Connection& /*connection*/, std::size_t bytes) {
  status_.received_bytes += bytes;
  if (state_ != State::up) {
    return;
  }
  const Instant now = context_.clock.now();
  const Duration silence = now - std::exchange(last_heard_, now);
  context_.last_heard = now;
  if (silence > context_.config.heartbeat_interval) {
    timeout_.on_delay(now, silence - context_.config.heartbeat_interval);
  }
  if (std::exchange(is_suspected_, false)) {
    ++status_.wrong_suspicions;
    trace("peer.suspicion_wrong");
    timeout_.on_wrong_suspicion(now, silence);
  }
}

void Link::on_frame(Connection& /*connection*/, Frame& frame) {
  switch (state_) {
    case State::up: handle_established(frame); return;
    case State::accepted: handle_accepted(frame); return;
    // While the peer's instance is being recorded, all frames are ignored. That includes a refusal, because the peer
    // closes the connection after it anyway.
    case State::recording: trace("peer.early_frame"); return;
    case State::waiting:
    case State::connecting:
    case State::handshaking:
    case State::closed: handle_handshake(frame); return;
  }
}

void Link::handle_established(Frame& frame) {
  if (frame.sender != peer_instance_.incarnation) {
    ++status_.stale_frames;  // sent by an earlier instance of the peer, or by one that did no handshake
    trace("peer.stale_frame", frame.sender.value());
    return;
  }
  is_busy_ = false;
  switch (frame.type) {
    case FrameType::message: deliver(frame); return;
    case FrameType::heartbeat:
    case FrameType::heartbeat_response: handle_heartbeat(frame); return;
    case FrameType::relay:
    case FrameType::relayed: context_.detours->on_frame(*this, frame); return;
    case FrameType::probe: return;  // a late echo
    case FrameType::hello:          // a duplicate
      trace("peer.repeated_hello");
      return;
    case FrameType::refusal:
      if (decode_refusal(frame.body.view()).value_or(Refusal()).has_divergence()) {
        handle_refusal(frame);
      } else {
        go_down({"closed by the other side"}, false);  // the peer has accepted a newer connection
      }
      return;
    case FrameType::members_request:
    case FrameType::members: damaged("a members request or response on an established link"); return;
  }
}

void Link::deliver(Frame& frame) {
  if (frame.channel < static_cast<std::uint8_t>(Channel::consensus) ||
      frame.channel > static_cast<std::uint8_t>(Channel::repairing)) {
    damaged("a message for unknown channel " + std::to_string(frame.channel));
    return;
  }
  context_.events.on_message(peer_.node, static_cast<Channel>(frame.channel), frame.group, std::move(frame.body));
}

void Link::handle_heartbeat(const Frame& frame) {
  const Instant now = context_.clock.now();
  const std::optional<Heartbeat> heartbeat = decode_heartbeat(frame.body.view());
  if (!heartbeat) {
    damaged("a heartbeat that is too short");
    return;
  }
  is_busy_ = heartbeat->is_keepalive;
  Duration max_delay = context_.config.silence_limit;
  if (heartbeat->disk && peer_disk_) {
    context_.known_incarnations.note_progress(peer_.node, *heartbeat->disk);
  }
  const std::uint64_t elapsed = stamp(now) - heartbeat->echo;
  if (heartbeat->echo != 0 && heartbeat->echo <= stamp(now) && heartbeat->held <= elapsed) {
    last_acknowledged_ = std::max(last_acknowledged_, now - Duration(static_cast<Duration::rep>(elapsed)));
    if (challenged_at_ && has_responded_since(*challenged_at_)) {
      end_challenge();
    }
    max_delay = status_.round_trip = Duration(static_cast<Duration::rep>(elapsed - heartbeat->held));
    status_.round_trips.add(status_.round_trip);
    round_trips_.add(status_.round_trip);
    timeout_.on_delay(now, status_.round_trip);
    if (heartbeat->wall_ms) {
      const auto ahead =
          static_cast<std::int64_t>(*heartbeat->wall_ms - static_cast<std::uint64_t>(context_.clock.wall().unix_ms));
      status_.clock_offset =
          std::chrono::milliseconds(std::clamp(ahead, -kMaxOffsetMs, kMaxOffsetMs)) + status_.round_trip / 2;
    }
  }
  if (heartbeat->wall_ms && !heartbeat->is_keepalive) {
    status_.clock = ClockReading{{static_cast<std::int64_t>(*heartbeat->wall_ms)}, now, max_delay};
  }
  echo_ = heartbeat->sent_at;
  echo_since_ = now;
  // A peer that sends heartbeats and reads nothing must not make the queue grow without limit.
  const bool is_full = batch_.bytes() + connection_->unsent_bytes() > context_.config.max_queue_bytes;
  if (frame.type == FrameType::heartbeat && !is_full) {
    send_heartbeat(FrameType::heartbeat_response, now);
  }
  if (!heartbeat->gossip.empty() && context_.config.gossips) {
    handle_gossip(heartbeat->gossip, heartbeat->sent_at);
  }
}

void Link::handle_gossip(ByteView bytes, std::uint64_t sent_at) {
  std::optional<Gossip> gossip = decode_gossip(bytes);
  if (!gossip || (gossip_ && sent_at < gossip_sent_at_)) {
    return;
  }
  if (!gossip_) {
    context_.gossip_changed();  // can_relay() may have become true
  }
  gossip_ = std::move(gossip);
  gossip_sent_at_ = sent_at;
  gossip_received_at_ = context_.clock.now();
  context_.events.on_gossip(peer_.node);
  context_.detours->check_routes();  // last, because it may end this link too
}

void Link::send_gossip() {
  if (is_up() && has_room(Channel::service, kSmallMessage)) {
    next_gossip_ = context_.clock.now();
    send_heartbeat(FrameType::heartbeat, next_gossip_);
  }
}

/// Sends a heartbeat or a response to one. `sent_at` uses this node's monotonic clock; the peer only echoes the value.
void Link::send_heartbeat(FrameType type, Instant now) {
  std::string gossip;
  if (context_.config.gossips && now >= next_gossip_) {
    gossip = encode_gossip(context_.mesh->own_gossip());
    next_gossip_ = now + context_.gossip_slowdown * context_.config.silence_limit;
  }
  const DiskProgress disk = context_.known_incarnations.own().ancestry.progress();
  const Buffer part = encode_heartbeat({.sent_at = stamp(now),
                                        .echo = echo_,
                                        .held = echo_ == 0 ? 0 : stamp(now) - stamp(echo_since_),
                                        .wall_ms = static_cast<std::uint64_t>(context_.clock.wall().unix_ms),
                                        .gossip = gossip,
                                        .disk = peer_disk_ ? std::optional(disk) : std::nullopt});
  batch_.add(Frame{.type = type, .sender = context_.config.instance.incarnation}, {&part, 1});
  request_flush();
}

/// True if the message fits into the send queue, which all groups share. Entries and snapshots can be resent, so they
/// may use only part of it. The rest is reserved for heartbeats and forwarded requests, which must not be dropped.
bool Link::has_room(Channel channel, std::size_t bytes) const {
  const std::size_t limit = context_.config.max_queue_bytes;
  const std::size_t queued = batch_.bytes() + connection_->unsent_bytes();
  if (channel != Channel::service && bytes > kSmallMessage && queued > 0 &&
      queued + bytes + kFrameHeaderBytes > limit / kBulkPart) {
    return false;
  }
  return queued + bytes + kFrameHeaderBytes <= limit;
}

bool Link::send(Channel channel, GroupId group, std::span<const Buffer> parts) {
  std::size_t bytes = 0;
  for (const Buffer& part : parts) {
    bytes += part.size();
  }
  if (!is_up() || bytes > context_.config.max_frame_bytes || !has_room(channel, bytes)) {
    ++status_.dropped_frames;
    trace(is_up() ? "peer.queue_full" : "peer.sent_while_down", bytes);
    return false;
  }
  batch_.add(Frame{.type = FrameType::message,
                   .channel = static_cast<std::uint8_t>(channel),
                   .group = group,
                   .sender = context_.config.instance.incarnation},
             parts);
  request_flush();
  return true;
}

/// The packets of other members may use only half of the queue.
bool Link::send_packet(FrameType type, NodeId node, std::span<const Buffer> parts) {
  const std::size_t limit = context_.config.max_queue_bytes / (type == FrameType::relayed ? 2 : 1);
  if (!is_up() || batch_.bytes() + connection_->unsent_bytes() > limit) {
    ++status_.dropped_frames;
    return false;
  }
  batch_.add(Frame{.type = type, .group = GroupId(node.value()), .sender = context_.config.instance.incarnation},
             parts);
  request_flush();
  return true;
}

void Link::request_flush() {
  if (!flush_requested_) {
    flush_requested_ = true;
    context_.loop.defer(Callback<>::to<&Link::flush>(this));
  }
}

void Link::flush(std::uint64_t /*token*/) {
  flush_requested_ = false;
  if (is_up()) {
    status_.sent_bytes += batch_.bytes();
    connection_->send(batch_);
  }
}

void Link::arm(Instant deadline) {
  connect_timer_.cancel();
  timer_.arm(deadline);
}

void Link::on_timer(std::uint64_t /*token*/) {
  if (state_ == State::connecting && connection_->is_opening_within_limits()) {
    return;
  }
  if (state_ != State::up) {
    note_unreachable();
    go_down({state_ == State::connecting ? "timed out" : "connected, but does not respond"}, false);
    return;
  }
  const Instant now = context_.clock.now();
  // Measure the silence up to the timer's deadline, not up to `now`. All frames that arrived by the deadline have been
  // read, but later ones may still be waiting in the socket if the loop was busy.
  if (timer_.deadline() - last_heard_ >= context_.config.silence_limit) {
    note_unreachable();
    go_down({"silent for " + milliseconds_text(now - last_heard_)}, false);
    return;
  }
  timeout_.on_delay(now, now - timer_.deadline());
  if (now >= next_heartbeat_) {
    status_.late_heartbeats += now - next_heartbeat_ > context_.config.heartbeat_interval ? 1 : 0;
    heartbeat_delays_.add(now - next_heartbeat_);
    send_heartbeat(FrameType::heartbeat, now);
    next_heartbeat_ = now + context_.config.heartbeat_interval;
  }
  arm(std::min(next_heartbeat_, check_silence(now)));
}

/// There are two cases in which a silent peer is not suspected:
/// - This node was itself paused. It notices that, because its timer should fire every heartbeat interval, and it
///   extends the timeout by more than the length of the pause.
/// - This node hears from no other peer either. It is probably partitioned itself, and could not be elected anyway.
Instant Link::check_silence(Instant now) {
  const MeshConfig& config = context_.config;
  const Instant down_at = last_heard_ + config.silence_limit;
  if (!config.suspects_early) {
    return down_at;
  }
  const Instant next_check = std::min(down_at, now + config.heartbeat_interval);
  if (const Instant suspect_at = last_heard_ + timeout_.at(now); now < suspect_at) {
    return std::min(next_check, suspect_at);
  }
  const bool hears_others = context_.last_heard - last_heard_ > 5 * config.heartbeat_interval / 4;
  if (hears_others && !std::exchange(is_suspected_, true)) {
    trace("peer.suspected");
    context_.events.on_peer_suspected(peer_.node);
  }
  return next_check;
}

void Link::trace(std::string_view name, std::uint64_t b) const {
  context_.traces.trace({.name = name, .a = peer_.node.value(), .b = b});
}

}  // namespace quorate::peer
