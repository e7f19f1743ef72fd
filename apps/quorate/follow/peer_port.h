#pragma once
// Runs the learner on etcd's peer protocol (rafthttp). docs/internals/formats/standby.md lists the requests.
//
// A leader first posts its messages, which the loop's thread serves. A second thread then opens a stream to that
// leader, which costs etcd much less. A third posts the learner's responses, so a dead leader blocks nothing. The
// public functions may be called from any thread. The threads run until the process exits.

#include <condition_variable>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "env/posix/tcp_transport.h"
#include "etcd/follow/learner.h"
#include "follow/clients.h"
#include "net/tls/transport.h"
#include "server/config/url.h"
#include "server/listen/client_listener.h"
#include "server/listen/unimplemented_handler.h"

namespace quorate::follow {

class PeerPort final : public EtcdLog, private rpc::HttpHandler {
 public:
  /// `security` has the peer certificate and CA, for both directions.
  PeerPort(posix::EventLoop& loop, client::Security security);

  /// Binds the address. Requests wait until start().
  [[nodiscard]] Status listen(const server::Url& url);
  /// Starts the threads. The loop belongs to one of them from now on.
  void start(std::uint64_t cluster, std::uint64_t id, Spool spool);

  /// The version of etcd's leader; empty until it has sent a message.
  [[nodiscard]] std::string etcd_version();
  /// See Learner::leave().
  void leave(std::string reason);
  /// Waits until the spool has an entry after `index`, for at most `timeout`.
  void wait_for_entry_after(std::uint64_t index, Duration timeout);

  LogStatus status() override;
  Result<std::vector<EtcdEntry>> read(std::uint64_t after) override;
  Status release(std::uint64_t index) override;

 private:
  void on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) override;
  [[nodiscard]] int receive(const rpc::HttpRequest& request);
  void flush();
  void post_responses();
  void read_streams();
  void read_stream(const client::Socket& socket, std::uint64_t leader);
  /// The headers of a request to etcd. Needs the mutex.
  [[nodiscard]] std::string headers() const;

  posix::EventLoop& loop_;
  const client::Security security_;
  posix::TcpTransport transport_;
  std::unique_ptr<tls::TlsTransport> tls_;
  server::UnimplementedHandler no_grpc_;
  server::ClientListener listener_;
  std::uint64_t cluster_ = 0;
  std::uint64_t id_ = 0;
  bool has_deferred_flush_ = false;

  std::mutex mutex_;  ///< guards the members below
  std::condition_variable changed_;
  std::optional<Learner> learner_;
  std::uint64_t last_index_ = 0;
  std::deque<RaftMessage> responses_;
  std::uint64_t leader_term_ = 0;
  std::uint64_t leader_ = 0;  ///< the last one that has posted a message
  std::string leader_urls_;
  std::string leader_version_;
};

}  // namespace quorate::follow
