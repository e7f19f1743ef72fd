#include "server/listen/client_listener.h"

#include <algorithm>
#include <string>
#include <utility>

#include "admission/memory/progress_meter.h"
#include "admission/port/port_admission.h"
#include "env/address.h"
#include "env/member_certificate.h"
#include "net/rpc/connection/sniffing_connection.h"

namespace quorate::server {
namespace {

constexpr Duration kTimeoutCheckInterval = std::chrono::seconds(1);
/// A reconnection that must fail gets no HTTP/2 handshake, and is closed after this time. A probe from the same host
/// may be mistaken for it, but has its response by then.
constexpr Duration kFailReconnectionAfter = std::chrono::milliseconds(250);
/// The memory of an idle connection, including the kernel's objects for its socket.
constexpr std::size_t kPlaintextConnectionBytes = 24U << 10;
constexpr std::size_t kTlsConnectionBytes = 64U << 10;

}  // namespace

/// One client connection: receives the stream's events, and sends the session's output.
class ClientConnection : public threads::Client, private rpc::ClientMemory::Holder {
 public:
  ClientConnection(ClientListener& listener, std::unique_ptr<env::Stream> stream, std::string_view remote)
      : Holder(listener.memory_), listener_(listener), remote_(remote), stream_(std::move(stream)) {
    if (stream_ != nullptr) {
      if (listener.reconnections_.must_fail(remote_, listener.clock_.now())) {
        reconnection_timer_.arm(listener.clock_.now() + kFailReconnectionAfter);
      }
      idle_.set(stream_->is_encrypted() ? kTlsConnectionBytes : kPlaintextConnectionBytes);
      session_ = listener.make_(*this);
      update_handshake();
    }
  }

  ~ClientConnection() override { gone_ = true; }
  ClientConnection(const ClientConnection&) = delete;
  ClientConnection& operator=(const ClientConnection&) = delete;

  void on_opened() override {}

  void on_bytes(Buffer bytes) override {
    if (session_ == nullptr || closing_ || gone_) {
      return;
    }
    listener_.received_bytes_ += bytes.size();
    transferred_bytes_ += bytes.size();
    if (!session_->receive(std::move(bytes), listener_.clock_.now())) {
      closing_ = true;
    }
    update_memory();
    listener_.needs_flush(*this);
  }

  void on_drained() override {
    if (session_ == nullptr || closing_ || session_->on_drained()) {
      listener_.needs_flush(*this);
    } else {
      count_memory();
    }
  }

  void on_closed(env::CloseReason /*reason*/, std::string_view /*detail*/) override {
    gone_ = true;
    count_memory();
    listener_.needs_flush(*this);
  }

  [[nodiscard]] std::string_view remote() const override { return remote_; }
  void write(std::span<const Buffer> chunks) override {
    if (stream_ != nullptr && !gone_) {
      for (const Buffer& chunk : chunks) {
        listener_.sent_bytes_ += chunk.size();
        transferred_bytes_ += chunk.size();
      }
      reconnection_timer_.cancel();
      stream_->send(chunks);
    }
  }
  [[nodiscard]] std::size_t unsent_bytes() const override { return stream_ == nullptr ? 0 : stream_->unsent_bytes(); }
  void limit_kernel_queue(std::size_t bytes) override {
    if (stream_ != nullptr) {
      stream_->limit_kernel_queue(bytes);
    }
  }
  [[nodiscard]] env::SocketActivity activity() const override {
    return stream_ == nullptr ? env::SocketActivity() : stream_->activity();
  }
  void set_reading(bool reads) override {
    if (stream_ != nullptr && !gone_) {
      stream_->set_reading(reads);
    }
  }
  [[nodiscard]] std::string_view peer_common_name() const override {
    return stream_ == nullptr ? std::string_view() : stream_->peer_common_name();
  }
  [[nodiscard]] ByteView peer_certificates() const override {
    const env::MemberCertificate* const certificate = stream_ == nullptr ? nullptr : stream_->member_certificate();
    return certificate == nullptr ? ByteView() : ByteView(certificate->chain);
  }
  [[nodiscard]] std::string_view certificate_name() const override {
    const env::MemberCertificate* const certificate = stream_ == nullptr ? nullptr : stream_->member_certificate();
    return certificate == nullptr ? std::string_view() : std::string_view(certificate->common_name);
  }
  [[nodiscard]] bool is_encrypted() const override { return stream_ != nullptr && stream_->is_encrypted(); }
  void request_flush() override {
    count_memory();
    listener_.needs_flush(*this);
  }
  void request_later_flush() override {
    if (!next_iteration_.is_armed()) {
      next_iteration_.arm(listener_.clock_.now());
    }
  }
  void on_connection_ended(std::string_view reason) override {
    if (!std::exchange(is_end_counted_, true)) {
      ++listener_.ended_connections_[reason];
    }
  }
  void on_stream_reset(std::string_view reason) override { ++listener_.reset_streams_[reason]; }
  void send_client_away() override {
    if (!is_end_counted_) {
      on_connection_ended("sent_away");
      listener_.reconnections_.on_sent_away(remote_, listener_.clock_.now());
      shut_down();
    }
  }
  [[nodiscard]] rpc::ClientMemory* memory() const override { return listener_.memory_; }
  [[nodiscard]] bool reserve(std::size_t /*bytes*/) override {
    count_memory();
    return reservation_.has_room();
  }
  void count_memory() override {
    const rpc::MemoryUse use = memory_use();
    kept_.set(use.kept);
    reserved_.set(use.reserved);
    responses_.set(use.responses - std::min(use.responses, use.shared));
  }

  void replace_session(std::unique_ptr<rpc::Connection> session) override {
    session_ = std::move(session);
    update_handshake();
  }
  void count_traffic(std::size_t received_bytes, std::size_t sent_bytes) override {
    listener_.received_bytes_ += received_bytes;
    listener_.sent_bytes_ += sent_bytes;
    transferred_bytes_ += received_bytes + sent_bytes;
    if (sent_bytes > 0) {
      reconnection_timer_.cancel();
    }
    update_memory();
  }

  /// Writes the output of the loop iteration. False if this connection has ended.
  bool flush() {
    if (gone_ || session_ == nullptr) {
      return false;
    }
    const bool healthy = session_->flush();
    update_memory();
    return healthy && (!closing_ || stream_->unsent_bytes() > 0);
  }

  bool check_timeouts(Instant now) {
    const bool is_healthy = session_ != nullptr && session_->check_timeouts(now);
    count_memory();
    const rpc::MemoryUse use = memory_use();
    progress_.add(
        {.backlog_bytes = use.responses + use.incomplete,
         .transferred_bytes = transferred_bytes_ - std::min<std::uint64_t>(transferred_bytes_, unsent_bytes())});
    return is_healthy;
  }
  void update_handshake() {
    if (session_ != nullptr) {
      session_->hold_handshake(listener_.holds_handshakes_ || reconnection_timer_.is_armed());
    }
  }
  void shut_down() {
    if (session_ != nullptr) {
      session_->shut_down();
      listener_.needs_flush(*this);
    }
  }

  bool queued = false;  ///< true if it is in the listener's flush list
  admission::ConnectionLimit::Slot slot{Callback<>::to<&ClientConnection::on_displaced>(this)};

 private:
  using Account = rpc::ClientMemory::Account;

  /// The session's memory, and the output that waits for the socket.
  [[nodiscard]] rpc::MemoryUse memory_use() const {
    if (gone_ || session_ == nullptr) {
      return {};
    }
    rpc::MemoryUse use = session_->memory_use();
    use.responses += unsent_bytes();
    return use;
  }
  void update_memory() {
    if (listener_.memory_ != nullptr) {
      count_memory();
      listener_.memory_->update();
    }
  }
  void on_reserved(std::uint64_t) {
    if (!gone_) {
      session_->on_reserved();
      request_flush();
    }
  }

  // ---- rpc::ClientMemory::Holder
  [[nodiscard]] std::size_t kept_bytes() const override { return gone_ ? 0 : idle_.bytes() + memory_use().kept; }
  [[nodiscard]] std::size_t response_bytes() const override { return memory_use().responses; }
  [[nodiscard]] std::size_t stalled_bytes() const override {
    const rpc::MemoryUse use = memory_use();
    return std::min(progress_.stalled_bytes(), use.responses + use.incomplete);
  }
  void cut_off() override {
    on_connection_ended("client_memory_limit");
    on_closed(env::CloseReason::local, "cut off");
  }

  void fail_reconnection(std::uint64_t) {
    on_connection_ended("sent_away");
    on_closed(env::CloseReason::local, "sent away");
  }

  void on_displaced(std::uint64_t) {
    on_connection_ended("too_many_connections");
    on_closed(env::CloseReason::local, "displaced");
  }

  void on_next_iteration(std::uint64_t) { listener_.needs_flush(*this); }

  ClientListener& listener_;
  const std::string remote_;
  /// Armed while a flush is wanted in the next loop iteration. Declared before session_, which uses it.
  env::Timer next_iteration_{listener_.loop_, Callback<>::to<&ClientConnection::on_next_iteration>(this)};
  env::Timer reconnection_timer_{listener_.loop_, Callback<>::to<&ClientConnection::fail_reconnection>(this)};
  rpc::ClientMemory::Charge idle_{listener_.memory_, remote_};
  rpc::ClientMemory::Charge kept_{listener_.memory_, remote_};
  rpc::ClientMemory::Charge reserved_{listener_.memory_, Account::reserved};
  rpc::ClientMemory::Charge responses_{listener_.memory_, Account::responses};
  rpc::ClientMemory::Waiter reservation_{listener_.memory_, Account::reserved,
                                         Callback<>::to<&ClientConnection::on_reserved>(this), env::host_of(remote_)};
  std::unique_ptr<env::Stream> stream_;
  std::unique_ptr<rpc::Connection> session_;
  bool closing_ = false;  ///< the session has ended, but the rest of its output must still be sent
  bool gone_ = false;     ///< the stream is closed
  bool is_end_counted_ = false;
  std::uint64_t transferred_bytes_ = 0;  ///< received, or passed to the stream
  admission::ProgressMeter progress_;
};

ClientListener::ClientListener(admission::PortAdmission& port, env::Loop& loop, const env::Clock& clock,
                               std::size_t max_connections)
    : ClientListener(
          [admitted = port.admitted_port()](rpc::Output& output) {
            return rpc::make_connection(admitted.limits, admitted.handler, admitted.http, output);
          },
          loop, clock, max_connections, port.admitted_port().memory) {}

ClientListener::ClientListener(ConnectionMaker make, env::Loop& loop, const env::Clock& clock,
                               std::size_t max_connections, rpc::ClientMemory* memory)
    : make_(std::move(make)), loop_(loop), clock_(clock), max_connections_(max_connections), memory_(memory) {
  timer_.arm(clock_.now() + kTimeoutCheckInterval);
}

ClientListener::~ClientListener() {
  flush_deferred_ = true;  // so that no flush is scheduled while the connections are destroyed
  connections_.clear();
}

threads::Client& ClientListener::on_accepted(std::unique_ptr<env::Stream> stream, std::string_view remote) {
  const admission::ConnectionLimit::Source source{.port = this, .host = std::string(env::host_of(remote))};
  const bool is_admitted = connections_.size() < max_connections_ &&
                           (shared_limit_ == nullptr || shared_limit_->make_room(source, clock_.now()));
  if (!is_admitted) {
    ++ended_connections_["too_many_connections"];
    stream.reset();  // closes it; the connection object is destroyed at the end of the loop iteration
  }
  // The clients of a Unix socket have no address, so they are numbered.
  const std::string name =
      std::string(remote) + (remote.starts_with("unix") ? ":" + std::to_string(++unix_clients_) : "");
  connections_.push_back(std::make_unique<ClientConnection>(*this, std::move(stream), name));
  ClientConnection& connection = *connections_.back();
  if (is_admitted && shared_limit_ != nullptr) {
    shared_limit_->admit(connection.slot);
  }
  needs_flush(connection);
  return connection;
}

std::vector<health::ReachedLimit> ClientListener::reached_limits(const std::string& setting) const {
  if (connections_.size() < max_connections_) {
    return {};
  }
  return {{.what = "connections", .limit = max_connections_, .setting = setting}};
}

void ClientListener::needs_flush(ClientConnection& connection) {
  if (!connection.queued) {
    connection.queued = true;
    flush_.push_back(&connection);
  }
  if (!flush_deferred_) {
    flush_deferred_ = true;
    loop_.defer(Callback<>::to<&ClientListener::flush_connections>(this, 1));
  }
}

/// Sends the connections' queued output. If `gives_way` is nonzero, first lets this iteration's peer messages go out,
/// so that a client cannot get its response and read from a follower before the commit notification is sent.
void ClientListener::flush_connections(std::uint64_t gives_way) {
  if (gives_way != 0) {
    loop_.defer(Callback<>::to<&ClientListener::flush_connections>(this, 0));
    return;
  }
  flush_deferred_ = false;
  flush();
}

void ClientListener::flush() {
  std::vector<ClientConnection*> ended;
  for (std::size_t i = 0; i < flush_.size(); ++i) {  // a flush may add further connections
    ClientConnection* connection = flush_[i];
    connection->queued = false;
    if (!connection->flush()) {
      ended.push_back(connection);
    }
  }
  flush_.clear();
  if (ended.empty()) {
    return;
  }
  std::sort(ended.begin(), ended.end());
  ended.erase(std::unique(ended.begin(), ended.end()), ended.end());
  std::vector<std::unique_ptr<ClientConnection>> dying;
  std::erase_if(connections_, [&](std::unique_ptr<ClientConnection>& connection) {
    const bool is_over = std::binary_search(ended.begin(), ended.end(), connection.get());
    if (is_over) {
      dying.push_back(std::move(connection));
    }
    return is_over;
  });
  dying.clear();  // destroy them before cleaning up flush_, because ending their calls may add to it
  std::erase_if(
      flush_, [&](ClientConnection* connection) { return std::binary_search(ended.begin(), ended.end(), connection); });
}

void ClientListener::check_timeouts(std::uint64_t) {
  timer_.arm(clock_.now() + kTimeoutCheckInterval);
  const Instant now = clock_.now();
  reconnections_.expire(now);
  for (const std::unique_ptr<ClientConnection>& connection : connections_) {
    if (!connection->check_timeouts(now)) {
      connection->on_closed(env::CloseReason::local, "timed out");
    }
  }
}

void ClientListener::hold_handshakes(bool holds) {
  if (std::exchange(holds_handshakes_, holds) == holds) {
    return;
  }
  for (const std::unique_ptr<ClientConnection>& connection : connections_) {
    connection->update_handshake();
  }
}

void ClientListener::shut_down() {
  for (const std::unique_ptr<ClientConnection>& connection : connections_) {
    connection->shut_down();
  }
}

}  // namespace quorate::server
