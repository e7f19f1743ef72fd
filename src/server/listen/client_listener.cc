#include "server/listen/client_listener.h"

#include <algorithm>
#include <string>
#include <utility>

#include "net/rpc/connection/sniffing_connection.h"

namespace quorate::server {
namespace {

constexpr Duration kTimeoutCheckInterval = std::chrono::seconds(1);
/// A reconnection that must fail gets no HTTP/2 handshake, and is closed after this time. A probe from the same host
/// may be mistaken for it, but has its response by then.
constexpr Duration kFailReconnectionAfter = std::chrono::milliseconds(250);

}  // namespace

/// One client connection: receives the stream's events, and sends the session's output.
class ClientConnection : public threads::Client, private rpc::ClientMemory::Holder {
 public:
  ClientConnection(ClientListener& listener, std::unique_ptr<env::Stream> stream, std::string_view remote)
      : listener_(listener), remote_(remote), stream_(std::move(stream)) {
    if (stream_ != nullptr) {
      if (listener.reconnections_.must_fail(remote_, listener.clock_.now())) {
        reconnection_timer_.arm(listener.clock_.now() + kFailReconnectionAfter);
      }
      session_ = listener.make_(*this);
      update_handshake();
    }
  }

  ~ClientConnection() override {
    gone_ = true;
    count_memory();
  }
  ClientConnection(const ClientConnection&) = delete;
  ClientConnection& operator=(const ClientConnection&) = delete;

  void on_opened() override {}

  void on_bytes(Buffer bytes) override {
    if (session_ == nullptr || closing_ || gone_) {
      return;
    }
    listener_.received_bytes_ += bytes.size();
    if (!session_->receive(std::move(bytes), listener_.clock_.now())) {
      closing_ = true;
    }
    count_memory();
    listener_.needs_flush(*this);
  }

  void on_drained() override {
    if (session_ == nullptr || closing_ || session_->on_drained()) {
      listener_.needs_flush(*this);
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
      }
      note_sent();
      stream_->send(chunks);
    }
  }
  [[nodiscard]] std::size_t unsent_bytes() const override { return stream_ == nullptr ? 0 : stream_->unsent_bytes(); }
  void set_reading(bool reads) override {
    if (stream_ != nullptr && !gone_) {
      stream_->set_reading(reads);
    }
  }
  [[nodiscard]] std::string_view peer_common_name() const override {
    return stream_ == nullptr ? std::string_view() : stream_->peer_common_name();
  }
  [[nodiscard]] bool is_encrypted() const override { return stream_ != nullptr && stream_->is_encrypted(); }
  void request_flush() override { listener_.needs_flush(*this); }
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

  void replace_session(std::unique_ptr<rpc::Connection> session) override {
    session_ = std::move(session);
    update_handshake();
  }
  void count_traffic(std::size_t received_bytes, std::size_t sent_bytes) override {
    listener_.received_bytes_ += received_bytes;
    listener_.sent_bytes_ += sent_bytes;
    if (sent_bytes > 0) {
      note_sent();
    }
    count_memory();
  }

  /// Writes the output of the loop iteration. False if this connection has ended.
  bool flush() {
    if (gone_ || session_ == nullptr) {
      return false;
    }
    const bool healthy = session_->flush();
    count_memory();
    return healthy && (!closing_ || stream_->unsent_bytes() > 0);
  }

  bool check_timeouts(Instant now) {
    const bool has_output = session_ != nullptr && session_->queued_bytes() + unsent_bytes() > 0;
    is_stalled_ = !std::exchange(has_sent_, false) && has_output;
    count_memory();
    return session_ != nullptr && session_->check_timeouts(now);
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

 private:
  void count_memory() {
    if (listener_.memory_ != nullptr) {
      listener_.memory_->count(*this);
    }
  }
  [[nodiscard]] std::size_t held_bytes() const override {
    return gone_ || session_ == nullptr ? 0 : session_->held_bytes() + unsent_bytes();
  }
  [[nodiscard]] bool is_stalled() const override { return is_stalled_; }
  void cut_off() override {
    on_connection_ended("client_memory_limit");
    gone_ = true;
    listener_.needs_flush(*this);
  }

  void note_sent() {
    has_sent_ = true;
    reconnection_timer_.cancel();
  }
  void fail_reconnection(std::uint64_t) {
    on_connection_ended("sent_away");
    on_closed(env::CloseReason::local, "sent away");
  }

  void on_next_iteration(std::uint64_t) { listener_.needs_flush(*this); }

  ClientListener& listener_;
  const std::string remote_;
  /// Armed while a flush is wanted in the next loop iteration. Declared before session_, which uses it.
  env::Timer next_iteration_{listener_.loop_, Callback<>::to<&ClientConnection::on_next_iteration>(this)};
  env::Timer reconnection_timer_{listener_.loop_, Callback<>::to<&ClientConnection::fail_reconnection>(this)};
  std::unique_ptr<env::Stream> stream_;
  std::unique_ptr<rpc::Connection> session_;
  bool closing_ = false;  ///< the session has ended, but the rest of its output must still be sent
  bool gone_ = false;     ///< the stream is closed
  bool is_end_counted_ = false;
  bool has_sent_ = false;  ///< since the last check_timeouts()
  bool is_stalled_ = false;
};

ClientListener::ClientListener(const rpc::ServerLimits& limits, rpc::Handler& handler, rpc::HttpHandler& http,
                               env::Loop& loop, const env::Clock& clock, std::size_t max_connections,
                               rpc::ClientMemory* memory)
    : ClientListener([limits, &handler,
                      &http](rpc::Output& output) { return rpc::make_connection(limits, handler, http, output); },
                     loop, clock, max_connections, memory) {}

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
  if (connections_.size() >= max_connections_) {
    ++ended_connections_["too_many_connections"];
    stream.reset();  // closes it; the connection object is destroyed at the end of the loop iteration
  }
  // The clients of a Unix socket have no address, so they are numbered.
  const std::string name =
      std::string(remote) + (remote.starts_with("unix") ? ":" + std::to_string(++unix_clients_) : "");
  connections_.push_back(std::make_unique<ClientConnection>(*this, std::move(stream), name));
  ClientConnection& connection = *connections_.back();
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
