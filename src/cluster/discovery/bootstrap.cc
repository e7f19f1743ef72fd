#include "cluster/discovery/bootstrap.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "consensus/contract/membership_codec.h"
#include "net/peer/handshake.h"
#include "net/peer/member_certificate_check.h"

namespace quorate::cluster {
namespace {

using group::JoinStatus;

// Times, in election timeouts.
/// The wait before reusing an existing member id. A peer handshake that this server sent before it lost its data may
/// still be in flight.
constexpr int kTimeForHello = 1;
constexpr int kTimeToRespond = 2;
/// How long to wait for silent servers before bootstrapping without them. One may have data and just be restarting.
constexpr int kTimeToBootstrap = 10;
constexpr int kLifeOfRequest = 5;  // a job repeats its request to bootstrap
constexpr int kTimeToJoin = 20;    // a join that takes longer is reported as a problem
constexpr int kRoundsPerElectionTimeout = 4;

}  // namespace

Bootstrap::Bootstrap(node::NodeContext context, std::string name, ServerList servers, service::StoredUrls known,
                     env::Transport& transport, std::function<void(BootstrapResult)> ended)
    : context_(std::move(context)),
      name_(std::move(name)),
      known_(std::move(known)),
      transport_(transport),
      ended_(std::move(ended)),
      began_(context_.clock.now()),
      own_urls_(urls_of(servers, name_)) {
  set_servers(std::move(servers));
  next_round_.arm(began_);
}

void Bootstrap::set_servers(ServerList servers) {
  if (bootstrap_request(servers) != bootstrap_request(servers_)) {
    may_bootstrap_until_ = Instant::min();
  }
  servers_ = std::move(servers);
  addresses_.clear();
  for (const ListedServer& server : servers_) {
    if (server.name != name_) {
      addresses_.push_back(group::address_of({NodeId(), server.urls}));
    }
  }
}

// ---- querying -----------------------------------------------------------------------------------------------

void Bootstrap::begin_round(std::uint64_t) {
  round_began_ = context_.clock.now();
  old_connections_ = std::exchange(connections_, {});
  if (read_list_) {
    set_servers(read_list_());
  }
  if (read_list_ && find_by_name(servers_, name_) == nullptr) {
    report("this server is not in the members file", "",
           "stop it, or add it to the file. With the Helm chart, change `replicas` instead of using `kubectl scale`");
    next_round_.arm(round_began_ + context_.election_timeout);
    return;
  }
  send_query(name_, urls_timer_);
}

/// Queries the other servers, and fires `on_responses` when the query ends. That is a timer rather than a callback,
/// because its handler may destroy `members_query_`, which is unsafe inside the query's own callback.
void Bootstrap::send_query(const std::string& question, env::Timer& on_responses) {
  members_query_ = std::make_unique<peer::MembersQuery>(
      context_.loop, context_.clock, transport_, [this, &on_responses] { on_responses.arm(context_.clock.now()); });
  members_query_->join_as(question);
  members_query_->send_query(addresses_, kTimeToRespond * context_.election_timeout);
  if (addresses_.empty()) {
    on_responses.arm(context_.clock.now());
  }
}

/// Chooses this server's URLs from the other servers' lists, which may differ while an operator edits them. The entry
/// in this server's own list is preferred if at least one other list agrees with it.
void Bootstrap::on_urls_responses(std::uint64_t) {
  const std::string own = urls_of(servers_, name_);
  std::set<std::string> listed;
  for (const peer::MembersQuery::Outcome& outcome : members_query_->outcomes()) {
    const std::optional<group::MembersReply> response = group::members_reply_in(outcome.response);
    knows_own_urls_ = knows_own_urls_ || response.has_value();
    if (response && !response->listed_urls.empty()) {
      listed.insert(has_common_url(response->listed_urls, own) ? own : response->listed_urls);
    }
  }
  if (!listed.empty()) {
    own_urls_ = listed.contains(own) ? own : *listed.begin();
  }
  send_query(context_.self.is_none() ? own_urls_ : "", members_timer_);
}

void Bootstrap::on_members_responses(std::uint64_t) {
  const std::vector<PeerResponse> responses = read_responses();
  if (std::optional<BootstrapResult> bootstrap_result =
          context_.self.is_none() ? decide(responses) : decide_as_removed(responses)) {
    bootstrap_result->servers = servers_;
    ended_(*std::move(bootstrap_result));
    return;
  }
  next_round_.arm(context_.clock.now() + context_.election_timeout / kRoundsPerElectionTimeout);
}

std::vector<Bootstrap::PeerResponse> Bootstrap::read_responses() {
  std::vector<PeerResponse> responses;
  silent_.clear();
  for (const peer::MembersQuery::Outcome& outcome : members_query_->outcomes()) {
    const std::optional<group::MembersReply> response = group::members_reply_in(outcome.response);
    if (!response) {
      silent_ += (silent_.empty() ? "" : ", ") + outcome.address + " " +
                 (outcome.response ? "sent a response that this version cannot read" : outcome.response.error().text);
      continue;
    }
    const consensus::Membership& members = response->configuration.membership;
    PeerResponse& reported = responses.emplace_back(
        PeerResponse{.outcome = &outcome, .join_status = response->join_status, .voters = members.voters.size()});
    // A server without a members file sends no recovery id.
    reported.recovery_id = response->listed_urls.empty() ? hex(response->cluster.value()) : response->listed_urls;
    for (const consensus::MemberUrls& member : response->configuration.member_urls) {
      if (!members.contains(member.node)) {
        continue;
      }
      if (members.is_voter(member.node)) {
        reported.voter_addresses.push_back(group::address_of(member));
      }
      if (has_common_url(member.urls, own_urls_)) {
        reported.member = member.node;
        reported.is_initial_member = members.is_voter(member.node) && !member.will_vote;
      } else {
        reported.other_members.push_back(group::address_of(member));
      }
    }
    if (reported.member.is_none() || reported.join_status == JoinStatus::no_data) {
      reported_members_.erase(outcome.address);
    } else {
      reported_members_[outcome.address] = {reported.member, reported.join_status == JoinStatus::awaited};
    }
  }
  return responses;
}

// ---- deciding -----------------------------------------------------------------------------------------------

std::optional<BootstrapResult> Bootstrap::decide(const std::vector<PeerResponse>& responses) {
  note_old_ids(responses);
  if (!responses.empty() && !knows_own_urls_) {
    // This server does not know its own URLs yet, because the responding server started after the query for them. Wait
    // for the next round.
    return std::nullopt;
  }
  const PeerResponse* clearest = nullptr;
  for (const PeerResponse& reported : responses) {
    if (reported.join_status == JoinStatus::no_data) {
      empty_servers_.insert(reported.outcome->address);
    } else if (reported.join_status == JoinStatus::member && is_unused(reported, responses)) {
      return BootstrapResult{own_urls_, *reported.outcome};
    } else if (clearest == nullptr ||
               std::pair(reported.join_status, reported.member) > std::pair(clearest->join_status, clearest->member)) {
      clearest = &reported;
    }
  }
  if (clearest != nullptr && clearest->join_status == JoinStatus::unknown) {
    return BootstrapResult{own_urls_, *clearest->outcome};
  }
  if (clearest != nullptr) {
    has_data_ = true;
    const bool is_lost = read_list_ && has_queried_for(kTimeToBootstrap) && has_lost_quorum(responses);
    report(is_lost ? "a majority of the members has lost its data"
                   : "waiting to join the cluster of the other servers, which has data",
           clearest->outcome->address, is_lost ? advice_for_lost_quorum(responses) : advice_for_joining(*clearest));
  }
  if (read_list_) {
    return clearest == nullptr ? decide_on_request(responses) : std::nullopt;
  }
  if (has_data_ || (empty_servers_.size() < addresses_.size() && !has_queried_for(kTimeToBootstrap))) {
    return std::nullopt;
  }
  context_.notify({.message = "no other server of zoo.cfg has data",
                   .fields = {{"no response from", silent_.empty() ? "none" : silent_}}});
  return BootstrapResult{own_urls_, std::nullopt};
}

/// Decides for an authoritative list, if all of `responses` are from empty servers.
std::optional<BootstrapResult> Bootstrap::decide_on_request(const std::vector<PeerResponse>& responses) {
  const bool are_all_empty = responses.size() == addresses_.size();
  if (are_all_empty && context_.clock.now() <= may_bootstrap_until_) {
    context_.notify({.message = "all servers of the members file are empty; creating the cluster as requested"});
    return BootstrapResult{own_urls_, std::nullopt};
  }
  if (has_queried_for(kTimeToBootstrap)) {
    report("waiting: no server that responds has data", "",
           are_all_empty
               ? "restore a backup, or create an empty cluster with `quorate member bootstrap`. With the Helm "
                 "chart: helm upgrade RELEASE CHART --reuse-values --set bootstrap=true, and false again when the pods "
                 "are ready (docs/operating/helm.md)"
               : "start the other servers, which may have data: " + silent_);
  }
  return std::nullopt;
}

/// True if each server with data has a membership in which at least half of the voters are now empty servers.
bool Bootstrap::has_lost_quorum(const std::vector<PeerResponse>& responses) const {
  std::set<std::string> empty{group::address_of({NodeId(), own_urls_})};
  for (const PeerResponse& reported : responses) {
    if (reported.join_status == JoinStatus::no_data) {
      empty.insert(reported.outcome->address);
    }
  }
  return std::ranges::all_of(responses, [&empty](const PeerResponse& reported) {
    const auto lost = std::ranges::count_if(reported.voter_addresses, [&](auto& one) { return empty.contains(one); });
    return reported.join_status == JoinStatus::no_data ||
           (reported.voters > 0 && std::cmp_greater_equal(2 * lost, reported.voters));
  });
}

std::optional<BootstrapResult> Bootstrap::decide_as_removed(const std::vector<PeerResponse>& responses) const {
  // A lagging server may report an earlier member at our URLs. But a member that we have stored with these URLs is our
  // successor: we have applied its addition together with our removal.
  const auto is_earlier = [this](NodeId member) {
    const auto stored = known_.find(member);
    return stored != known_.end() &&
           !has_common_url(consensus::member_urls_from_text(member, stored->second.view()).urls, own_urls_);
  };
  const auto added = std::ranges::find_if(responses, [&](const PeerResponse& reported) {
    return !reported.member.is_none() && reported.member != context_.self && !is_earlier(reported.member);
  });
  return added == responses.end() ? std::nullopt : std::optional(BootstrapResult{own_urls_, *added->outcome});
}

/// Collects the ids of existing members that have this server's URLs. It continues until a majority has responded in
/// one round, because a single responder may be out of date and not know such an id.
void Bootstrap::note_old_ids(const std::vector<PeerResponse>& responses) {
  if (knows_old_ids_) {
    return;
  }
  std::size_t with_data = 0;
  std::size_t voters = 0;
  for (const PeerResponse& reported : responses) {
    old_ids_.insert(reported.member);
    with_data += reported.join_status == JoinStatus::no_data ? 0 : 1;
    voters = std::max(voters, reported.voters);
  }
  knows_old_ids_ = voters > 0 && 2 * with_data > voters;
}

/// True if no other data directory has used the member id that is offered to this server. Normally all members must
/// confirm that they were never connected to that id. In two cases, members that stay silent are skipped after a wait:
///   - The id was assigned during this bootstrap attempt, so an earlier data directory cannot have used it.
///   - The id is an initial member's. The cluster may be unable to assign a new id without that member's vote.
bool Bootstrap::is_unused(const PeerResponse& offer, const std::vector<PeerResponse>& responses) const {
  const bool is_new = knows_old_ids_ && !old_ids_.contains(offer.member);
  // A server that reports another id confirms nothing about an old one. It may be replacing that member, while a
  // lagging server still offers it. This server would then report that it serves, just before it loses its vote.
  const auto objects = [&](const auto& server) {
    return server.second.id == offer.member ? server.second.is_withheld : !is_new;
  };
  const auto has_responded = [&](const std::string& address) {
    return std::ranges::any_of(responses, [&](const PeerResponse& other) { return other.outcome->address == address; });
  };
  if (std::ranges::any_of(reported_members_, objects)) {
    return false;
  }
  if (responses.size() == addresses_.size() || std::ranges::all_of(offer.other_members, has_responded)) {
    return is_new || round_began_ - began_ >= kTimeForHello * context_.election_timeout;
  }
  return (is_new || offer.is_initial_member) && has_queried_for(kTimeToBootstrap);
}

bool Bootstrap::has_queried_for(int election_timeouts) const {
  return context_.clock.now() - began_ >= election_timeouts * context_.election_timeout;
}

std::string Bootstrap::advice_for_joining(const PeerResponse& reported) const {
  const std::string own = urls_of(servers_, name_);
  const std::string file = read_list_ ? "members file" : "zoo.cfg";
  if (reported.join_status == JoinStatus::not_listed) {
    return "add the line of " + name_ + " (" + own + ") to the " + file + " of that server; it need not restart" +
           (read_list_ ? ". Kubernetes updates that file within about a minute" : "");
  }
  if (own_urls_ != own && !is_wildcard(own)) {
    return "the others have " + name_ + " at " + own_urls_ + ", and this server listens at " + own +
           "; unless both addresses reach this server, correct the line of " + name_ + " in their " + file;
  }
  if (!has_queried_for(kTimeToJoin)) {
    return "no action is needed if a majority of that cluster is running: it will add this server within seconds";
  }
  if (reported.join_status == JoinStatus::member && !silent_.empty()) {
    return "start the unreachable servers (" + silent_ +
           "): they may know this server from before it lost its data; if one is permanently lost, run `quorate member "
           "remove NAME` on a server with data, delete its line, and start this server again";
  }
  return "the others must reach this server at " + own_urls_ +
         ", and need a majority without it; run `quorate doctor` on them to see what is missing "
         "(docs/operating/disaster-recovery.md#quorum-loss)";
}

std::string Bootstrap::advice_for_lost_quorum(const std::vector<PeerResponse>& responses) const {
  std::vector<std::string> survivors;  // includes the servers that do not respond
  for (const ListedServer& server : servers_) {
    const auto reported = std::ranges::find(responses, group::address_of({NodeId(), server.urls}),
                                            [](const PeerResponse& one) { return one.outcome->address; });
    if (server.name != name_ && (reported == responses.end() || reported->join_status != JoinStatus::no_data)) {
      survivors.push_back(server.name + (reported == responses.end() ? "" : "/" + reported->recovery_id));
    }
  }
  const std::string value = survivors.size() == 1 ? survivors.front() : "NAME/ID";
  const std::string name = value.substr(0, value.find('/'));
  const std::string which = survivors.size() == 1 ? "" : " (the most up-to-date one of " + join(survivors, ", ") + ")";
  return "restore the lost disks or a backup. Or continue from the data of " + name + which +
         ", which may lack acknowledged writes: add the line `force-new-cluster " + value +
         "` to its members file, and restart it. With the Helm chart: helm upgrade RELEASE CHART --reuse-values --set "
         "forceNewCluster=" +
         value + " && kubectl delete pod " + name + " (docs/operating/helm.md#quorum-loss)";
}

void Bootstrap::report(std::string_view message, const std::string& server, std::string next) {
  if (next == reported_) {
    return;
  }
  reported_ = next;
  node::Notice notice{.severity = node::Severity::warning, .message = message};
  if (!server.empty()) {
    notice.fields.emplace_back("server", server);
  }
  notice.fields.emplace_back("next", std::move(next));
  context_.notify(notice);
}

// ---- responding ---------------------------------------------------------------------------------------------

env::StreamEvents& Bootstrap::on_accepted(std::unique_ptr<env::Stream> stream, std::string_view /*remote*/) {
  connections_.push_back(std::make_unique<peer::Connection>(static_cast<peer::ConnectionOwner&>(*this)));
  connections_.back()->accept(std::move(stream));
  return *connections_.back();
}

void Bootstrap::on_frame(peer::Connection& connection, peer::Frame& frame) {
  const std::string_view question = peer::joining_urls(frame.body.view());
  if (frame.type != peer::FrameType::members_request || question.empty()) {
    return;
  }
  const env::MemberCertificate* const certificate = connection.certificate();
  if (const auto refusal = certificate == nullptr ? std::nullopt : peer::validate_certificate(*certificate)) {
    connection.send(peer::FrameType::refusal, Incarnation(1), peer::encode_refusal(*refusal));
    return;
  }
  connection.send(peer::FrameType::members, Incarnation(1),
                  std::string(group::encode_members_reply(respond(question)).view()));
}

group::MembersReply Bootstrap::respond(std::string_view question) {
  if (read_list_ && question == bootstrap_request(servers_)) {
    may_bootstrap_until_ = context_.clock.now() + kLifeOfRequest * context_.election_timeout;
  }
  return {.cluster = ClusterId(1),  // placeholder: no cluster exists yet
          .configuration = {},
          .join_status = JoinStatus::no_data,
          .listed_urls = urls_of(servers_, question)};
}

}  // namespace quorate::cluster
