#include "follow/peer_port.h"

#include <array>
#include <bit>
#include <ctime>
#include <functional>
#include <iostream>
#include <thread>
#include <utility>

#include <poll.h>

#include "base/text.h"
#include "codec/reader.h"

namespace quorate::follow {
namespace {

constexpr std::size_t kMaxConnections = 256;
constexpr std::size_t kMaxMessageBytes = 64U << 20;  // an append has at least one entry, however large
constexpr int kPostTimeoutMs = 1000;
constexpr int kStreamTimeoutMs = 5000;  // etcd sends a heartbeat three times as often
/// The pause between two reads of the stream. It limits the syncs of the spool, and the responses that etcd must
/// handle.
constexpr std::chrono::milliseconds kBatchPause(5);

/// RFC 3339, with milliseconds. etcd warns if a member's clock differs from its own by a second.
std::string utc_text(WallTime time) {
  const std::time_t seconds = time.unix_ms / 1000;
  std::tm fields{};
  std::array<char, 32> text{};
  std::strftime(text.data(), text.size(), "%FT%T.", ::gmtime_r(&seconds, &fields));
  return text.data() + std::to_string(1000 + time.unix_ms % 1000).substr(1) + "Z";
}

/// Reports a request for /raft/snapshot when it begins. Its body is etcd's whole database, so it never reaches the
/// handler.
class SnapshotDetector final : public rpc::Connection {
 public:
  SnapshotDetector(std::unique_ptr<rpc::Connection> inner, std::function<void(ByteView head)> on_snapshot)
      : inner_(std::move(inner)), on_snapshot_(std::move(on_snapshot)) {}

  bool receive(Buffer bytes, Instant now) override {
    if (bytes.view().starts_with("POST /raft/snapshot ")) {
      on_snapshot_(bytes.view());
      return false;
    }
    return inner_->receive(std::move(bytes), now);
  }
  bool flush() override { return inner_->flush(); }
  bool on_drained() override { return inner_->on_drained(); }
  bool check_timeouts(Instant now) override { return inner_->check_timeouts(now); }
  void shut_down() override { inner_->shut_down(); }
  bool wants_flush() const override { return inner_->wants_flush(); }
  std::size_t held_bytes() const override { return inner_->held_bytes(); }

 private:
  std::unique_ptr<rpc::Connection> inner_;
  std::function<void(ByteView)> on_snapshot_;
};

/// `urls` is a comma-separated list.
Result<client::Socket> connect_to_member(std::string_view urls, const client::Security& security) {
  for (const std::string_view url : split(urls, ',')) {
    if (const Result<client::Endpoint> endpoint = client::Endpoint::parse(url, security)) {
      if (Result<client::Socket> socket = client::connect_to(*endpoint, kPostTimeoutMs, "http/1.1")) {
        return socket;
      }
    }
  }
  return fail(ErrorCode::io, "etcd's member is unreachable");
}

/// Waits for bytes, then appends all that have arrived. False if the connection has ended.
bool receive_batch(const client::Socket& socket, std::string& bytes) {
  constexpr int kMaxBlocks = 256;
  std::array<char, 16U << 10> block{};  // a whole TLS record, so that poll() sees everything that is unread
  pollfd readable{.fd = socket.get(), .events = POLLIN, .revents = 0};
  for (int blocks = 0; blocks == 0 || (blocks < kMaxBlocks && ::poll(&readable, 1, 0) > 0); ++blocks) {
    const std::size_t count = socket.receive(block);
    if (count == 0) {
      return blocks > 0;
    }
    bytes.append(block.data(), count);
  }
  return true;
}

/// Posts messages to one etcd member, on one connection.
class Poster {
 public:
  explicit Poster(const client::Security& security) : security_(security) {}

  /// A message that cannot be delivered is dropped, as Raft allows.
  void post(const std::string& urls, const std::string& headers, const std::string& message) {
    if (std::exchange(urls_, urls) != urls) {
      socket_.reset();
    }
    if (!socket_) {
      if (Result<client::Socket> socket = connect_to_member(urls, security_)) {
        socket_.emplace(std::move(*socket));
      }
    }
    if (socket_ && !exchange("POST /raft HTTP/1.1\r\nContent-Type: application/protobuf\r\n" + headers +
                             "Content-Length: " + std::to_string(message.size()) + "\r\n\r\n" + message)) {
      socket_.reset();
    }
  }

 private:
  /// True for the usual response, which has no body.
  bool exchange(const std::string& request) {
    std::array<char, 4096> block{};
    std::string response;
    for (bool is_open = socket_->send_all(request); is_open && response.size() < block.size();) {
      const std::size_t count = socket_->receive(block);
      response.append(block.data(), count);
      is_open = count > 0 && !response.contains("\r\n\r\n");
    }
    return response.starts_with("HTTP/1.1 204");
  }

  const client::Security& security_;
  std::string urls_;
  std::optional<client::Socket> socket_;
};

}  // namespace

PeerPort::PeerPort(posix::EventLoop& loop, client::Security security)
    : loop_(loop),
      security_(std::move(security)),
      transport_(loop),
      listener_(
          [this](rpc::Output& output) {
            static constexpr rpc::ServerLimits kLimits{.max_http_body_bytes = kMaxMessageBytes};
            const auto on_snapshot = [this](ByteView head) {
              const std::scoped_lock lock(mutex_);
              if (head.contains(hex(cluster_))) {
                learner_->on_snapshot();
              }
            };
            return std::make_unique<SnapshotDetector>(rpc::Connection::make(kLimits, no_grpc_, *this, output),
                                                      on_snapshot);
          },
          loop, loop, kMaxConnections, nullptr) {}

Status PeerPort::listen(const server::Url& url) {
  if (url.is_secure() && security_.cert_file.empty()) {
    return fail(ErrorCode::invalid, url.text() + " needs --peer-cert-file and --peer-key-file");
  }
  Result<std::unique_ptr<tls::Credentials>> credentials = tls::Credentials::load(
      {.cert_file = security_.cert_file, .key_file = security_.key_file, .trusted_ca_file = security_.ca_file});
  QUORATE_TRY(credentials);
  const auto report = [last = std::make_shared<std::string>()](std::string_view reason) {
    if (std::exchange(*last, reason) != reason) {
      std::cerr << "TLS on the peer port: " + *last + "\n";
    }
  };
  tls_ = std::make_unique<tls::TlsTransport>(
      loop_, transport_, std::move(*credentials),
      tls::Reports{.rejected = [report](std::string_view, std::string_view reason) { report(reason); },
                   .bad_files = report});
  return tls_->listen(url.transport_address(), listener_);
}

void PeerPort::start(std::uint64_t cluster, std::uint64_t id, Spool spool) {
  cluster_ = cluster;
  id_ = id;
  last_index_ = spool.last_index();
  learner_.emplace(id, std::move(spool));
  std::thread([this] { loop_.run(); }).detach();
  std::thread([this] { read_streams(); }).detach();
  std::thread([this] { post_responses(); }).detach();
}

void PeerPort::on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) {
  const std::scoped_lock lock(mutex_);
  rpc::HttpResponse response{.status = 404};  // also for /raft/stream, so that etcd posts its messages
  if (request.target == "/raft" && request.method == "POST") {
    response.status = receive(request);
  } else if (request.target == "/version" && !leader_version_.empty()) {
    // The leader sets the cluster version to the lowest of all members, and waits for each. Its own changes nothing.
    response = {.body = R"({"etcdserver":")" + leader_version_ + R"(","etcdcluster":"not_decided"})"};
  } else if (request.target == "/raft/probing") {
    response = {.body = R"({"OK":true,"Now":")" + utc_text(loop_.wall()) + R"("})"};
  }
  responder->respond(std::move(response));
}

/// Returns the HTTP status.
int PeerPort::receive(const rpc::HttpRequest& request) {
  if (request.header("x-etcd-cluster-id") != hex(cluster_)) {
    return 412;
  }
  std::optional<RaftMessage> message = decode_raft_message(request.body);
  if (!message) {
    return 400;
  }
  const bool is_from_leader =
      message->type == RaftMessage::Type::append || message->type == RaftMessage::Type::heartbeat;
  if (is_from_leader && message->term >= leader_term_) {
    leader_term_ = message->term;
    leader_ = message->from;
    leader_urls_ = request.header("x-peerurls");
    leader_version_ = request.header("x-server-version");
  }
  learner_->handle(std::move(*message));
  if (!std::exchange(has_deferred_flush_, true)) {
    // The leader has few requests in flight, so they must not wait for the sync.
    loop_.after_writes([this] {
      has_deferred_flush_ = false;
      flush();
    });
  }
  return 204;
}

void PeerPort::flush() {
  const std::scoped_lock lock(mutex_);
  for (RaftMessage& response : learner_->flush()) {
    // A response makes a waiting one of its kind obsolete.
    std::erase_if(responses_, [&](const RaftMessage& old) {
      return old.type == response.type && old.is_rejection == response.is_rejection;
    });
    responses_.push_back(std::move(response));
  }
  last_index_ = learner_->last_index();
  changed_.notify_all();
}

std::string PeerPort::headers() const {
  return "Host: etcd\r\nX-Etcd-Cluster-ID: " + hex(cluster_) + "\r\nX-Server-From: " + hex(id_) +
         "\r\nX-Server-Version: " + leader_version_ + "\r\nX-Min-Cluster-Version: 3.0.0\r\n";
}

void PeerPort::read_streams() {
  for (std::unique_lock lock(mutex_);; lock.lock()) {
    changed_.wait(lock, [this] { return leader_ != 0; });
    const std::uint64_t leader = leader_;
    const std::string urls = leader_urls_;
    // With HTTP/1.0, the response is not chunked.
    const std::string request =
        "GET /raft/stream/message/" + hex(id_) + " HTTP/1.0\r\n" + headers() + "X-Raft-To: " + hex(leader) + "\r\n\r\n";
    lock.unlock();
    if (const Result<client::Socket> socket = connect_to_member(urls, security_); socket && socket->send_all(request)) {
      socket->set_timeout(kStreamTimeoutMs);
      read_stream(*socket, leader);
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
}

/// Returns when the stream ends, or another member leads.
void PeerPort::read_stream(const client::Socket& socket, std::uint64_t leader) {
  constexpr std::size_t kSizeBytes = 8;  // big-endian, before each message
  std::string bytes;
  while (!bytes.contains("\r\n\r\n")) {
    if (bytes.size() > kMaxMessageBytes || !receive_batch(socket, bytes)) {
      return;
    }
  }
  const bool is_accepted = bytes.starts_with("HTTP/1.0 200");
  for (bytes.erase(0, bytes.find("\r\n\r\n") + 4); is_accepted && receive_batch(socket, bytes);) {
    std::unique_lock lock(mutex_);
    ByteView rest = bytes;
    while (rest.size() >= kSizeBytes) {
      const std::uint64_t size = std::byteswap(codec::Reader(rest).u64());
      if (size > kMaxMessageBytes || leader_ != leader) {
        return;
      }
      if (rest.size() < kSizeBytes + size) {
        break;
      }
      learner_->handle(decode_raft_message(rest.substr(kSizeBytes, size)).value_or(RaftMessage()));
      rest.remove_prefix(kSizeBytes + size);
    }
    lock.unlock();
    bytes.erase(0, bytes.size() - rest.size());
    flush();
    std::this_thread::sleep_for(kBatchPause);
  }
}

void PeerPort::post_responses() {
  Poster poster(security_);
  for (std::unique_lock lock(mutex_);; lock.lock()) {
    changed_.wait(lock, [this] { return !responses_.empty(); });
    const RaftMessage message = std::move(responses_.front());
    responses_.pop_front();
    const std::string urls = message.to == leader_ ? leader_urls_ : "";
    const std::string own_headers = headers();
    lock.unlock();
    poster.post(urls, own_headers, encode_raft_message(message));
  }
}

std::string PeerPort::etcd_version() {
  const std::scoped_lock lock(mutex_);
  return leader_version_;
}

void PeerPort::leave(std::string reason) {
  const std::scoped_lock lock(mutex_);
  learner_->leave(std::move(reason));
}

void PeerPort::wait_for_entry_after(std::uint64_t index, Duration timeout) {
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, timeout, [&] { return last_index_ > index; });
}

LogStatus PeerPort::status() {
  const std::scoped_lock lock(mutex_);
  return learner_->status();
}

Result<std::vector<EtcdEntry>> PeerPort::read(std::uint64_t after) {
  const std::scoped_lock lock(mutex_);
  return learner_->read(after);
}

Status PeerPort::release(std::uint64_t index) {
  const std::scoped_lock lock(mutex_);
  return learner_->release(index);
}

}  // namespace quorate::follow
