#include "net/peer/established_link.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/assert.h"
#include "base/total_size.h"
#include "net/peer/detours.h"

namespace quorate::peer {
namespace {

/// The error of a clock offset is up to half the round trip, so a slower heartbeat gives none.
constexpr Duration kMaxRoundTripForClockOffset = std::chrono::seconds(1);
constexpr int kSilenceLimitsOfABusyLoop = 10;
constexpr std::int64_t kMaxOffsetMs = 1'000'000'000'000;  // 31 years: a larger offset would overflow a Duration

std::uint64_t stamp(Instant now) { return static_cast<std::uint64_t>(now.time_since_epoch().count()); }

/// The peer may have more memory than this node, and may use half of its queue for bulk data.
Reassembler make_reassembler(const MeshConfig& config) {
  return {config.max_frame_bytes, std::max(config.max_queue_bytes, 3 * config.max_frame_bytes)};
}

}  // namespace

EstablishedLink::EstablishedLink(MeshContext& context, NodeId peer, EstablishedLinkOwner& owner)
    : context_(context),
      owner_(owner),
      status_{.node = peer},
      down_since_(context.clock.now()),
      queue_({context.config.instance.incarnation, context.config.max_queue_bytes, context.config.heartbeat_interval,
              context.config.silence_limit}),
      reassembler_(make_reassembler(context.config)),
      timeout_(context.config.heartbeat_interval, context.config.silence_limit, context.wrong_suspicions) {}

// ---- up and down --------------------------------------------------------------------------------------------

void EstablishedLink::start(Connection& connection, const Terms& terms) {
  QUORATE_ASSERT(connection_ == nullptr, "a link has one connection", peer());
  if (terms.instance != status_.instance || terms.version != status_.version) {
    queue_.discard();
    reassembler_ = make_reassembler(context_.config);
  }
  connection_ = &connection;
  checks_history_ = terms.checks_history;
  sends_heartbeats_ = terms.sends_heartbeats;
  status_.instance = terms.instance;
  status_.version = terms.version;
  relay_ = terms.relay;
  if (terms.relay.is_none()) {
    start_keepalive();
  }
  come_up();
  const Instant now = up_since_;
  reassembler_.restart();
  std::vector<Buffer> repeated;
  const std::uint64_t position = queue_.restart(now, repeated);
  if (!repeated.empty()) {
    trace("peer.frames_repeated", total_size(repeated));
  }
  append_heartbeat(FrameType::heartbeat, now, position);
  chunks_.insert(chunks_.end(), repeated.begin(), repeated.end());
  write_chunks();
}

void EstablishedLink::resume() {
  QUORATE_ASSERT(is_silent_, "only a silent link resumes", peer());
  come_up();
  send_heartbeat(FrameType::heartbeat);
}

void EstablishedLink::come_up() {
  const Instant now = context_.clock.now();
  is_silent_ = is_suspected_ = is_busy_ = false;
  status_.unreachable += now - down_since_;
  up_since_ = last_heard_ = last_heartbeat_ = next_gossip_ = now;
  timeout_.on_link_up(now);
  round_trips_ = heartbeat_delays_ = {};
  echo_ = 0;
  last_acknowledged_ = Instant::min();
  context_.gossip_changed();
  request_flush();
  next_heartbeat_ = sends_heartbeats_ ? now + context_.config.heartbeat_interval : Instant::max();
  timer_.arm(std::min(next_heartbeat_, check_silence(now)));
}

void EstablishedLink::suspend() {
  go_down();
  is_silent_ = true;
}

void EstablishedLink::stop() {
  if (is_up()) {
    go_down();
  }
  is_silent_ = false;
  connection_ = nullptr;
  ++status_.closed_connections;
}

void EstablishedLink::go_down() {
  packets_.clear();
  due_heartbeat_.reset();
  saturated_since_.reset();
  status_.is_peer_saturated = false;
  gossip_.reset();
  ++status_.losses;
  down_since_ = context_.clock.now();
  timer_.arm(std::max(expires_at(), down_since_));
}

/// Counts from the last acknowledgement, not from the last byte. On a path that drops only large packets, each new
/// connection would otherwise begin with the same frames, and stall again.
Instant EstablishedLink::expires_at() const {
  return queue_.last_progress() + kSilenceLimitsUntilClose * context_.config.silence_limit;
}

/// Sets the frame that another thread sends while this node's loop is blocked. The frame is a heartbeat, so that the
/// peer responds to it. Otherwise the peer would appear to have been silent when the loop resumes.
void EstablishedLink::start_keepalive() {
  const MeshConfig& config = context_.config;
  const Buffer body = encode_heartbeat({.is_keepalive = true});
  FrameBatch batch;
  batch.add(Frame{.type = FrameType::heartbeat, .sender = config.instance.incarnation}, {&body, 1});
  connection_->set_keepalive({.frame = Buffer::copy_of(batch.chunks().front().view()),
                              .interval = config.heartbeat_interval / 2,
                              .limit = kSilenceLimitsOfABusyLoop * config.silence_limit});
}

LinkStatus EstablishedLink::status() const {
  LinkStatus status = status_;
  status.up = is_up();
  status.relay = is_up() ? relay_ : NodeId();
  status.queued_bytes = queue_.waiting_bytes();
  status.acknowledged_bytes = queue_.acknowledged_bytes();
  status.timeout = context_.config.suspects_early ? timeout_.at(context_.clock.now()) : context_.config.silence_limit;
  if (!is_up()) {
    status.unreachable += context_.clock.now() - down_since_;
  }
  return status;
}

bool EstablishedLink::can_relay() const {
  return gossip_ && gossip_->uses_detours && context_.config.uses_detours && relay_.is_none();
}

Duration EstablishedLink::busy_for() const {
  const Instant until = last_heard_ + kHeartbeatsPerKeepalive * context_.config.heartbeat_interval;
  return is_up() && is_busy_ ? std::max(until - context_.clock.now(), Duration()) : Duration();
}

// ---- receiving ----------------------------------------------------------------------------------------------

void EstablishedLink::on_bytes_received(std::size_t bytes) {
  status_.received_bytes += bytes;
  if (!is_up()) {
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
  // The peer's heartbeat may be behind a large frame. It must not take the missing response for silence.
  if (now - last_heartbeat_ > 2 * context_.config.heartbeat_interval) {
    send_heartbeat(FrameType::heartbeat_response);
  }
}

void EstablishedLink::on_frame(Frame& frame) {
  if (frame.sender != status_.instance.incarnation) {
    ++status_.stale_frames;  // sent by an earlier instance of the peer, or by one that did no handshake
    trace("peer.stale_frame", frame.sender.value());
    return;
  }
  is_busy_ = false;
  switch (frame.type) {
    case FrameType::message:
    case FrameType::fragment: deliver(frame); return;
    case FrameType::heartbeat:
    case FrameType::heartbeat_response: handle_heartbeat(frame); return;
    case FrameType::relay:
    case FrameType::relayed: context_.detours->on_frame(*this, frame); return;
    case FrameType::probe: return;  // a late echo
    case FrameType::hello:          // a duplicate
      trace("peer.repeated_hello");
      return;
    case FrameType::refusal: owner_.on_late_refusal(frame); return;
    case FrameType::members_request:
    case FrameType::members: owner_.on_damaged("a members request or response on an established link"); return;
  }
}

void EstablishedLink::deliver(Frame& frame) {
  if (frame.channel < static_cast<std::uint8_t>(Channel::consensus) ||
      frame.channel > static_cast<std::uint8_t>(Channel::repairing)) {
    owner_.on_damaged("a message for unknown channel " + std::to_string(frame.channel));
    return;
  }
  switch (reassembler_.add(frame)) {
    case Reassembler::Found::message:
      context_.events.on_message(peer(), static_cast<Channel>(frame.channel), frame.group, std::move(frame.body));
      return;
    case Reassembler::Found::nothing: return;
    case Reassembler::Found::damaged: owner_.on_damaged("a fragment with impossible sizes"); return;
  }
}

void EstablishedLink::handle_heartbeat(const Frame& frame) {
  const Instant now = context_.clock.now();
  const std::optional<Heartbeat> heartbeat = decode_heartbeat(frame.body.view());
  if (!heartbeat) {
    owner_.on_damaged("a heartbeat that is too short");
    return;
  }
  is_busy_ = heartbeat->is_keepalive;
  status_.is_peer_saturated = heartbeat->is_saturated;
  Duration max_delay = context_.config.silence_limit;
  if (heartbeat->disk && checks_history_) {
    context_.known_incarnations.note_progress(peer(), *heartbeat->disk);
  }
  if (heartbeat->positions) {
    reassembler_.on_position(heartbeat->positions->next);
    queue_.on_acknowledged(now, heartbeat->positions->received, heartbeat->is_saturated);
    if (queue_.waiting_bytes() > 0) {
      request_flush();
    }
  }
  const std::uint64_t elapsed = stamp(now) - heartbeat->echo;
  if (heartbeat->echo != 0 && heartbeat->echo <= stamp(now) && heartbeat->held <= elapsed) {
    const Instant sent_at = now - Duration(static_cast<Duration::rep>(elapsed));
    last_acknowledged_ = std::max(last_acknowledged_, sent_at);
    owner_.on_acknowledged();
    max_delay = Duration(static_cast<Duration::rep>(elapsed - heartbeat->held));
    if (sent_at >= up_since_) {  // an earlier one measures the outage
      measure_round_trip(*heartbeat, sent_at, max_delay);
    }
  }
  if (heartbeat->wall_ms && !heartbeat->is_keepalive) {
    status_.clock = ClockReading{{static_cast<std::int64_t>(*heartbeat->wall_ms)}, now, max_delay};
  }
  echo_ = heartbeat->sent_at;
  echo_since_ = now;
  if (frame.type == FrameType::heartbeat) {
    send_heartbeat(FrameType::heartbeat_response);
  }
  if (!heartbeat->gossip.empty() && context_.config.gossips) {
    handle_gossip(heartbeat->gossip, heartbeat->sent_at);
  }
}

void EstablishedLink::measure_round_trip(const Heartbeat& heartbeat, Instant sent_at, Duration round_trip) {
  const Instant now = context_.clock.now();
  status_.round_trip = round_trip;
  timeout_.on_delay(now, round_trip);
  queue_.on_round_trip(now, sent_at, round_trip, heartbeat.sent_at);
  // The peers choose leaders and relays by the round trip, so it must not include this link's own queue. The load
  // follows the leader, which would therefore always look slow.
  const bool was_idle = queue_.was_idle_since(sent_at) && !heartbeat.is_loaded;
  if (was_idle || round_trips_.get() == Duration()) {
    round_trips_.add(round_trip);
    status_.round_trips.add(round_trip);
  }
  if (heartbeat.wall_ms && round_trip <= kMaxRoundTripForClockOffset) {
    const auto ahead =
        static_cast<std::int64_t>(*heartbeat.wall_ms - static_cast<std::uint64_t>(context_.clock.wall().unix_ms));
    status_.clock_offset = std::chrono::milliseconds(std::clamp(ahead, -kMaxOffsetMs, kMaxOffsetMs)) + round_trip / 2;
  }
}

void EstablishedLink::handle_gossip(ByteView bytes, std::uint64_t sent_at) {
  std::optional<Gossip> gossip = decode_gossip(bytes);
  if (!gossip || (gossip_ && sent_at < gossip_sent_at_)) {
    return;
  }
  if (!gossip_) {
    context_.gossip_changed();  // can_relay() may have become true, and the others need the peer's address
  }
  gossip_ = std::move(gossip);
  gossip_sent_at_ = sent_at;
  gossip_received_at_ = context_.clock.now();
  context_.gossip_received(peer());
  context_.events.on_gossip(peer());
  context_.detours->check_routes();  // last, because it may end this link too
}

// ---- sending ------------------------------------------------------------------------------------------------

void EstablishedLink::send_gossip() {
  if (is_up()) {
    next_gossip_ = context_.clock.now();
    send_heartbeat(FrameType::heartbeat);
  }
}

void EstablishedLink::send_heartbeat(FrameType type) {
  if (due_heartbeat_ != FrameType::heartbeat) {  // a heartbeat is also a response
    due_heartbeat_ = type;
  }
  request_flush();
}

/// `sent_at` uses this node's monotonic clock; the peer only echoes the value.
void EstablishedLink::append_heartbeat(FrameType type, Instant now, std::uint64_t position) {
  std::string gossip;
  if (context_.config.gossips && now >= next_gossip_) {
    gossip = encode_gossip(context_.mesh->own_gossip());
    next_gossip_ = now + context_.gossip_slowdown * context_.config.silence_limit;
  }
  Heartbeat heartbeat{.sent_at = stamp(now),
                      .echo = echo_,
                      .held = echo_ == 0 ? 0 : stamp(now) - stamp(echo_since_),
                      .wall_ms = static_cast<std::uint64_t>(context_.clock.wall().unix_ms),
                      .gossip = gossip,
                      .is_saturated = queue_.waiting_bytes() > 0,
                      .is_loaded = queue_.is_loaded()};
  if (checks_history_) {
    heartbeat.disk = context_.known_incarnations.own().ancestry.progress();
  }
  heartbeat.positions = {.next = position, .received = reassembler_.received()};
  const Buffer body = encode_heartbeat(heartbeat);
  FrameBatch batch;
  batch.add(Frame{.type = type, .sender = context_.config.instance.incarnation}, {&body, 1});
  std::ranges::copy(batch.chunks(), std::back_inserter(chunks_));
  queue_.on_heartbeat_sent(now, /*is_request=*/type == FrameType::heartbeat);
  last_heartbeat_ = now;
  due_heartbeat_.reset();
}

bool EstablishedLink::is_connection_writable() const {
  return connection_->unsent_bytes() <= context_.config.max_queue_bytes;
}

bool EstablishedLink::send(Channel channel, GroupId group, std::span<const Buffer> parts, bool is_urgent) {
  const SendQueue::LaneId lane{static_cast<std::uint8_t>(channel), group};
  const std::size_t bytes = total_size(parts);
  const bool is_small = bytes <= SendQueue::kMaxSmallBytes;
  const bool is_bulk = !is_small && channel != Channel::service;
  const bool fits = is_up() && bytes <= context_.config.max_frame_bytes &&
                    queue_.has_room(lane, bytes, is_bulk, connection_->unsent_bytes());
  if (!fits) {
    ++status_.dropped_frames;
    trace(is_up() ? "peer.queue_full" : "peer.sent_while_down", bytes);
    return false;
  }
  if (is_urgent && is_small) {
    queue_.add_urgent(lane, parts);
  } else {
    queue_.add(context_.clock.now(), lane, parts);
  }
  request_flush();
  return true;
}

/// Packets do not wait for this link's window, because the link that takes the detour has its own. The packets of
/// other members may use only half of the queue.
bool EstablishedLink::send_packet(FrameType type, NodeId node, std::span<const Buffer> parts) {
  const std::size_t limit = context_.config.max_queue_bytes / (type == FrameType::relayed ? 2 : 1);
  if (!is_up() || packets_.bytes() + connection_->unsent_bytes() > limit) {
    ++status_.dropped_frames;
    return false;
  }
  packets_.add(Frame{.type = type, .group = GroupId(node.value()), .sender = context_.config.instance.incarnation},
               parts);
  request_flush();
  return true;
}

void EstablishedLink::request_flush() {
  if (!flush_requested_) {
    flush_requested_ = true;
    context_.loop.defer(Callback<>::to<&EstablishedLink::flush>(this));
  }
}

void EstablishedLink::flush(std::uint64_t /*token*/) {
  flush_requested_ = false;
  if (!is_up()) {
    return;
  }
  const Instant now = context_.clock.now();
  std::ranges::copy(packets_.chunks(), std::back_inserter(chunks_));
  packets_.clear();
  while (queue_.take(now, chunks_)) {
    append_heartbeat(FrameType::heartbeat, now, queue_.sent());
  }
  if (const std::optional<FrameType> due = std::exchange(due_heartbeat_, {}); due && is_connection_writable()) {
    append_heartbeat(*due, now, queue_.sent());
  }
  status_.saturated += now - saturated_since_.value_or(now);
  saturated_since_ = queue_.waiting_bytes() > 0 ? std::optional(now) : std::nullopt;
  write_chunks();
}

void EstablishedLink::write_chunks() {
  status_.sent_bytes += total_size(chunks_);
  connection_->send(chunks_);
  chunks_.clear();
}

// ---- silence ------------------------------------------------------------------------------------------------

void EstablishedLink::on_timer(std::uint64_t /*token*/) {
  const Instant now = context_.clock.now();
  if (!is_up()) {
    trace("peer.messages_expired");
    queue_.discard();
    reassembler_.discard();
    return;
  }
  // Measure the silence up to the timer's deadline, not up to `now`. All frames that arrived by the deadline have been
  // read, but later ones may still be waiting in the socket if the loop was busy.
  if (timer_.deadline() - last_heard_ >= context_.config.silence_limit) {
    owner_.on_silent(now - last_heard_);
    return;
  }
  timeout_.on_delay(now, now - timer_.deadline());
  if (now >= next_heartbeat_) {
    status_.late_heartbeats += now - next_heartbeat_ > context_.config.heartbeat_interval ? 1 : 0;
    heartbeat_delays_.add(now - next_heartbeat_);
    send_heartbeat(FrameType::heartbeat);
    next_heartbeat_ = now + context_.config.heartbeat_interval;
  }
  timer_.arm(std::min(next_heartbeat_, check_silence(now)));
}

/// There are two cases in which a silent peer is not suspected:
/// - This node was itself paused. It notices that, because its timer should fire every heartbeat interval, and it
///   extends the timeout by more than the length of the pause.
/// - This node hears from no other peer either. It is probably partitioned itself, and could not be elected anyway.
Instant EstablishedLink::check_silence(Instant now) {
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
    context_.events.on_peer_suspected(peer());
  }
  return next_check;
}

void EstablishedLink::trace(std::string_view name, std::uint64_t b) const {
  context_.traces.trace({.name = name, .a = peer().value(), .b = b});
}

}  // namespace quorate::peer
