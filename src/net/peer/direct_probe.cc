#include "net/peer/direct_probe.h"

#include <utility>

#include "net/peer/link.h"

namespace quorate::peer {
namespace {

constexpr int kSteadySilenceLimits = 3;
/// Probes are sent in bursts above the size of a jumbo frame. A path that drops only large packets must not pass.
constexpr int kProbesPerBurst = 20;

}  // namespace

DirectProbe::DirectProbe(MeshContext& context, const Link& link, Callback<> steady)
    : context_(context),
      link_(link),
      steady_(steady),
      timer_(context.loop, Callback<>::to<&DirectProbe::on_timer>(this)) {}

void DirectProbe::start() {
  stop();
  timer_.arm(context_.clock.now() + context_.config.silence_limit);
}

void DirectProbe::stop() { context_.destroy_later(take_connection()); }

std::unique_ptr<Connection> DirectProbe::take_connection() {
  timer_.cancel();
  is_open_ = false;
  first_echo_.reset();
  return std::move(connection_);
}

void DirectProbe::on_timer(std::uint64_t) {
  const Instant now = context_.clock.now();
  if (connection_ == nullptr) {
    connection_ = std::make_unique<Connection>(static_cast<ConnectionOwner&>(*this));
    connection_->connect(context_.transport, link_.peer().address);
    deadline_ = now + context_.config.silence_limit;
    timer_.arm(deadline_);
  } else if (connection_->is_opening_within_limits()) {
    return;
  } else if (!is_open_ || timer_.deadline() >= deadline_) {
    start();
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
  for (int i = 0; i < kProbesPerBurst; ++i) {
    batch.add({.type = FrameType::probe, .sender = context_.config.instance.incarnation}, {&body, 1});
  }
  connection_->send(batch);
  timer_.arm(context_.clock.now() + context_.config.heartbeat_interval);
}

void DirectProbe::on_frame(Connection& /*connection*/, Frame& frame) {
  if (frame.type != FrameType::probe || frame.sender != link_.incarnation()) {
    start();
    return;
  }
  const MeshConfig& config = context_.config;
  const Instant now = context_.clock.now();
  first_echo_ = first_echo_.value_or(now);
  deadline_ = now + config.heartbeat_interval + config.silence_limit / 2;
  // Both ends probe. The one with the greater id waits longer, so that they do not switch at the same time.
  const int limits = kSteadySilenceLimits + (config.self < link_.peer().node ? 0 : 2);
  if (now - *first_echo_ >= limits * config.silence_limit) {
    steady_();
  }
}

}  // namespace quorate::peer
