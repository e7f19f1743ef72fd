// Handlers for membership requests: listing members, and changing the membership.
//
// quorate.v1.Membership is Quorate's own API: proto/quorate/membership.proto.

#include <algorithm>

#include "base/assert.h"
#include "base/text.h"
#include "env/address.h"
#include "etcd/api/protobuf_arena.h"
#include "etcd/api/services/unary_handlers.h"
#include "etcd/rpc.pb.h"
#include "etcd/service/watch_interface.h"
#include "node/history/node_history.h"
#include "node/history/sent_messages.h"
#include "quorate/membership.pb.h"

namespace quorate::etcd {
namespace {

namespace pb = etcdserverpb;
using service::MemberChange;

constexpr RpcStatus kBadUrls = {rpc::Code::invalid_argument, "etcdserver: given member URLs are invalid"};

/// Accepts "http://host:port" and "https://host:port" without a path.
RpcStatus check_url(std::string_view url) {
  const Result<env::Url> parsed = env::Url::parse(url);
  const bool is_plain = env::without_scheme(url).find_first_of("/, ") == std::string_view::npos;
  return parsed && !parsed->is_unix() && is_plain ? RpcStatus{} : kBadUrls;
}

template <class Urls>
RpcStatus take_urls(const Urls& urls, std::string& out) {
  for (const std::string& url : urls) {
    if (const RpcStatus bad = check_url(url); bad.code != rpc::Code::ok) {
      return bad;
    }
    out += (out.empty() ? "" : ",") + url;
  }
  return out.empty() ? kBadUrls : RpcStatus{};
}

void add_urls(pb::Member& member, std::string_view urls) {
  for (const std::string_view url : split(urls, ',')) {
    member.add_peerurls(std::string(url));
  }
}

/// Returns all members in ascending order of id. The name and client URLs are the ones that each member published at
/// startup, so a member that has never started has neither.
std::vector<pb::Member> members_of(const KvService& service) {
  const consensus::Membership membership = service.status().membership;
  const std::map<NodeId, Buffer>& published = service.store().members();
  const std::vector<consensus::MemberUrls> member_urls = service.member_urls();
  std::vector<pb::Member> result;
  for (const NodeId node : membership.all_nodes()) {
    pb::Member& member = result.emplace_back();
    if (const auto own = published.find(node); own != published.end()) {
      const bool is_parsed = parse(member, own->second.view());
      QUORATE_ASSERT(is_parsed, "members publish an etcdserverpb.Member", node);
      member.DiscardUnknownFields();  // drops the version field, which Quorate adds to etcd's Member message
    }
    member.set_id(node.value());
    member.clear_peerurls();
    const auto found = std::ranges::find(member_urls, node, &consensus::MemberUrls::node);
    bool will_vote = false;
    if (found != member_urls.end()) {
      add_urls(member, found->urls);
      // A member that was added as a voter is reported as one, even while it is still catching up as a learner.
      will_vote = found->will_vote;
    }
    member.set_islearner(!membership.is_voter(node) && !will_vote);
  }
  return result;
}

template <class Response>
void list_members(const KvService& service, Response& response) {
  for (pb::Member& member : members_of(service)) {
    *response.add_members() = std::move(member);
  }
}

std::uint64_t microseconds(Duration time) {
  return static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::microseconds>(time).count());
}

void describe_history(const history::NodeHistory& history, std::int64_t since_ms, quorate::v1::NodeDescription& out) {
  for (const history::Event& event : history.events()) {
    if (event.unix_ms > since_ms) {
      quorate::v1::Event& listed = *out.add_events();
      listed.set_time_ms(event.unix_ms);
      listed.set_kind(std::string(history::name_of(event.kind)));
      listed.set_text(event.text);
      listed.set_times(event.times);
      listed.set_leader(event.leader.value());
      listed.set_term(event.term.value());
      listed.set_finding(event.finding);
    }
  }
  for (const history::Sample& sample : history.samples()) {
    if (sample.unix_ms > since_ms) {
      quorate::v1::Sample& listed = *out.add_samples();
      listed.set_time_ms(sample.unix_ms);
      listed.set_mean_sync(microseconds(sample.mean_sync));
      listed.set_longest_sync(microseconds(sample.longest_sync));
      listed.set_committed(sample.committed);
      for (const history::RoundTrip& trip : sample.round_trips) {
        quorate::v1::RoundTrip& one = *listed.add_round_trips();
        one.set_member(trip.node.value());
        one.set_time(microseconds(trip.time));
      }
    }
  }
}

void describe_sent(const history::SentReport& report, quorate::v1::SentMessages& out) {
  out.set_count(report.count);
  out.set_now_ms(report.unix_ms);
  for (const history::SentMessage& message : report.messages) {
    quorate::v1::SentMessage& listed = *out.add_messages();
    listed.set_number(message.number);
    listed.set_to(message.to.value());
    listed.set_time_ms(message.unix_ms);
    listed.set_text(message.text);
  }
}

void describe_tree(const consensus::Membership& tree, quorate::v1::NodeDescription& out) {
  if (tree.weights.empty() && tree.learners.empty()) {
    return;  // nothing to report: the ZooKeeper group has the same voters as the key-value store
  }
  for (const NodeId node : tree.all_nodes()) {
    quorate::v1::TreeMember& member = *out.add_tree();
    member.set_id(node.value());
    member.set_votes(tree.is_voter(node));
    if (const auto* const weight = quorum::find_weight(tree.weights, node); weight != nullptr && member.votes()) {
      member.set_group(weight->group);
      member.set_weight(weight->weight);
    }
  }
}

/// Describes a member that cannot check the client's permissions yet. It shows only what /version and /readyz show to
/// unauthenticated clients.
void describe_unready_node(const ApiConfig& config, quorate::v1::NodeDescription& out) {
  const NodeReport report = config.report_node ? config.report_node(0) : NodeReport();
  out.set_id(config.self.value());
  out.set_version(report.version);
  out.set_not_ready(report.not_ready.empty() ? "it is catching up" : report.not_ready);
}

void describe_node(const ApiConfig& config, KvService& service, const quorate::v1::DescribeRequest& request,
                   quorate::v1::DescribeResponse& response) {
  quorate::v1::NodeDescription& out = *response.mutable_node();
  const store::Store& store = service.store();
  out.set_id(config.self.value());
  out.set_term(service.status().term.value());
  out.set_cluster_version(service.cluster_version());
  out.set_revision(store.revision());
  out.set_database_bytes(store.size_bytes());
  out.set_quota_bytes(static_cast<std::uint64_t>(config.quota_bytes));
  out.set_applied(store.applied().value());
  out.set_keys(store.key_count());
  out.set_watchers(service.watches().watcher_count());
  if (config.history != nullptr) {
    out.set_leader_since_ms(config.history->leadership().since_ms);
    out.set_leader_cause(config.history->leadership().cause);
    if (request.history_since_ms() > 0) {
      // Count the leases only for requests that ask for history: leases() copies all of them, which is too slow for a
      // query that is sent every second.
      out.set_leases(store.leases().size());
      describe_history(*config.history, request.history_since_ms(), out);
    }
  }
  if (config.sent_messages != nullptr && request.has_seen_messages()) {
    const auto& numbers = request.seen_messages().numbers();
    const auto last = numbers.find(config.self.value());
    describe_sent(config.sent_messages->watch(last == numbers.end() ? 0 : last->second), *out.mutable_sent());
  }
  for (const store::Alarm& alarm : store.alarms()) {
    quorate::v1::Alarm& listed = *out.add_alarms();
    listed.set_member(alarm.member);
    listed.set_name(pb::AlarmType_Name(static_cast<pb::AlarmType>(alarm.type)));
  }
  if (config.report_node) {
    const NodeReport report = config.report_node(request.known_digest());
    response.set_is_brief(report.is_brief);
    out.set_version(report.version);
    out.set_not_ready(report.not_ready);
    out.set_disk_free_bytes(report.disk_free_bytes);
    out.set_disk_bytes(report.disk_bytes);
    for (const std::string& warning : report.warnings) {
      out.add_warnings(warning);
    }
    describe_tree(report.tree, out);
    out.set_health(report.health);
  }
}

// ---- changes

/// Parses a membership request and submits it. `read(message, change)` fills in the change, or returns an error status.
template <class Message, class Read>
void change_members(Request& request, Continuation then, Read read) {
  google::protobuf::Arena arena;
  auto& message = make<Message>(arena);
  MemberChange change;
  const RpcStatus refusal = parse(message, request.message.view()) ? read(message, change) : kMalformed;
  if (refusal.code != rpc::Code::ok) {
    request.finish(refusal);
    return;
  }
  request.call_service(then, [&](Request& pending, service::ResponseCallback to) {
    return pending.group.authorizer->change_members(std::move(change), pending.client, to);
  });
}

/// Adds the member list to the response, unless the client has lost its permissions since the change. The call succeeds
/// either way.
template <class Response>
void list_members_if_allowed(const Request& request, Response& response) {
  if (request.group.authorizer->check(Authorizer::Subject::members, request.client).outcome == service::Outcome::ok) {
    list_members(*request.group.service, response);
  }
}

/// Replies to MemberAdd or AddLearner. The body of the service's response `done` holds the new member's id.
void reply_added(Request& request, const service::Response& done) {
  google::protobuf::Arena arena;
  auto& response = make<pb::MemberAddResponse>(arena);
  const std::uint64_t id = service::read_member_response(done.body.view()).value();
  response.mutable_member()->set_id(id);
  list_members_if_allowed(request, response);
  for (const pb::Member& member : response.members()) {
    if (member.id() == id) {
      *response.mutable_member() = member;
    }
  }
  request.reply(0, encode(response));
}

/// Responds to MemberRemove, MemberUpdate, MemberPromote or Set, whose responses have the same layout.
void reply_changed(Request& request, const service::Response& /*done*/) {
  google::protobuf::Arena arena;
  auto& response = make<pb::MemberRemoveResponse>(arena);
  list_members_if_allowed(request, response);
  request.reply(0, encode(response));
}

/// Handles MemberRemove and MemberPromote. Both are parsed as a MemberRemoveRequest, because both have only an `ID`
/// field.
void change_one_member(Request& request, MemberChange::Kind kind) {
  change_members<pb::MemberRemoveRequest>(request, reply_changed, [kind](const auto& message, MemberChange& change) {
    change.kind = kind;
    change.node = NodeId(message.id());
    return change.node.is_none() ? status_of(store::Failure::member_not_found) : RpcStatus{};
  });
}

}  // namespace

void handle::member_add(Request& request) {
  change_members<pb::MemberAddRequest>(request, reply_added, [&](const auto& message, MemberChange& change) {
    change.kind = message.islearner() ? MemberChange::Kind::add_learner : MemberChange::Kind::add;
    change.max_learners = request.api.config.max_learners;
    return take_urls(message.peerurls(), change.urls);
  });
}

void handle::add_learner(Request& request) {
  change_members<quorate::v1::AddLearnerRequest>(request, reply_added, [](const auto& message, MemberChange& change) {
    change.kind = MemberChange::Kind::add_learner;
    return take_urls(message.peer_urls(), change.urls);
  });
}

void handle::member_update(Request& request) {
  change_members<pb::MemberUpdateRequest>(request, reply_changed, [](const auto& message, MemberChange& change) {
    change.kind = MemberChange::Kind::update;
    change.node = NodeId(message.id());
    return take_urls(message.peerurls(), change.urls);
  });
}

void handle::set_voters(Request& request) {
  change_members<quorate::v1::SetRequest>(request, reply_changed, [](const auto& message, MemberChange& change) {
    change.kind = MemberChange::Kind::set;
    for (const std::uint64_t voter : message.voters()) {
      change.voters.emplace_back(voter);
    }
    std::ranges::sort(change.voters);
    const auto repeated = std::ranges::unique(change.voters);
    change.voters.erase(repeated.begin(), repeated.end());
    return change.voters.empty() ? kMalformed : RpcStatus{};
  });
}

void handle::member_remove(Request& request) { change_one_member(request, MemberChange::Kind::remove); }
void handle::member_promote(Request& request) { change_one_member(request, MemberChange::Kind::promote); }

void handle::member_list(Request& request) {
  google::protobuf::Arena arena;
  auto& list = make<pb::MemberListResponse>(arena);
  list_members(*request.group.service, list);
  request.reply(0, encode(list));
}

void handle::describe(Request& request) {
  const Group& group = request.group;
  const ApiConfig& config = request.api.config;
  google::protobuf::Arena arena;
  auto& message = make<quorate::v1::DescribeRequest>(arena);
  if (!parse(message, request.message.view())) {
    request.finish(kMalformed);
    return;
  }
  auto& response = make<quorate::v1::DescribeResponse>(arena);
  const consensus::CoreStatus status = group.service->status();
  const service::Response auth_result = group.authorizer->check(Authorizer::Subject::members, request.client);
  if (auth_result.outcome == service::Outcome::failed) {
    request.fail(auth_result);
    return;
  }
  // An initial member that has no replicated state yet knows the cluster only from its flags. It responds anyway, so
  // that the operator can see which members are missing.
  const bool is_bootstrapping = auth_result.outcome == service::Outcome::waits_for_leader && config.is_initial_member;
  if (auth_result.outcome != service::Outcome::ok && !is_bootstrapping) {
    describe_unready_node(config, *response.mutable_node());
    request.reply_without_header(encode(response));
    return;
  }
  describe_node(config, *group.service, message, response);
  response.set_leader(status.leader.value());
  response.set_commit(status.commit.value());
  response.set_told_by_leader(status.role == consensus::Role::leader);
  response.set_phase_1_quorum(group.service->quorum_sizes().phase_1);
  response.set_phase_2_quorum(group.service->quorum_sizes().phase_2);
  if (response.is_brief()) {
    request.reply_without_header(encode(response));
    return;
  }
  const std::vector<consensus::MemberProgress> progress = group.service->progress();
  for (const NodeId node : status.membership.voters) {
    response.add_voters(node.value());
  }
  for (const NodeId node : status.membership.outgoing_voters) {
    response.add_outgoing_voters(node.value());
  }
  for (const pb::Member& member : members_of(*group.service)) {
    quorate::v1::MemberDescription& out = *response.add_members();
    out.set_id(member.id());
    out.set_name(member.name());
    *out.mutable_peer_urls() = member.peerurls();
    *out.mutable_client_urls() = member.clienturls();
    const auto known = std::ranges::find(progress, NodeId(member.id()), &consensus::MemberProgress::node);
    const bool is_self = NodeId(member.id()) == config.self;
    out.set_joining(!member.islearner() && !status.membership.is_voter(NodeId(member.id())));
    std::uint64_t match_index = 0;
    if (known != progress.end()) {
      match_index = known->match.value();
    } else if (is_self) {
      match_index = status.last.value();
    }
    out.set_match(match_index);
    out.set_unreachable(!group.service->is_linked(NodeId(member.id())));
  }
  request.reply_without_header(encode(response));
}

}  // namespace quorate::etcd
