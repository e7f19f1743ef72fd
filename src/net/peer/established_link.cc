#include "net/peer/established_link.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/total_size.h"
#include "net/peer/detours.h"
#include "net/peer/heartbeat.h"

namespace quorate::peer {
namespace {

constexpr std::size_t kSmallMessage = 4096;
constexpr std::size_t kBulkPart = 4;
constexpr int kSilenceLimitsOfABusyLoop = 10;
constexpr std::int64_t kMaxOffsetMs = 1'000'000'000'000;  // 31 years: a larger offset would overflow a Duration

std::uint64_t stamp(Instant now) { return static_cast<std::uint64_t>(now.time_since_epoch().count()); }

}  // namespace

EstablishedLink::EstablishedLink(MeshContext& context, NodeId peer, EstablishedLinkOwner& owner)
    : context_(context),
      owner_(owner),
      status_{.node = peer},
      down_since_(context.clock.now()),
      timeout_(context.config.heartbeat_interval, context.config.silence_limit, context.wrong_suspicions) {}

void EstablishedLink::start(Connection& connection, const Terms& terms) {
  QUORATE_ASSERT(!is_up(), "a link has one connection", peer());
  const Instant now = context_.clock.now();
  connection_ = &connection;
  checks_history_ = terms.checks_history;
  status_.instance = terms.instance;
  status_.version = terms.version;
  status_.relay = terms.relay;
  status_.unreachable += now - down_since_;
  up_since_ = last_heard_ = next_gossip_ = now;
  is_suspected_ = is_busy_ = false;
  timeout_.on_link_up(now);
  round_trips_ = heartbeat_delays_ = {};
  echo_ = 0;
  last_acknowledged_ = Instant::min();
  if (terms.relay.is_none()) {
    start_keepalive();
  }
  context_.gossip_changed();
  if (terms.sends_heartbeats) {
    send_heartbeat(FrameType::heartbeat, now);
  }
  next_heartbeat_ = terms.sends_heartbeats ? now + context_.config.heartbeat_interval : Instant::max();
  timer_.arm(std::min(next_heartbeat_, check_silence(now)));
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

void EstablishedLink::stop() {
  connection_ = nullptr;
  batch_.clear();
  gossip_.reset();
  timer_.cancel();
  status_.relay = NodeId();
  ++status_.losses;
  down_since_ = context_.clock.now();
}

LinkStatus EstablishedLink::status() const {
  LinkStatus status = status_;
  status.up = is_up();
  status.timeout = context_.config.suspects_early ? timeout_.at(context_.clock.now()) : context_.config.silence_limit;
  if (!is_up()) {
    status.unreachable += context_.clock.now() - down_since_;
  }
  return status;
}

bool EstablishedLink::can_relay() const {
  return gossip_ && gossip_->uses_detours && context_.config.uses_detours && status_.relay.is_none();
}

Duration EstablishedLink::busy_for() const {
  const Instant until = last_heard_ + kHeartbeatsPerKeepalive * context_.config.heartbeat_interval;
  return is_up() && is_busy_ ? std::max(until - context_.clock.now(), Duration()) : Duration();
}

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
}

void EstablishedLink::on_frame(Frame& frame) {
  if (frame.sender != status_.instance.incarnation) {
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
  context_.events.on_message(peer(), static_cast<Channel>(frame.channel), frame.group, std::move(frame.body));
}

void EstablishedLink::handle_heartbeat(const Frame& frame) {
  const Instant now = context_.clock.now();
  const std::optional<Heartbeat> heartbeat = decode_heartbeat(frame.body.view());
  if (!heartbeat) {
    owner_.on_damaged("a heartbeat that is too short");
    return;
  }
  is_busy_ = heartbeat->is_keepalive;
  Duration max_delay = context_.config.silence_limit;
  if (heartbeat->disk && checks_history_) {
    context_.known_incarnations.note_progress(peer(), *heartbeat->disk);
  }
  const std::uint64_t elapsed = stamp(now) - heartbeat->echo;
  if (heartbeat->echo != 0 && heartbeat->echo <= stamp(now) && heartbeat->held <= elapsed) {
    last_acknowledged_ = std::max(last_acknowledged_, now - Duration(static_cast<Duration::rep>(elapsed)));
    owner_.on_acknowledged();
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

void EstablishedLink::send_gossip() {
  if (is_up() && has_room(Channel::service, kSmallMessage)) {
    next_gossip_ = context_.clock.now();
    send_heartbeat(FrameType::heartbeat, next_gossip_);
  }
}

/// `sent_at` uses this node's monotonic clock; the peer only echoes the value.
void EstablishedLink::send_heartbeat(FrameType type, Instant now) {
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
                                        .disk = checks_history_ ? std::optional(disk) : std::nullopt});
  batch_.add(Frame{.type = type, .sender = context_.config.instance.incarnation}, {&part, 1});
  request_flush();
}

/// True if the message fits into the send queue, which all groups share. Entries and snapshots can be resent, so they
/// may use only part of it. The rest is reserved for heartbeats and forwarded requests, which must not be dropped.
bool EstablishedLink::has_room(Channel channel, std::size_t bytes) const {
  const std::size_t limit = context_.config.max_queue_bytes;
  const std::size_t queued = batch_.bytes() + connection_->unsent_bytes();
  const bool is_bulk = channel != Channel::service && bytes > kSmallMessage;
  if (is_bulk && queued > 0 && queued + bytes + kFrameHeaderBytes > limit / kBulkPart) {
    return false;
  }
  return queued + bytes + kFrameHeaderBytes <= limit;
}

bool EstablishedLink::send(Channel channel, GroupId group, std::span<const Buffer> parts) {
  const std::size_t bytes = total_size(parts);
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
bool EstablishedLink::send_packet(FrameType type, NodeId node, std::span<const Buffer> parts) {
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

void EstablishedLink::request_flush() {
  if (!flush_requested_) {
    flush_requested_ = true;
    context_.loop.defer(Callback<>::to<&EstablishedLink::flush>(this));
  }
}

void EstablishedLink::flush(std::uint64_t /*token*/) {
  flush_requested_ = false;
  if (is_up()) {
    status_.sent_bytes += batch_.bytes();
    connection_->send(batch_);
  }
}

void EstablishedLink::on_timer(std::uint64_t /*token*/) {
  const Instant now = context_.clock.now();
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
    send_heartbeat(FrameType::heartbeat, now);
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
