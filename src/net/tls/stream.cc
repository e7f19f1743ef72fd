#include "net/tls/stream.h"

#include <utility>

#include "env/address.h"

namespace quorate::tls {
namespace {

constexpr char kHandshakeRecord = 0x16;  // the first byte of TLS; no request in plaintext begins with it
// Limits for the bytes buffered during a handshake. A client may send a whole request before the server has finished.
constexpr std::size_t kMaxEarlyBytes = 4U << 20;        // the limit for one client
constexpr std::size_t kMaxEarlyBytesOfAll = 64U << 20;  // the limit for all clients of a port
// The chunks of a large batch are encrypted in groups of about this size; a single chunk is not split. Allocators reuse
// such blocks, but return much larger ones to the system each time.
constexpr std::size_t kSendBlockBytes = 48U << 10;

}  // namespace

TlsStream::TlsStream(const StreamContext& context, AcceptingOwner& owner, std::unique_ptr<env::Stream> below,
                     std::string remote, bool accepts_plaintext)
    : context_(context),
      accepting_(&owner),
      remote_(std::move(remote)),
      state_(accepts_plaintext ? State::first_byte : State::handshaking),
      inner_(std::move(below)) {
  await_response();
}

TlsStream::TlsStream(const StreamContext& context, env::StreamEvents& events, env::Transport& transport,
                     std::string_view address)
    : context_(context), events_(&events), remote_(address), state_(State::connecting) {
  inner_ = transport.connect(address, *this);
}

TlsStream::~TlsStream() {
  keepalive_.reset();
  leave_open_streams();
  if (destroyed_ != nullptr) {
    *destroyed_ = true;
  }
  context_.early_bytes -= received_.size();
  if (handshake_ != nullptr) {
    handshake_->abandon();
  }
  if (state_ == State::open && inner_ != nullptr) {
    session_->close();
    send_to_inner(session_->take_output());
  }
}

// ---- the handshake

void TlsStream::on_opened() {
  state_ = State::handshaking;
  await_response();
  begin_handshake(false);
  context_.handshakes.run(handshake_, {});
}

void TlsStream::begin_handshake(bool is_server) {
  handshake_ =
      std::make_shared<Handshake>(static_cast<HandshakeOwner&>(*this), std::string(env::host_of(remote_)), is_server);
}

void TlsStream::take_step() {
  if (received_.size() > kMaxEarlyBytes || context_.early_bytes > kMaxEarlyBytesOfAll / context_.shares) {
    end(env::CloseReason::local, "too many bytes before the end of the handshake");
  } else if (!received_.empty() && !handshake_->is_running()) {
    context_.handshakes.run(handshake_, take_received());
  }
}

std::string TlsStream::take_received() {
  context_.early_bytes -= received_.size();
  return std::exchange(received_, {});
}

void TlsStream::await_response() { timer_.arm(context_.clock.now() + kResponseTimeout); }

void TlsStream::on_step(Session::Progress progress, std::string output) {
  if (!output.empty()) {  // without output, the peer's message is still incomplete: do not restart the timeout
    await_response();
    send_to_inner(std::move(output));
  }
  switch (progress) {
    case Session::Progress::needs_bytes: take_step(); break;
    case Session::Progress::failed: end(env::CloseReason::unreachable, handshake_->failure()); break;
    case Session::Progress::done:
      session_ = handshake_->take_session();
      handshake_.reset();
      if (const Status allowed = session_->check_names(); !allowed) {
        end(env::CloseReason::unreachable, allowed.error().text);
        break;
      }
      if (context_.open_streams != nullptr) {
        context_.open_streams->insert(this);
      }
      if (become_open(State::open)) {
        receive(take_received());  // application data may have arrived with the last bytes of the handshake
      }
  }
}

bool TlsStream::become_open(State state) {
  bool destroyed = false;
  destroyed_ = &destroyed;
  state_ = state;
  timer_.cancel();
  if (accepting_ != nullptr) {
    env::StreamEvents* const events = std::exchange(accepting_, nullptr)->on_ready(*this);
    if (!destroyed) {
      events_ = events;
    }
  } else {
    if (!waiting_.empty()) {
      send(std::exchange(waiting_, {}));
    }
    events_->on_opened();
  }
  if (!destroyed) {
    destroyed_ = nullptr;
  }
  return !destroyed;
}

void TlsStream::on_timer(std::uint64_t /*token*/) {
  if (has_peer_closed_) {
    end_unless_paused();
    return;
  }
  keepalive_.reset();
  if (state_ == State::handshaking && !waits_for_client()) {
    await_response();
    return;
  }
  const bool was_quiet = handshake_ == nullptr && accepting_ != nullptr;
  const char* const timeout_detail = was_quiet ? "" : "TLS handshake timed out";
  end(env::CloseReason::unreachable, state_ == State::open ? session_->failure() : timeout_detail);
}

// ---- application data

void TlsStream::on_bytes(Buffer bytes) {
  if (state_ == State::first_byte) {
    if (bytes.view().front() != kHandshakeRecord) {
      if (become_open(State::plain)) {
        events_->on_bytes(std::move(bytes));
      }
      return;
    }
    state_ = State::handshaking;
  }
  switch (state_) {
    case State::plain: events_->on_bytes(std::move(bytes)); break;
    case State::open: receive(bytes.view()); break;
    case State::handshaking:
      if (handshake_ == nullptr) {
        begin_handshake(true);
      }
      received_.append(bytes.view());
      context_.early_bytes += bytes.size();
      take_step();
      break;
    default: break;
  }
}

void TlsStream::receive(ByteView bytes) {
  bool destroyed = false;
  destroyed_ = &destroyed;
  std::unique_lock lock(session_mutex_);
  session_->add_input(bytes);
  for (bool has_more = true; has_more;) {
    const std::span<char> space = context_.blocks.space();
    std::size_t filled = 0;
    while (has_more && filled < space.size()) {
      const std::size_t size = session_->read(space.subspan(filled));
      filled += size;
      has_more = size > 0;
    }
    if (filled > 0) {
      lock.unlock();
      events_->on_bytes(context_.blocks.take(filled));
      if (destroyed) {
        return;
      }
      lock.lock();
    }
  }
  destroyed_ = nullptr;
  send_to_inner(session_->take_output());
  std::string failure = session_->failure();
  lock.unlock();
  if (!failure.empty()) {
    end(env::CloseReason::reset, std::move(failure));
  } else if (session_->has_ended()) {
    has_peer_closed_ = true;
    end_unless_paused();
  }
}

void TlsStream::end_unless_paused() {
  if (!is_paused_) {
    end(env::CloseReason::remote, "closed by the other side");
  }
}

void TlsStream::send(std::span<const Buffer> chunks) {
  if (state_ == State::plain) {
    inner_->send(chunks);
  } else if (state_ == State::connecting || state_ == State::handshaking) {
    waiting_.insert(waiting_.end(), chunks.begin(), chunks.end());
  } else if (state_ == State::open) {
    const std::lock_guard lock(session_mutex_);
    do {
      std::size_t count = 0;
      for (std::size_t bytes = 0; count < chunks.size() && bytes < kSendBlockBytes; ++count) {
        bytes += chunks[count].size();
      }
      if (const Buffer records = session_->encrypt(chunks.first(count)); !records.empty()) {
        inner_->send({&records, 1});
      }
      chunks = chunks.subspan(count);
    } while (!chunks.empty());
    if (!session_->failure().empty() && !timer_.is_armed()) {  // on_closed must not run inside send()
      timer_.arm(context_.clock.now());
    }
  }
}

void TlsStream::set_keepalive(const env::Keepalive& keepalive) {
  if (state_ == State::plain) {
    inner_->set_keepalive(keepalive);
  } else if (state_ == State::open) {
    keepalive_ = context_.watchdog.add(*this, keepalive);
  }
}

void TlsStream::send_now(const Buffer& chunk) {
  const std::lock_guard lock(session_mutex_);
  inner_->send_now(session_->encrypt({&chunk, 1}));
}

void TlsStream::send_to_inner(std::string bytes) {
  if (!bytes.empty()) {
    const Buffer chunk = Buffer::adopt(std::move(bytes));
    inner_->send({&chunk, 1});
  }
}

std::size_t TlsStream::unsent_bytes() const {
  std::size_t waiting = inner_ == nullptr ? 0 : inner_->unsent_bytes();
  for (const Buffer& chunk : waiting_) {
    waiting += chunk.size();
  }
  return waiting;
}

void TlsStream::limit_kernel_queue(std::size_t bytes) {
  if (inner_ != nullptr) {
    inner_->limit_kernel_queue(bytes);
  }
}

env::SocketActivity TlsStream::activity() const {
  return inner_ != nullptr ? inner_->activity() : env::SocketActivity();
}

void TlsStream::set_reading(bool reads) {
  is_paused_ = !reads;
  if (inner_ != nullptr) {
    inner_->set_reading(reads);
    if (reads && has_peer_closed_) {
      timer_.arm(context_.clock.now());  // on_closed must not run inside this call
    }
  }
}

std::string_view TlsStream::peer_common_name() const {
  return session_ == nullptr ? std::string_view() : session_->peer_common_name();
}

void TlsStream::on_drained() {
  if (state_ == State::open || state_ == State::plain) {
    events_->on_drained();
  }
}

// ---- closing

void TlsStream::end_unless_allowed() {
  std::unique_lock lock(session_mutex_);
  const Status allowed = session_->check_names();
  lock.unlock();
  if (!allowed) {
    context_.handshakes.reports().disallowed(env::host_of(remote_), allowed.error().text);
    end(env::CloseReason::reset, allowed.error().text);
  }
}

void TlsStream::leave_open_streams() {
  if (context_.open_streams != nullptr) {
    context_.open_streams->erase(this);
  }
}

void TlsStream::on_closed(env::CloseReason reason, std::string_view detail) {
  const bool was_quiet = handshake_ == nullptr && received_.empty();
  const char* const handshake_detail = was_quiet ? "" : "closed by the client during the handshake";
  end(reason, accepting_ == nullptr ? std::string(detail) : handshake_detail);
}

void TlsStream::end(env::CloseReason reason, std::string description) {
  keepalive_.reset();
  leave_open_streams();
  state_ = State::closed;
  timer_.cancel();
  if (handshake_ != nullptr) {
    std::exchange(handshake_, nullptr)->abandon();
  }
  const std::unique_ptr<env::Stream> below = std::move(inner_);  // the destructor of `below` sends any pending alert
  if (accepting_ != nullptr) {
    accepting_->on_failed(*this, description);
  } else {
    events_->on_closed(reason, description.starts_with(remote_) ? description : remote_ + ": " + description);
  }
}

}  // namespace quorate::tls
