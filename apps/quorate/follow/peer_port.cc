#include "follow/peer_port.h"

#include <algorithm>
#include <array>
#include <bit>
#include <functional>
#include <thread>
#include <utility>

#include "base/text.h"
#include "base/utc_text.h"
#include "codec/reader.h"
#include "follow/poster.h"
#include "net/rpc/connection/sniffing_connection.h"
#include "server/command_line/output.h"

namespace quorate::follow {
namespace {

constexpr std::size_t kMaxConnections = 64;
constexpr std::size_t kMaxMessageBytes = 64U << 20;  // an append has at least one entry, however large
constexpr int kStreamTimeoutMs = 5000;               // etcd sends a heartbeat three times as often
/// The pause between two reads of the stream. It limits the syncs of the spool, and the responses that etcd must
/// handle.
constexpr std::chrono::milliseconds kBatchPause(5);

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
  rpc::MemoryUse memory_use() const override { return inner_->memory_use(); }

 private:
  std::unique_ptr<rpc::Connection> inner_;
  std::function<void(ByteView)> on_snapshot_;
};

}  // namespace

PeerPort::PeerPort(posix::EventLoop& loop, client::Security security)
    : loop_(loop),
      security_(std::move(security)),
      transport_(loop),
      listener_(
          [this](rpc::Output& output) {
            static constexpr rpc::ServerLimits kLimits{.max_buffered_bytes = 4U << 20};
            const auto on_snapshot = [this](ByteView head) {
              const std::scoped_lock lock(mutex_);
              if (head.contains(hex(cluster_))) {
                learner_->on_snapshot();
              }
            };
            return std::make_unique<SnapshotDetector>(rpc::make_connection(kLimits, no_grpc_, *this, output),
                                                      on_snapshot);
          },
          loop, loop, kMaxConnections, nullptr) {}

Status PeerPort::listen(const server::Url& url, tls::Settings settings) {
  if (url.is_secure() && security_.cert_file.empty()) {
    return fail(ErrorCode::invalid, url.text() + " needs --peer-cert-file and --peer-key-file");
  }
  settings.client_cert_auth = url.is_secure();
  settings.identifies_members = settings.check_client_address;
  settings.member_exceptions = "--peer-cert-allowed-cn to its name, or --peer-skip-client-san-verification";
  Result<std::unique_ptr<tls::Credentials>> credentials = tls::Credentials::load(std::move(settings));
  QUORATE_TRY(credentials);
  tls_ = std::make_unique<tls::TlsTransport>(
      loop_, transport_, std::move(*credentials),
      tls::Reports{.rejected = [this](std::string_view, std::string_view reason) { report_refusal(reason); },
                   .bad_files = [this](std::string_view reason) { report_refusal(reason); }});
  return tls_->listen(url.transport_address(), *this);
}

void PeerPort::report_refusal(std::string_view reason) {
  if (std::exchange(last_refusal_, reason) != reason) {
    print_error("TLS on the peer port", last_refusal_);
  }
}

void PeerPort::start(const FollowerState& state, Spool spool) {
  cluster_ = state.cluster;
  id_ = state.learner;
  leader_version_ = state.etcd_version;
  last_index_ = spool.last_index();
  learner_.emplace(id_, std::move(spool));
  std::thread([this] { post_responses(); }).detach();
}

void PeerPort::set_members(const std::vector<Etcd::Member>& members) {
  const std::scoped_lock lock(mutex_);
  if (std::ranges::count(members, id_, &Etcd::Member::id) == 0) {
    return;  // the list is stale, or is already Quorate's
  }
  members_.clear();
  for (const Etcd::Member& member : members) {
    if (member.id != id_) {
      members_[member.id] = {NodeId(member.id), member.name, quorate::join(member.peer_urls, ",")};
      if (streams_.insert(member.id).second) {
        std::thread([this, id = member.id] { read_streams(id); }).detach();
      }
    }
  }
  if (!std::exchange(is_serving_, true)) {
    std::thread([this] { loop_.run(); }).detach();
  }
}

env::StreamEvents& PeerPort::on_accepted(std::unique_ptr<env::Stream> stream, std::string_view remote) {
  if (const env::MemberCertificate* const certificate = stream->member_certificate()) {
    const std::scoped_lock lock(mutex_);
    const peer::MemberNames any{NodeId(id_), "",
                                quorate::join(members_, ",", [](const auto& one) { return one.second.urls; })};
    std::optional<peer::Refusal> refusal = peer::validate_certificate(*certificate);
    if (refusal || (refusal = peer::validate_claimed_id(*certificate, any.node, {&any, 1}))) {
      report_refusal(refusal->text);
      stream.reset();
    }
  }
  return listener_.on_accepted(std::move(stream), remote);
}

void PeerPort::on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) {
  const std::scoped_lock lock(mutex_);
  was_reached_ = true;
  rpc::HttpResponse response{.status = 404};
  if (request.target == "/raft" && request.method == "POST") {
    response.status = 204;  // etcd posts only while it has no stream, and Raft repeats what is lost
  } else if (request.target == "/version" && has_heard_leader_) {
    // The leader sets the cluster version to the lowest of all members, and waits for each. Its own changes nothing.
    response = {.body = R"({"etcdserver":")" + leader_version_ + R"(","etcdcluster":"not_decided"})"};
  } else if (request.target == "/raft/probing") {
    // etcd warns if a member's clock differs from its own by a second.
    response = {.body = R"({"OK":true,"Now":")" + precise_utc_text(loop_.wall().unix_ms) + R"("})"};
  }
  responder->respond(std::move(response));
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

void PeerPort::read_streams(std::uint64_t member) {
  std::unique_lock lock(mutex_);
  for (; members_.contains(member); lock.lock()) {
    const std::string urls = members_[member].urls;
    client::HttpCall request{.url = "/raft/stream/message/" + hex(id_),
                             .headers = peer_headers(cluster_, id_, leader_version_),
                             .timeout_ms = kStreamTimeoutMs,
                             .max_response_bytes = 2 * kMaxMessageBytes};
    request.headers.push_back("X-Raft-To: " + hex(member));
    lock.unlock();
    for (const client::Endpoint& endpoint : peer_endpoints(urls, security_)) {
      request.member = endpoint;
      client::HttpClient http;
      http.stream(request, [&](std::string& bytes) {
        const std::string version = http.header("X-Server-Version");
        return !version.empty() && take_messages(bytes, member, version);
      });
      if (http.has_connected()) {
        break;
      }
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
  streams_.erase(member);
}

/// Passes the complete messages in `bytes` to the learner, and erases them. False if the stream must end.
bool PeerPort::take_messages(std::string& bytes, std::uint64_t member, const std::string& version) {
  constexpr std::size_t kSizeBytes = 8;  // big-endian, before each message
  std::unique_lock lock(mutex_);
  ByteView rest = bytes;
  while (rest.size() >= kSizeBytes) {
    const std::uint64_t size = std::byteswap(codec::Reader(rest).u64());
    if (size > kMaxMessageBytes || !members_.contains(member)) {
      return false;
    }
    if (rest.size() < kSizeBytes + size) {
      break;
    }
    if (std::optional<RaftMessage> message = decode_raft_message(rest.substr(kSizeBytes, size));
        message && message->from == member) {
      leader_version_ = version;
      has_heard_leader_ = true;
      learner_->handle(std::move(*message));
    }
    rest.remove_prefix(kSizeBytes + size);
  }
  lock.unlock();
  bytes.erase(0, bytes.size() - rest.size());
  flush();
  std::this_thread::sleep_for(kBatchPause);
  return true;
}

void PeerPort::post_responses() {
  Poster poster(security_);
  for (std::unique_lock lock(mutex_);; lock.lock()) {
    changed_.wait(lock, [this] { return !responses_.empty(); });
    const RaftMessage message = std::move(responses_.front());
    responses_.pop_front();
    const std::string urls = members_.contains(message.to) ? members_[message.to].urls : "";
    const std::vector<std::string> own_headers = peer_headers(cluster_, id_, leader_version_);
    lock.unlock();
    poster.post(urls, own_headers, encode_raft_message(message));  // Raft allows it to be lost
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
