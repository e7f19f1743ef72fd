#include "zookeeper/hosting/first_start.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "env/posix/loop.h"
#include "env/posix/tcp_transport.h"
#include "group/host/member_url_book.h"
#include "net/peer/connection.h"
#include "net/peer/handshake.h"
#include "net/peer/inquiry.h"
#include "server/config/quorum_choice.h"
#include "server/listen/tls_setup.h"
#include "server/members/join.h"
#include "server/members/told_members.h"

namespace quorate::server {
namespace {

using group::Standing;

constexpr Duration kQuestionPatience = std::chrono::seconds(2);
constexpr Duration kPause = std::chrono::milliseconds(300);
/// A server with data may just be restarting.
constexpr Duration kFoundingPatience = std::chrono::seconds(10);

/// Tells other servers that this one has no data either.
class EmptyServer final : public env::AcceptEvents, private peer::ConnectionOwner {
 public:
  explicit EmptyServer(const ClusterIdentity& founded) {
    group::MembersAnswer answer{.cluster = founded.cluster,
                                .configuration = {.membership = first_membership(founded), .member_urls = {}},
                                .quorum_sizes = founded.quorum_sizes,
                                .standing = Standing::no_data};
    for (const MemberIdentity& member : founded.members) {
      answer.configuration.member_urls.push_back({member.id, join_urls(member.peer_urls)});
    }
    answer_ = group::encode_members_answer(answer);
  }

  /// Not inside an event of a connection.
  void drop_connections() { connections_.clear(); }

 private:
  env::StreamEvents& on_accepted(std::unique_ptr<env::Stream> stream, std::string_view /*remote*/) override {
    connections_.push_back(std::make_unique<peer::Connection>(static_cast<peer::ConnectionOwner&>(*this)));
    connections_.back()->accept(std::move(stream));
    return *connections_.back();
  }
  void on_connected(peer::Connection& /*connection*/) override {}
  void on_heard(peer::Connection& /*connection*/, std::size_t /*bytes*/) override {}
  void on_frame(peer::Connection& connection, peer::Frame& frame) override {
    if (frame.type == peer::FrameType::question && !peer::joining_urls(frame.body.view()).empty()) {
      connection.send(peer::FrameType::members, Incarnation(1), std::string(answer_.view()));
    }
  }
  void on_lost(peer::Connection& /*connection*/, const peer::Loss& /*loss*/) override {}

  Buffer answer_;
  std::vector<std::unique_ptr<peer::Connection>> connections_;
};

class FirstStart {
 public:
  FirstStart(const ServeOptions& options, const consensus::Protocol& protocol, ClusterIdentity founded,
             std::unique_ptr<env_posix::EventLoop> loop, EventLog& log)
      : options_(options),
        protocol_(protocol),
        founded_(std::move(founded)),
        log_(log),
        loop_(std::move(loop)),
        transport_(*loop_),
        empty_(founded_) {
    for (const InitialMember& initial : options.initial_cluster) {
      if (initial.name != options.name) {
        addresses_.push_back(initial.peer_urls[0].transport_address());
      }
    }
  }

  Result<ClusterIdentity> run(const std::optional<ClusterIdentity>& joined) {
    Result<std::unique_ptr<tls::TlsTransport>> tls = add_tls_to_join(options_, *loop_, transport_);
    if (!tls) {
      return std::unexpected(tls.error());
    }
    tls_ = std::move(*tls);
    for (const Url& url : options_.listen_peer_urls) {
      if (!url.is_secure() || options_.peer_tls.has_certificate()) {  // there is no automatic certificate yet
        QUORATE_TRY(tls_->listen(url.transport_address(), empty_));
      }
    }
    log_.info("this server has no data: it asks the other servers of zoo.cfg for theirs");
    const Instant begin = loop_->now();
    while (true) {
      std::optional<Result<ClusterIdentity>> found = ask();
      if (found) {
        return *std::move(found);
      }
      const bool is_late = loop_->now() - begin >= kFoundingPatience;
      if (!has_data_ && (empty_servers_.size() == addresses_.size() || is_late)) {
        log_.info("no other server of zoo.cfg has data", {{"no answer from", silent_.empty() ? "none" : silent_}});
        return joined ? *joined : founded_;
      }
      (void)loop_->arm(loop_->now() + kPause, Callback<>::to<&FirstStart::end_pause>(this));
      loop_->run();
      empty_.drop_connections();
    }
  }

 private:
  void end_pause(std::uint64_t) { loop_->stop(); }

  /// Nothing: ask again.
  std::optional<Result<ClusterIdentity>> ask() {
    peer::Inquiry inquiry(*loop_, *loop_, *tls_, [this] { loop_->stop(); });
    inquiry.join_as(own_peer_urls(options_));
    inquiry.ask(addresses_, kQuestionPatience);
    loop_->run();
    silent_.clear();
    std::optional<ToldMembers> waits_for;
    std::optional<ToldMembers> lists_this;
    for (const peer::Inquiry::Outcome& outcome : inquiry.outcomes()) {
      Result<ToldMembers> told = read_told_members(outcome, options_);
      if (!told) {
        silent_ += (silent_.empty() ? "" : ", ") + host_and_port(outcome.address) + " " + told.error().text;
      } else if (told->standing == Standing::no_data) {
        empty_servers_.insert(outcome.address);
      } else if (told->standing == Standing::member) {
        return join(*told);
      } else if (told->standing == Standing::unknown && !told->identity.self.is_none()) {
        lists_this = std::move(*told);
      } else if (!waits_for || told->standing > waits_for->standing) {
        waits_for = std::move(*told);
      }
    }
    if (lists_this && (!waits_for || waits_for->standing == Standing::unknown)) {
      return join(*lists_this);
    }
    if (!waits_for) {
      return std::nullopt;
    }
    has_data_ = true;
    if (waits_for->standing == Standing::unknown) {
      return std::unexpected(add_first(*waits_for));
    }
    report(*waits_for);
    return std::nullopt;
  }

  Result<ClusterIdentity> join(const ToldMembers& told) {
    const ClusterIdentity& theirs = told.identity;
    QUORATE_TRY(check_sizes_kept(options_, protocol_, theirs.quorum_sizes,
                                 "the servers at " + told.by + " belong to cluster " + hex_id(theirs.cluster.value())));
    // A late server of a new cluster knows the first members, as the others do.
    return theirs.cluster == founded_.cluster && theirs.self == founded_.self ? founded_ : theirs;
  }

  /// That server does not run from a zoo.cfg, or its program is older than this question.
  [[nodiscard]] Error add_first(const ToldMembers& told) const {
    return {ErrorCode::foreign,
            "the server at " + told.by +
                " belongs to a cluster with data, which lacks this one. Nothing was changed. Add "
                "it there, then start this server again: quorate member --endpoints=HOST:PORT add " +
                options_.name + " " + own_peer_urls(options_)};
  }

  void report(const ToldMembers& told) {
    const bool is_listed = told.standing != Standing::not_listed;
    std::string line;
    for (const std::string& one : options_.zookeeper.server_lines) {
      line = one.starts_with(options_.name + "=") ? one : line;
    }
    std::string next = is_listed ? "nothing, if most servers of that cluster run: it adds this one within seconds"
                                 : "add the line " + line + " to the zoo.cfg of that server; it need not restart";
    if (next != reported_) {
      log_.warn("waiting to join the cluster of the other servers, which has data",
                {{"server", told.by}, {"next", next}});
      reported_ = std::move(next);
    }
  }

  const ServeOptions& options_;
  const consensus::Protocol& protocol_;
  const ClusterIdentity founded_;  ///< the cluster with exactly the servers of zoo.cfg
  EventLog& log_;
  std::unique_ptr<env_posix::EventLoop> loop_;
  env_posix::TcpTransport transport_;
  std::unique_ptr<tls::TlsTransport> tls_;
  EmptyServer empty_;                    ///< ends before the transports, into which its connections write
  std::vector<std::string> addresses_;   ///< of the other servers
  std::set<std::string> empty_servers_;  ///< those that have said that they have no data
  bool has_data_ = false;                ///< another server has
  std::string silent_;
  std::string reported_;
};

}  // namespace

bool asks_before_founding(const ServeOptions& options) {
  return !options.zookeeper_config.empty() && options.initial_cluster_state == "new" && !options.force_new_cluster &&
         options.initial_cluster.size() > 1;
}

Result<ClusterIdentity> join_or_found(const ServeOptions& options, const consensus::Protocol& protocol,
                                      const std::optional<ClusterIdentity>& joined, EventLog& log) {
  Result<ClusterIdentity> founded = found_cluster(options, protocol);
  if (!founded) {
    return founded;
  }
  Result<std::unique_ptr<env_posix::EventLoop>> loop = env_posix::EventLoop::make();
  if (!loop) {
    return std::unexpected(loop.error());
  }
  return FirstStart(options, protocol, std::move(*founded), std::move(*loop), log).run(joined);
}

}  // namespace quorate::server
