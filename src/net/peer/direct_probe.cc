#include "net/peer/direct_probe.h"

#include <utility>

#include "net/peer/link.h"

namespace quorate::peer {
namespace {

constexpr int kSteadySilenceLimits = 3;
/// Until the first echo, probes are sent in bursts above the size of a jumbo frame. A path that drops only large
/// packets must not pass. More bursts would fill a slow link.
constexpr int kProbesPerBurst = 20;

}  // namespace

DirectProbe::DirectProbe(MeshContext& context, const Link& link, Callback<> usable)
    : context_(context),
      link_(link),
      usable_(usable),
      timer_(context.loop, Callback<>::to<&DirectProbe::on_timer>(this)) {}

bool DirectProbe::note_address(NodeId source, const AnnouncedAddress& address) {
  return announced_.note(source, address, context_.clock.now());
}

void DirectProbe::start(Duration delay) {
  if (connection_ == nullptr && !timer_.is_armed() && !candidates().empty()) {
    timer_.arm(context_.clock.now() + delay);
  }
}

void DirectProbe::retry() {
  stop();
  timer_.arm(context_.clock.now() + context_.config.silence_limit);
}

void DirectProbe::stop() { context_.destroy_later(take_connection()); }

void DirectProbe::reset() {
  stop();
  attempts_ = 0;
}

std::unique_ptr<Connection> DirectProbe::take_connection() {
  timer_.cancel();
  is_open_ = false;
  first_echo_.reset();
  return std::move(connection_);
}

std::vector<AnnouncedAddress> DirectProbe::candidates() const {
  std::vector<AnnouncedAddress> all = announced_.current(context_.clock.now());
  if (link_.is_up()) {
    std::erase_if(all, [this](const AnnouncedAddress& one) { return one.incarnation != link_.incarnation(); });
    all.push_back({"", link_.incarnation()});
  } else if (link_.is_silent()) {
    all.push_back({"", Incarnation()});  // the peer may have restarted
  }
  return all;
}

void DirectProbe::connect() {
  const std::vector<AnnouncedAddress> all = candidates();
  if (all.empty()) {
    return;
  }
  const AnnouncedAddress& next = all[attempts_++ % all.size()];
  incarnation_ = next.incarnation;
  connection_ = std::make_unique<Connection>(static_cast<ConnectionOwner&>(*this));
  if (next.ip.empty()) {
    connection_->connect(context_.transport, link_.peer().address);
  } else {
    connection_->connect(context_.transport.connect_at(next.ip, link_.peer().address, *connection_));
  }
  deadline_ = context_.clock.now() + context_.config.silence_limit;
  timer_.arm(deadline_);
}

void DirectProbe::on_timer(std::uint64_t) {
  if (connection_ == nullptr) {
    connect();
  } else if (connection_->is_opening_within_limits()) {
    return;
  } else if (!is_open_ || timer_.deadline() >= deadline_) {
    retry();
  } else {
    send_probe();
  }
}

void DirectProbe::on_connected(Connection& connection) {
  is_open_ = true;
  deadline_ = context_.clock.now() + connection.response_timeout(context_.config.silence_limit);
  send_probe();
}

void DirectProbe::send_probe() {
  std::string hello = encode_hello(link_.own_hello());
  hello.resize(kMaxHandshakeBytes);
  const Buffer body = Buffer::adopt(std::move(hello));
  FrameBatch batch;
  for (int i = 0; i < (first_echo_ ? 1 : kProbesPerBurst); ++i) {
    batch.add({.type = FrameType::probe, .sender = context_.config.instance.incarnation}, {&body, 1});
  }
  connection_->send(batch);
  const Duration pause = first_echo_ ? context_.config.heartbeat_interval : context_.config.silence_limit / 2;
  timer_.arm(context_.clock.now() + pause);
}

void DirectProbe::on_frame(Connection& /*connection*/, Frame& frame) {
  const bool is_expected_process = incarnation_.is_none() || frame.sender == incarnation_;
  if (frame.type != FrameType::probe || !is_expected_process) {
    retry();
    return;
  }
  const MeshConfig& config = context_.config;
  const Instant now = context_.clock.now();
  if (!first_echo_) {
    first_echo_ = now;
    timer_.arm(now + config.heartbeat_interval);
  }
  deadline_ = now + config.heartbeat_interval + config.silence_limit / 2;
  // Both ends probe. The one with the greater id waits longer, so that they do not switch at the same time.
  const int limits = kSteadySilenceLimits + (config.self < link_.peer().node ? 0 : 2);
  if (!link_.is_up() || now - *first_echo_ >= limits * config.silence_limit) {
    usable_();
  }
}

}  // namespace quorate::peer
