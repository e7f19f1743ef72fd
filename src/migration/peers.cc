#include "migration/peers.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <set>

#include "base/release.h"
#include "base/text.h"
#include "codec/reader.h"
#include "codec/writer.h"
#include "consensus/quorum/quorum.h"
#include "group/host/member_url_table.h"

namespace quorate::migration {
namespace {

constexpr std::string_view kWaitingMagic = "quorwait";
constexpr const char* kNotMigrated = ". This member's data was not migrated, so its old release can still start";
constexpr Duration kQueryTimeout = std::chrono::seconds(2);
constexpr Duration kQueryInterval = std::chrono::milliseconds(100);
constexpr Duration kProgressInterval = std::chrono::seconds(5);
constexpr Duration kConnectionLifetime = std::chrono::seconds(10);
// A running member connects at least once a second. Before release 0.3, only the one with the smaller id does.
constexpr Duration kHelloTimeout = std::chrono::seconds(10);

struct WaitingResponse {
  ClusterId cluster;
  NodeId node;
  ByteView body;
};

std::optional<WaitingResponse> waiting_response_in(const Result<Buffer>& response) {
  codec::Reader reader(response ? response->view() : ByteView());
  const bool has_magic = reader.bytes(kWaitingMagic.size()) == kWaitingMagic;
  const WaitingResponse waiting{ClusterId(reader.u64()), NodeId(reader.u64()), reader.sized_bytes()};
  return has_magic && reader.ok() ? std::optional(waiting) : std::nullopt;
}

std::unexpected<Error> started_too_early(const std::string& reason) {
  return fail(ErrorCode::invalid, reason + kNotMigrated,
              std::string("finish the upgrade to ") + kOldestRelease +
                  " first, or stop all members, and then start all with this release: "
                  "docs/operating/upgrades.md#older-releases");
}

}  // namespace

Status Peers::listen(std::span<const std::string> addresses) {
  for (const std::string& address : addresses) {
    QUORATE_TRY(transport_.listen(address, *this));
  }
  return {};
}

Status Peers::await(const std::function<bool()>& is_enough) {
  const std::string release = kOldestRelease;
  Instant hello_deadline = loop_.now() + kHelloTimeout;
  Instant next_progress = loop_.now() + kQueryTimeout;
  for (;; run_for(kQueryInterval)) {
    const std::vector<NodeId> unknown = query_all();
    if (!too_old_.is_none()) {
      return started_too_early("member " + describe({&too_old_, 1}) + " runs a release before Quorate " + release);
    }
    if (!held_.is_none()) {
      return fail(ErrorCode::invalid, describe_unsupported_hold(describe({&held_, 1})) + kNotMigrated,
                  advice_for_unsupported_hold());
    }
    if (unknown.empty()) {
      hello_deadline = loop_.now() + kHelloTimeout;
    } else if (loop_.now() > hello_deadline) {
      return started_too_early("member " + describe(unknown) +
                               " is running but does not connect, so it may run a release before Quorate " + release);
    }
    if (unknown.empty() && is_enough()) {
      return {};
    }
    if (progress_ && loop_.now() > next_progress) {
      next_progress = loop_.now() + kProgressInterval;
      std::vector<NodeId> awaited = cluster_.voters;
      std::erase_if(awaited, [this](NodeId voter) { return voter == cluster_.self || upgraded_.contains(voter); });
      progress_(describe(awaited));
    }
  }
}

bool Peers::has_upgraded_majority() const {
  const auto is_upgraded = [this](NodeId voter) {
    const auto found = upgraded_.find(voter);
    return voter == cluster_.self || (found != upgraded_.end() && found->second.cluster == cluster_.id);
  };
  return std::cmp_greater_equal(std::ranges::count_if(cluster_.voters, is_upgraded),
                                quorum::majority_of(cluster_.voters.size()));
}

Result<std::string> Peers::ask(NodeId node, const std::string& question) {
  if (const auto found = upgraded_.find(node); found != upgraded_.end() && !found->second.address.empty()) {
    const std::vector<peer::MembersQuery::Outcome> outcomes = query({found->second.address}, question);
    const std::optional<WaitingResponse> waiting = waiting_response_in(outcomes.front().response);
    if (waiting && waiting->cluster == cluster_.id && waiting->node == node) {
      return std::string(waiting->body);
    }
  }
  return fail(ErrorCode::io, "member " + describe({&node, 1}) + " does not respond");
}

std::vector<peer::MembersQuery::Outcome> Peers::query(std::vector<std::string> addresses, const std::string& question) {
  bool is_done = addresses.empty();
  peer::MembersQuery members_query(loop_, loop_, transport_, [&is_done] { is_done = true; });
  members_query.join_as(question);
  members_query.send_query(std::move(addresses), kQueryTimeout);
  while (!is_done) {
    loop_.run_once(kQueryInterval);
  }
  return members_query.outcomes();
}

std::vector<NodeId> Peers::query_all() {
  std::map<std::string, NodeId> node_at;
  for (const consensus::MemberUrls& member : cluster_.urls) {
    NodeId& node = node_at[group::address_of(member)];
    node = member.node.is_none() ? node : member.node;
  }
  std::vector<std::string> addresses;
  for (const auto& [address, node] : node_at) {
    addresses.push_back(address);
  }
  std::set<NodeId> running;
  for (const peer::MembersQuery::Outcome& outcome : query(std::move(addresses), "")) {
    const std::optional<WaitingResponse> waiting = waiting_response_in(outcome.response);
    const std::optional<group::MembersReply> reply = group::members_reply_in(outcome.response);
    if (waiting && waiting->cluster == cluster_.id) {
      upgraded_[waiting->node] = {waiting->cluster, outcome.address};
    } else if (reply && reply->cluster == cluster_.id) {
      running.insert(node_at[outcome.address]);
    }
  }
  std::vector<NodeId> unknown;
  std::ranges::copy_if(running, std::back_inserter(unknown),
                       [this](NodeId node) { return !node.is_none() && !upgraded_.contains(node); });
  return unknown;
}

std::string Peers::describe(std::span<const NodeId> nodes) const {
  return join(nodes, ", ", [this](NodeId node) {
    const auto known = std::ranges::find(cluster_.urls, node, &consensus::MemberUrls::node);
    return hex(node.value()) + (known == cluster_.urls.end() ? "" : " (" + known->urls + ")");
  });
}

void Peers::run_for(Duration time) {
  for (const Instant end = loop_.now() + time; loop_.now() < end;) {
    loop_.run_once(end - loop_.now());
  }
  std::erase_if(accepted_,
                [this](const Accepted& one) { return one.connection->is_closed() || one.deadline < loop_.now(); });
}

env::StreamEvents& Peers::on_accepted(std::unique_ptr<env::Stream> stream, std::string_view /*remote*/) {
  accepted_.push_back({std::make_unique<peer::Connection>(static_cast<peer::ConnectionOwner&>(*this)),
                       loop_.now() + kConnectionLifetime});
  accepted_.back().connection->accept(std::move(stream));
  return *accepted_.back().connection;
}

void Peers::on_frame(peer::Connection& connection, peer::Frame& frame) {
  if (frame.type == peer::FrameType::members_request && peer::is_members_request(frame.body.view())) {
    const std::string_view question = peer::joining_urls(frame.body.view());
    codec::Writer response;
    response.bytes(kWaitingMagic);
    response.u64(cluster_.id.value());
    response.u64(cluster_.self.value());
    response.sized_bytes(responder_ && !question.empty() ? responder_(question) : "");
    connection.send(peer::FrameType::members, Incarnation(1), response.take());
    return;  // the requester closes the connection
  }
  if (const Result<peer::Hello> hello = peer::decode_hello(frame.body.view())) {
    on_hello(*hello);
  }
  connection.close();
}

void Peers::on_hello(const peer::Hello& hello) {
  if (hello.to != cluster_.self) {
    return;
  }
  const bool is_same_cluster = hello.cluster == cluster_.id;
  if (hello.runs_as < kOldestVersion) {
    too_old_ = is_same_cluster ? hello.from : too_old_;
  } else if (is_same_cluster && cluster_.records_version && hello.oldest_cluster_version < kOldestVersion) {
    held_ = hello.from;
  } else {
    upgraded_[hello.from] = {hello.cluster, ""};
  }
}

}  // namespace quorate::migration
