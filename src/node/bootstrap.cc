#include "node/bootstrap.h"

#include <algorithm>
#include <utility>

#include "net/peer/handshake.h"
#include "net/peer/member_certificate_check.h"

namespace quorate::node {
namespace {

using group::JoinStatus;

// Times, in election timeouts.
/// The wait before reusing an existing member id. A peer handshake that this server sent before it lost its data may
/// still be in flight.
constexpr int kTimeForHello = 1;
constexpr int kTimeToRespond = 2;
/// How long to wait for silent servers before bootstrapping without them. One may have data and just be restarting.
constexpr int kTimeToBootstrap = 10;
constexpr int kTimeToJoin = 20;  // a join that takes longer is reported as a problem
constexpr int kRoundsPerElectionTimeout = 4;

}  // namespace

Bootstrap::Bootstrap(NodeContext context, std::string name, ServerList servers, std::set<NodeId> old_ids,
                     env::Transport& transport, std::function<void(BootstrapResult)> ended)
    : context_(std::move(context)),
      name_(std::move(name)),
      servers_(std::move(servers)),
      old_ids_(std::move(old_ids)),
      transport_(transport),
      ended_(std::move(ended)),
      began_(context_.clock.now()),
      own_urls_(urls_of(servers_, name_)) {
  for (const ListedServer& server : servers_) {
    if (server.name != name_) {
      addresses_.push_back(group::address_of({NodeId(), server.urls}));
    }
  }
  next_round_.arm(began_);
}

// ---- querying -----------------------------------------------------------------------------------------------

void Bootstrap::begin_round(std::uint64_t) {
  round_began_ = context_.clock.now();
  old_connections_ = std::exchange(connections_, {});
  send_query(name_, urls_timer_);
}

/// Queries the other servers, and fires `on_responses` when the query ends. That is a timer rather than a callback,
/// because its handler may destroy `members_query_`, which is unsafe inside the query's own callback.
void Bootstrap::send_query(const std::string& question, env::Timer& on_responses) {
  members_query_ = std::make_unique<peer::MembersQuery>(
      context_.loop, context_.clock, transport_, [this, &on_responses] { on_responses.arm(context_.clock.now()); });
  members_query_->join_as(question);
  members_query_->send_query(addresses_, kTimeToRespond * context_.election_timeout);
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
    for (const consensus::MemberUrls& member : response->configuration.member_urls) {
      if (!members.contains(member.node)) {
        continue;
      }
      if (has_common_url(member.urls, own_urls_)) {
        reported.member = member.node;
        reported.is_initial_member = members.is_voter(member.node) && !member.will_vote;
      } else {
        reported.other_members.push_back(group::address_of(member));
      }
    }
    met_[outcome.address] = reported.join_status == JoinStatus::awaited ? reported.member : NodeId();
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
    report(*clearest);
  }
  if (has_data_ || (empty_servers_.size() < addresses_.size() && !has_queried_for(kTimeToBootstrap))) {
    return std::nullopt;
  }
  context_.notify({.message = "no other server of zoo.cfg has data",
                   .fields = {{"no response from", silent_.empty() ? "none" : silent_}}});
  return BootstrapResult{own_urls_, std::nullopt};
}

std::optional<BootstrapResult> Bootstrap::decide_as_removed(const std::vector<PeerResponse>& responses) const {
  const auto added = std::ranges::find_if(responses, [this](const PeerResponse& reported) {
    return !reported.member.is_none() && reported.member != context_.self && !old_ids_.contains(reported.member);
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
  const auto has_met_it = [&](const auto& server) { return !server.second.is_none() && server.second == offer.member; };
  const auto has_responded = [&](const std::string& address) {
    return std::ranges::any_of(responses, [&](const PeerResponse& other) { return other.outcome->address == address; });
  };
  if (std::ranges::any_of(met_, has_met_it)) {
    return false;
  }
  const bool is_new = knows_old_ids_ && !old_ids_.contains(offer.member);
  if (responses.size() == addresses_.size() || std::ranges::all_of(offer.other_members, has_responded)) {
    return is_new || round_began_ - began_ >= kTimeForHello * context_.election_timeout;
  }
  return (is_new || offer.is_initial_member) && has_queried_for(kTimeToBootstrap);
}

bool Bootstrap::has_queried_for(int election_timeouts) const {
  return context_.clock.now() - began_ >= election_timeouts * context_.election_timeout;
}

void Bootstrap::report(const PeerResponse& reported) {
  const std::string own = urls_of(servers_, name_);
  std::string next =
      "no action is needed if a majority of that cluster is running: it will add this server within seconds";
  if (reported.join_status == JoinStatus::not_listed) {
    next = "add the line of " + name_ + " (" + own + ") to the zoo.cfg of that server; it need not restart";
  } else if (own_urls_ != own && !is_wildcard(own)) {
    next = "the others have " + name_ + " at " + own_urls_ + ", and this server listens at " + own +
           "; unless both addresses reach this server, correct the line of " + name_ + " in their zoo.cfg";
  } else if (has_queried_for(kTimeToJoin) && reported.join_status == JoinStatus::member && !silent_.empty()) {
    next = "start the unreachable servers (" + silent_ +
           "): they may know this server from before it lost its data; if one is permanently lost, run `quorate member "
           "remove NAME` on a server with data, delete its line, and start this server again";
  } else if (has_queried_for(kTimeToJoin)) {
    next = "the others must reach this server at " + own_urls_ +
           ", and need a majority without it; run `quorate doctor` on them to see what is missing "
           "(docs/operating/disaster-recovery.md#quorum-loss-in-one-service)";
  }
  if (next != reported_) {
    context_.notify({.severity = Severity::warning,
                     .message = "waiting to join the cluster of the other servers, which has data",
                     .fields = {{"server", reported.outcome->address}, {"next", next}}});
    reported_ = std::move(next);
  }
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
  const group::MembersReply response{.cluster = ClusterId(1),  // placeholder: no cluster exists yet
                                     .configuration = {},
                                     .join_status = JoinStatus::no_data,
                                     .listed_urls = urls_of(servers_, question)};
  connection.send(peer::FrameType::members, Incarnation(1), std::string(group::encode_members_reply(response).view()));
}

}  // namespace quorate::node
