#pragma once
// Bootstraps a server that is configured only by a server list (server_list.h). An empty server cannot know whether to
// create a new cluster with the others, or to join their existing cluster. So it queries them.
//
//   a server has data                          -> wait until it has added this server (auto_join.h), then join
//   all others are empty too                   -> bootstrap the cluster
//   none has data, but some do not respond     -> bootstrap after ten election timeouts; late servers join later
//
// With an authoritative list the last two cases differ. The server bootstraps only if all others respond that they are
// empty, and a job requests it. So servers that have lost their disks never create a second cluster.
//
// Each round first asks for the URLs under which the others list this server. All initial members must agree on them.
// Meanwhile this server responds to the same queries from the others. Otherwise all would wait for each other.
//
// Once a server has been connected to a member id, it permanently refuses any other data directory with that id. So the
// id that is offered to this server must be unused (is_unused()). If that cannot be verified, this server waits, and
// the leader assigns a new id.
//
// A server whose member was removed also queries the others, but does not ask to be added: it waits until an operator
// adds it again.
// Owned by `server` or `sim`, on a loop.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/discovery/server_list.h"
#include "env/timer.h"
#include "env/transport.h"
#include "group/host/member_url_table.h"
#include "net/peer/connection.h"
#include "net/peer/members_query.h"
#include "node/context/node_context.h"
#include "service/cluster_members.h"

namespace quorate::cluster {

/// The result of the bootstrap.
struct BootstrapResult {
  std::string own_urls;  ///< this server's URLs in the lists of the other servers
  /// The response from a member of the cluster that this server joins. None if this server bootstraps a new cluster.
  /// If the response has JoinStatus::unknown, that cluster does not add servers automatically, so this server might
  /// not be one of its members.
  std::optional<peer::MembersQuery::Outcome> reported;
  ServerList servers{};  ///< the list of the last round
};

class Bootstrap final : public env::AcceptEvents, private peer::ConnectionOwner {
 public:
  /// `name`: this server's name, which also appears in `servers`.
  /// `context.self`: this server's former id if its member was removed; none if this server has no data.
  /// `known`: the members that this server has stored if it was removed.
  /// `ended` is called once, on the loop. The caller must pass incoming peer connections to this object.
  Bootstrap(node::NodeContext context, std::string name, ServerList servers, service::StoredUrls known,
            env::Transport& transport, std::function<void(BootstrapResult)> ended);
  Bootstrap(const Bootstrap&) = delete;
  Bootstrap& operator=(const Bootstrap&) = delete;

  /// Call it before the loop runs. `read_list` is then called in each round, and its list may lack this server.
  void use_authoritative_list(std::function<ServerList()> read_list) { read_list_ = std::move(read_list); }
  /// Responds to the query of another server or of a job.
  [[nodiscard]] group::MembersReply respond(std::string_view question);

 private:
  struct PeerResponse {
    const peer::MembersQuery::Outcome* outcome = nullptr;
    group::JoinStatus join_status = group::JoinStatus::unknown;
    NodeId member;                   ///< the member in the response whose URLs are this server's
    bool is_initial_member = false;  ///< `member` has been a voter since bootstrap; it did not join later
    std::size_t voters = 0;
    std::vector<std::string> other_members{};  ///< addresses of the other members
    std::vector<std::string> voter_addresses{};
    std::string recovery_id{};
  };

  /// The member that another server has at this server's URLs.
  struct ReportedMember {
    NodeId id;
    bool is_withheld = false;  ///< that server has had a link to it, or its addition is not committed
  };

  void set_servers(ServerList servers);
  void begin_round(std::uint64_t);
  void send_query(const std::string& question, env::Timer& on_responses);
  void on_urls_responses(std::uint64_t);
  void on_members_responses(std::uint64_t);
  [[nodiscard]] std::vector<PeerResponse> read_responses();
  /// Decides whether to bootstrap or join. Returns nullopt if the servers must be queried again.
  [[nodiscard]] std::optional<BootstrapResult> decide(const std::vector<PeerResponse>& responses);
  [[nodiscard]] std::optional<BootstrapResult> decide_as_removed(const std::vector<PeerResponse>& responses) const;
  [[nodiscard]] std::optional<BootstrapResult> decide_on_request(const std::vector<PeerResponse>& responses);
  [[nodiscard]] bool has_lost_quorum(const std::vector<PeerResponse>& responses) const;
  void note_old_ids(const std::vector<PeerResponse>& responses);
  [[nodiscard]] bool is_unused(const PeerResponse& offer, const std::vector<PeerResponse>& responses) const;
  [[nodiscard]] bool has_queried_for(int election_timeouts) const;
  [[nodiscard]] std::string advice_for_joining(const PeerResponse& reported) const;
  [[nodiscard]] std::string advice_for_lost_quorum(const std::vector<PeerResponse>& responses) const;
  /// Logs why this server waits, unless `next` was the last advice. `server` may be empty.
  void report(std::string_view message, const std::string& server, std::string next);

  // Queries from other servers.
  env::StreamEvents& on_accepted(std::unique_ptr<env::Stream> stream, std::string_view remote) override;
  void on_connected(peer::Connection& /*connection*/) override {}
  void on_bytes_received(peer::Connection& /*connection*/, std::size_t /*bytes*/) override {}
  void on_frame(peer::Connection& connection, peer::Frame& frame) override;
  void on_lost(peer::Connection& /*connection*/, const peer::Loss& /*loss*/) override {}

  const node::NodeContext context_;
  const std::string name_;
  ServerList servers_;
  std::function<ServerList()> read_list_;  ///< null unless the list is authoritative
  Instant may_bootstrap_until_ = Instant::min();
  const service::StoredUrls known_;
  std::set<NodeId> old_ids_;  ///< member ids that may predate this bootstrap attempt
  /// True once a majority has responded in one round of queries. Any id that is not in `old_ids_` is then new.
  bool knows_old_ids_ = false;
  env::Transport& transport_;
  const std::function<void(BootstrapResult)> ended_;
  const Instant began_;
  Instant round_began_;
  std::vector<std::string> addresses_;  ///< the other servers' addresses
  std::string own_urls_;
  bool knows_own_urls_ = false;          ///< another server has answered our query for the URLs that it lists for us
  std::set<std::string> empty_servers_;  ///< servers that have reported having no data
  bool has_data_ = false;                ///< another server has data
  std::string silent_;                   ///< the servers that did not respond in the last round, and why
  /// From the last response of each other server, by address. No entry if it has no data, or no such member.
  std::map<std::string, ReportedMember> reported_members_;
  std::string reported_;
  std::unique_ptr<peer::MembersQuery> members_query_;
  env::Timer next_round_{context_.loop, Callback<>::to<&Bootstrap::begin_round>(this)};
  env::Timer urls_timer_{context_.loop, Callback<>::to<&Bootstrap::on_urls_responses>(this)};
  env::Timer members_timer_{context_.loop, Callback<>::to<&Bootstrap::on_members_responses>(this)};
  /// Connections accepted in this round and in the one before. Older ones are closed.
  std::vector<std::unique_ptr<peer::Connection>> connections_;
  std::vector<std::unique_ptr<peer::Connection>> old_connections_;
};

}  // namespace quorate::cluster
