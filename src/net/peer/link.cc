#include "net/peer/link.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/text.h"
#include "env/address.h"

namespace quorate::peer {
namespace {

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

}  // namespace

Link::Link(MeshContext& context, Peer peer) : context_(context), peer_(std::move(peer)), back_off_(min_back_off()) {}

LinkStatus Link::status() const {
  LinkStatus status = established_.status();
  status.oldest_cluster_version = peer_oldest_cluster_version_;
  status.last_error = last_error_;
  status.damaged_frames = damaged_frames_;
  if (!status.relay.is_none()) {
    for (const Detours::Route& route : context_.detours->routes_to(peer_.node, context_.clock.now())) {
      status.possible_relays.push_back(route.relay);
    }
  }
  return status;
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

/// An announced address replaces only a DNS lookup. If the operator has configured an IP address, no other is tried.
void Link::learn_address(NodeId source, const Gossip& gossip) {
  AnnouncedAddress announced;
  if (source == peer_.node) {
    announced = {gossip.ip, incarnation()};
  } else if (const LinkSummary* const summary = gossip.find(peer_.node)) {
    announced = {summary->ip, summary->incarnation};
  }
  if (announced.ip.empty() || env::is_ip(env::host_of(env::without_tls_prefix(peer_.address)))) {
    return;
  }
  if (probe_.note_address(source, announced) && !is_up()) {
    probe_.start(context_.config.heartbeat_interval);
  }
}

void Link::close() {
  go_down({"no longer a member"}, true);
  connect_timer_.cancel();
  probe_.stop();
  state_ = State::closed;
}

void Link::exclude(const Refusal& refusal) {
  exclusion_ = refusal;
  if (has_process()) {
    connection_->send(FrameType::refusal, context_.config.instance.incarnation, encode_refusal(refusal));
    go_down({refusal.text, refusal.code, peer_.node}, false);
  }
}

Hello Link::own_hello() const {
  std::optional<HelloHistory> history;
  if (context_.config.checks_history) {
    KnownIncarnations& known = context_.known_incarnations;
    const ProcessInstance* const instance = known.find(peer_.node);
    history = {context_.events.timeline(),
               known.own().ancestry.progress().repairs,
               instance == nullptr ? 0 : instance->data_dir_id,
               known.seen_starts(peer_.node),
               context_.events.is_voter(),
               context_.events.quorum_claim_for(peer_.node)};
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
               .history = std::move(history),
               .oldest_cluster_version = context_.config.oldest_cluster_version};
}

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
  probe_.start(context_.config.heartbeat_interval);  // if the name is right, the link is usually up before that
}

void Link::note_unreachable() {
  context_.events.on_peer_tried(peer_.node);
  if (relay_.is_none()) {
    direct_failed_at_ = context_.clock.now();
  }
}

/// True if a link that is not up may give up its own attempt for the probe's connection. An unknown process must wait
/// for the first attempt at the configured address, because it may be a copy (tries_address_before()).
bool Link::may_abandon_attempt() const {
  const ProcessInstance* const known = context_.known_incarnations.find(peer_.node);
  const bool may_be_copy = !has_tried_address_ && known != nullptr && known->incarnation != probe_.incarnation();
  const bool is_connecting_directly = state_ == State::connecting && relay_.is_none();
  return !may_be_copy && (state_ == State::waiting || is_silent() || is_connecting_directly);
}

/// If this handshake fails, the probe rests until the next ordinary attempt. So it cannot keep the link from a detour.
void Link::switch_to_direct(std::uint64_t /*token*/) {
  if (!is_up() && !may_abandon_attempt()) {
    return;
  }
  std::unique_ptr<Connection> direct = probe_.take_connection();
  if (is_up() || is_silent()) {
    trace(is_up() ? "peer.detour_ended" : "peer.silent_connection_replaced");
    go_down({"the direct connection works again"}, false);
    probe_.stop();
  } else {
    trace("peer.found_at_announced_address");
    context_.destroy_later(std::move(connection_));
  }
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
    on_damaged(hello.error().text);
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
    on_damaged(refusal.error().text);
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
  if (hello.runs_as < kOldestVersion) {
    return unsupported_release_refusal(hello.from);
  }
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
/// has a different data directory id, because validate_incarnation() refuses it anyway, or if the connected one is
/// silent.
bool Link::is_contested_by(const Hello& hello) const {
  return has_process() && !is_silent() && hello.instance != peer_instance_ &&
         hello.instance.data_dir_id == peer_instance_.data_dir_id;
}

/// After this node starts, a duplicate of the peer, running on a copy of its data directory, may connect before the
/// real peer does. So this node first tries the peer's known address. That is unnecessary if this node has the smaller
/// id: it then connects to that address immediately, and its own connection takes precedence (validate_direction()).
bool Link::tries_address_before(const Hello& hello) {
  const ProcessInstance* known = context_.known_incarnations.find(peer_.node);
  if (has_tried_address_ || connects_first()) {
    return false;
  }
  // Only a process other than the known one can be a duplicate.
  if (known == nullptr || *known == hello.instance) {
    return false;
  }
  if (state_ != State::waiting && state_ != State::connecting && state_ != State::handshaking) {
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
    established_.send_heartbeat(FrameType::heartbeat);
  }
}

void Link::on_acknowledged() {
  if (challenged_at_ && established_.has_responded_since(*challenged_at_)) {
    end_challenge();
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
  peer_oldest_cluster_version_ = hello.oldest_cluster_version;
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
    if (is_up()) {  // an event handler may have excluded the peer
      established_.on_frame(frame);
    }
  } else {
    trace("peer.early_frame");
  }
}

void Link::report_rejection(const LinkError& error) {
  context_.events.on_peer_tried(peer_.node);
  last_error_ = error;
  if (std::exchange(reported_rejection_, error).text != error.text) {
    context_.events.on_peer_rejected(peer_.node, error.text);
  }
}

bool Link::has_process() const {
  return state_ == State::recording || state_ == State::accepted || is_up() || is_silent();
}

void Link::come_up() {
  state_ = State::up;
  failed_detours_ = 0;
  refused_crossing_ = false;
  if (!relay_.is_none()) {
    trace("peer.detour_up", relay_.value());
  }
  established_.start(*connection_, {.instance = peer_instance_,
                                    .version = peer_version_,
                                    .relay = relay_,
                                    .checks_history = peer_disk_.has_value(),
                                    .sends_heartbeats = !accepted_});
  report_up();
}

void Link::report_up() {
  timer_.cancel();
  last_error_ = reported_rejection_ = {};
  direct_failed_at_.reset();
  probe_.reset();
  if (!relay_.is_none()) {
    probe_.start(context_.config.silence_limit);
  }
  trace("peer.link_up", peer_instance_.incarnation.value());
  context_.events.on_link_event(peer_.node, LinkEvent::established);
  context_.events.on_peer_up(peer_.node, reported_incarnation_);
  context_.events.on_peer_tried(peer_.node);
}

void Link::go_down(const LinkError& error, bool backs_off) {
  const bool was_up = is_up();
  const bool was_established = was_up || is_silent();
  context_.destroy_later(std::move(connection_));
  if (was_established) {
    trace("peer.connection_closed");
    established_.stop();
  }
  state_ = State::waiting;
  has_tried_address_ = true;
  if (was_up && !relay_.is_none()) {
    probe_.stop();
    probe_.start(Duration());  // the relay may have stopped, and the quorum may need this link
  }
  last_error_ = error;
  timer_.cancel();
  if (was_established && context_.clock.now() - established_.up_since() >= context_.config.reconnect_max) {
    back_off_ = min_back_off();  // the link was stable for a while, so reset the backoff
  }
  schedule_connect(backs_off);
  end_challenge();
  if (was_up) {
    report_down();
  }
}

void Link::report_down() {
  context_.gossip_changed();
  trace("peer.link_down", peer_instance_.incarnation.value());
  context_.events.on_peer_down(peer_.node, reported_incarnation_, std::string(last_error_.text));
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
    on_damaged(loss.detail);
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

void Link::on_damaged(std::string_view what) {
  ++damaged_frames_;
  trace("peer.damaged_frame");
  go_down({"damaged: " + std::string(what)}, false);
}

void Link::on_silent(Duration silence) {
  note_unreachable();
  state_ = State::silent;
  last_error_ = {"silent for " + std::to_string(silence / std::chrono::milliseconds(1)) + " ms"};
  established_.suspend();
  has_tried_address_ = true;
  probe_.stop();
  probe_.start(Duration());
  arm(context_.clock.now() + time_until_detour());
  end_challenge();
  report_down();
}

/// If the peer has failed, the other members notice that at about the same time, and their gossip needs a moment. On a
/// long path, a few lost packets are enough for a silence, so TCP also gets the time for another retransmission.
Duration Link::time_until_detour() const {
  constexpr int kRoundTrips = 6;
  return 2 * context_.config.heartbeat_interval +
         std::min(kRoundTrips * established_.round_trip(), 2 * context_.config.silence_limit);
}

void Link::check_silent_connection() {
  const Instant now = context_.clock.now();
  // A newer route means that the peer is back, and this connection will probably resume too.
  const Instant up_since = now - context_.config.silence_limit / 2;
  const bool has_detour = !context_.detours->routes_to(peer_.node, up_since).empty();
  if (!has_detour && now < established_.expires_at()) {
    arm(now + context_.config.heartbeat_interval);
    return;
  }
  note_unreachable();
  go_down(LinkError(last_error_), false);
}

void Link::on_bytes_received(Connection& /*connection*/, std::size_t bytes) {
  if (is_silent()) {
    state_ = State::up;
    trace("peer.silence_ended");
    established_.resume();
    report_up();
  }
  established_.on_bytes_received(bytes);
}

void Link::on_late_refusal(const Frame& frame) {
  if (decode_refusal(frame.body.view()).value_or(Refusal()).has_divergence()) {
    handle_refusal(frame);
  } else {
    go_down({"closed by the other side"}, false);  // the peer has accepted a newer connection
  }
}

void Link::on_frame(Connection& /*connection*/, Frame& frame) {
  switch (state_) {
    case State::up: established_.on_frame(frame); return;
    case State::silent: QUORATE_UNREACHABLE("the bytes of the frame have ended the silence", peer_.node);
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

void Link::arm(Instant deadline) {
  connect_timer_.cancel();
  timer_.arm(deadline);
}

void Link::on_timer(std::uint64_t /*token*/) {
  if (is_silent()) {
    check_silent_connection();
    return;
  }
  if (state_ == State::connecting && connection_->is_opening_within_limits()) {
    return;
  }
  note_unreachable();
  go_down({state_ == State::connecting ? "timed out" : "connected, but does not respond"}, false);
}

void Link::trace(std::string_view name, std::uint64_t b) const {
  context_.traces.trace({.name = name, .a = peer_.node.value(), .b = b});
}

}  // namespace quorate::peer
