#pragma once
// Runs the learner on etcd's peer protocol (rafthttp). docs/internals/formats/standby.md lists the requests.
//
// Invariants:
//   1. The learner gets messages only from streams that the follower has opened, to the URLs in etcd's member list.
//      Messages that are posted to the port are dropped, so nobody can reach etcd or the standby through it.
//   2. With TLS, the port accepts only the certificates of etcd's members (net/peer/member_certificate_check.h).
// The loop's thread serves the port, each member has a thread for its stream, and one more posts the learner's
// responses. The public functions may be called from any thread. The threads run until the process exits.

#include <atomic>
#include <condition_variable>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "env/posix/tcp_transport.h"
#include "etcd/follow/learner.h"
#include "etcd/follow/state_file.h"
#include "follow/clients.h"
#include "net/peer/member_certificate_check.h"
#include "net/tls/transport.h"
#include "server/config/url.h"
#include "server/listen/client_listener.h"
#include "server/listen/unimplemented_handler.h"

namespace quorate::follow {

class PeerPort final : public EtcdLog, private rpc::HttpHandler, private env::AcceptEvents {
 public:
  /// `security` is for the connections to etcd.
  PeerPort(posix::EventLoop& loop, client::Security security);

  /// Binds the address. Requests wait until the members are known.
  [[nodiscard]] Status listen(const server::Url& url, tls::Settings settings);
  /// Starts the threads. The loop belongs to one of them from now on.
  void start(const FollowerState& state, Spool spool);
  /// Call it regularly, with the result of MemberList.
  void set_members(const std::vector<Etcd::Member>& members);

  /// The version of etcd's leader or, until that has sent a message, of etcd when the follower joined.
  [[nodiscard]] std::string etcd_version();
  /// True once the port has served a request.
  [[nodiscard]] bool was_reached() const { return was_reached_; }
  /// See Learner::leave().
  void leave(std::string reason);
  /// Waits until the spool has an entry after `index`, for at most `timeout`.
  void wait_for_entry_after(std::uint64_t index, Duration timeout);

  LogStatus status() override;
  Result<std::vector<EtcdEntry>> read(std::uint64_t after) override;
  Status release(std::uint64_t index) override;

 private:
  void on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) override;
  env::StreamEvents& on_accepted(std::unique_ptr<env::Stream> stream, std::string_view remote) override;
  void report_refusal(std::string_view reason);
  void flush();
  void post_responses();
  void read_streams(std::uint64_t member);
  [[nodiscard]] bool take_messages(std::string& bytes, std::uint64_t member, const std::string& version);

  posix::EventLoop& loop_;
  const client::Security security_;
  posix::TcpTransport transport_;
  std::unique_ptr<tls::TlsTransport> tls_;
  server::UnimplementedHandler no_grpc_;
  server::ClientListener listener_;
  std::uint64_t cluster_ = 0;
  std::uint64_t id_ = 0;
  std::string last_refusal_;
  std::atomic<bool> was_reached_ = false;

  std::mutex mutex_;  ///< guards the members below
  std::condition_variable changed_;
  std::optional<Learner> learner_;
  std::uint64_t last_index_ = 0;
  std::deque<RaftMessage> responses_;
  std::map<std::uint64_t, peer::MemberNames> members_;  ///< by id, without the learner
  std::set<std::uint64_t> streams_;                     ///< the members that have a thread
  std::string leader_version_;
  bool has_heard_leader_ = false;
  bool is_serving_ = false;
};

}  // namespace quorate::follow
