#pragma once
// The first start of a server that an operator has only listed in a file (server_list.h). An empty server cannot know
// whether it founds a cluster with the others, or whether they have data and it joins them. It asks them.
//
//   a server has data                          -> wait until it has added this one (admission.h), and join
//   all others are empty too                   -> found the cluster
//   nobody has data, but some do not answer    -> found it after ten election timeouts: a late server finds it later
//
// Each round first asks for the URLs under which the others list this server. All founders need the same ones.
// While it asks, this server answers the same questions of the others. Otherwise all would wait for each other.
//
// A server that had a link to an earlier disk with some id refuses every other disk with that id forever. So the
// offered id must be unused (is_unused()). If that cannot be known, this server waits, and the leader makes a new id.
//
// A server whose member was removed asks too, but not to be added: it waits until somebody has added it again.
// Owned by `server` or `sim`, on a loop.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "env/timer.h"
#include "env/transport.h"
#include "group/host/member_url_book.h"
#include "net/peer/connection.h"
#include "net/peer/inquiry.h"
#include "node/server_list.h"
#include "node/surroundings.h"

namespace quorate::node {

/// The end of a first start.
struct Beginning {
  std::string own_urls;  ///< this server's URLs in the lists of the other servers
  /// The answer of a member of the cluster that this server joins. None: it founds a cluster.
  /// With Standing::unknown that cluster adds no servers by itself, and may lack this one.
  std::optional<peer::Inquiry::Outcome> told;
};

class FirstStart final : public env::AcceptEvents, private peer::ConnectionOwner {
 public:
  /// `name`: this server, which is in `servers` too. `around.self`: the removed member; none if this server has no
  /// data.
  /// `old_ids`: the members that the removed one knew. A server that is behind may still report one of these ids.
  /// `ended` is called once, on the loop. The caller lets this object accept the connections of other servers.
  FirstStart(Surroundings around, std::string name, ServerList servers, std::set<NodeId> old_ids,
             env::Transport& transport, std::function<void(Beginning)> ended);
  FirstStart(const FirstStart&) = delete;
  FirstStart& operator=(const FirstStart&) = delete;

 private:
  struct Told {
    const peer::Inquiry::Outcome* outcome = nullptr;
    group::Standing standing = group::Standing::unknown;
    NodeId member;            ///< the member at this server's URLs
    bool is_founder = false;  ///< `member` has a vote, and did not get it as a learner
    std::size_t voters = 0;
    std::vector<std::string> other_members{};  ///< addresses of the other members
  };

  void begin_round(std::uint64_t);
  void ask(const std::string& question, env::Timer& answered);
  void on_urls_told(std::uint64_t);
  void on_members_told(std::uint64_t);
  [[nodiscard]] std::vector<Told> read_answers();
  /// Returns nothing if the servers must be asked again.
  [[nodiscard]] std::optional<Beginning> decide(const std::vector<Told>& answers);
  [[nodiscard]] std::optional<Beginning> decide_as_removed(const std::vector<Told>& answers) const;
  void note_old_ids(const std::vector<Told>& answers);
  [[nodiscard]] bool is_unused(const Told& offer, const std::vector<Told>& answers) const;
  [[nodiscard]] bool has_asked_for(int election_timeouts) const;
  void report(const Told& told);

  // The questions of other servers.
  env::StreamEvents& on_accepted(std::unique_ptr<env::Stream> stream, std::string_view remote) override;
  void on_connected(peer::Connection& /*connection*/) override {}
  void on_heard(peer::Connection& /*connection*/, std::size_t /*bytes*/) override {}
  void on_frame(peer::Connection& connection, peer::Frame& frame) override;
  void on_lost(peer::Connection& /*connection*/, const peer::Loss& /*loss*/) override {}

  const Surroundings around_;
  const std::string name_;
  const ServerList servers_;
  std::set<NodeId> old_ids_;    ///< members that may be older than this object
  bool knows_old_ids_ = false;  ///< a majority has answered in one round, so all other ids are newer
  env::Transport& transport_;
  const std::function<void(Beginning)> ended_;
  const Instant began_;
  Instant round_began_;
  std::vector<std::string> addresses_;  ///< the other servers' addresses
  std::string own_urls_;
  bool knows_own_urls_ = false;          ///< another server has answered the question for this server's URLs
  std::set<std::string> empty_servers_;  ///< servers that have said that they have no data
  bool has_data_ = false;                ///< another server has data
  std::string silent_;                   ///< the servers without an answer in the last round, and why
  /// By server address: the member that had a link to that server from this server's URLs, as last reported.
  std::map<std::string, NodeId> met_;
  std::string reported_;
  std::unique_ptr<peer::Inquiry> inquiry_;
  env::Timer next_round_{around_.loop, Callback<>::to<&FirstStart::begin_round>(this)};
  env::Timer urls_told_{around_.loop, Callback<>::to<&FirstStart::on_urls_told>(this)};
  env::Timer members_told_{around_.loop, Callback<>::to<&FirstStart::on_members_told>(this)};
  /// Connections accepted in this round and in the one before. Older ones are closed.
  std::vector<std::unique_ptr<peer::Connection>> connections_;
  std::vector<std::unique_ptr<peer::Connection>> old_connections_;
};

}  // namespace quorate::node
