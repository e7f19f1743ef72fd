#include "zookeeper/service/reconfiguration.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/path.h"

namespace quorate::zookeeper {
namespace {

using tree::ErrorCode;

constexpr Duration kReconfigurationTimeout = std::chrono::seconds(20);
constexpr Duration kRetryInterval = std::chrono::milliseconds(100);
/// For this long, a change that is refused because the cluster looks unhealthy is retried. Members that have just
/// started are considered healthy only after a few seconds.
constexpr Duration kTimeToGetSteady = std::chrono::seconds(8);
/// How long a reconfiguration waits for a disconnected server. If that server is running, it reconnects within this
/// time.
constexpr Duration kTimeToConnect = std::chrono::seconds(3);

/// Maps a failed membership change to a ZooKeeper error. Returns nullopt if the change may have been applied.
std::optional<ErrorCode> error_of(service::Outcome outcome) {
  switch (outcome) {
    case service::Outcome::bad_member_change:
    case service::Outcome::member_not_found:
    case service::Outcome::peer_url_exists:
    case service::Outcome::too_many_members:
    case service::Outcome::not_a_learner: return ErrorCode::bad_arguments;
    case service::Outcome::not_enough_started:
    case service::Outcome::unhealthy_cluster:
    case service::Outcome::learner_not_ready:
    case service::Outcome::member_is_needed:
    case service::Outcome::quorums_do_not_fit: return ErrorCode::new_config_no_quorum;
    default: return std::nullopt;
  }
}

}  // namespace

void Reconfiguration::submit(std::uint64_t connection, WriteAuditor::Write request) {
  waiting_.push_back({connection, std::move(request)});
  if (waiting_.size() == 1) {
    begin();
  }
}

void Reconfiguration::shut_down() {
  timer_.cancel();
  if (changing_ != 0) {
    members_->abandon(std::exchange(changing_, 0));
  }
  if (!waiting_.empty()) {
    audit(std::nullopt);
  }
  waiting_.clear();
}

void Reconfiguration::begin() {
  deadline_ = context_.clock.now() + kReconfigurationTimeout;
  has_changed_ = false;
  static_cast<void>(engine_.barrier_read(service::RequestEngine::ReadConsistency::linearizable, deadline_,
                                         service::ResponseCallback::to<&Reconfiguration::on_fresh>(this)));
}

void Reconfiguration::on_fresh(std::uint64_t, const service::Response& response) {
  if (waiting_.empty()) {
    return;  // the service was shut down
  }
  if (response.outcome != service::Outcome::ok) {
    finish(std::nullopt);
    return;
  }
  consider();
}

void Reconfiguration::consider() {
  const bool is_alone = fewest_voters_ > 1 && context_.replica->status().membership.all_nodes().size() == 1;
  if (!is_alone && !knows_all_members()) {
    if (context_.clock.now() >= deadline_) {
      finish(std::nullopt);
      return;
    }
    retry_later(&Reconfiguration::consider);
    return;
  }
  const ErrorCode error = check(waiting_.front());
  const bool lacks_server = error == ErrorCode::ok ? replaces_lost_server() : error == ErrorCode::new_config_no_quorum;
  const Instant now = context_.clock.now();
  if (lacks_server && now < deadline_ - kReconfigurationTimeout + kTimeToConnect) {
    retry_later(&Reconfiguration::consider);
    return;
  }
  if (error != ErrorCode::ok) {
    finish(tree::ReadResult{.error = error});
    return;
  }
  continue_changes();
}

bool Reconfiguration::replaces_lost_server() const {
  const auto removes = [](const service::MemberChange& change) {
    return change.kind == service::MemberChange::Kind::remove;
  };
  return !changes_.empty() && removes(changes_.front()) && !std::ranges::all_of(changes_, removes);
}

/// True if /zookeeper/config lists every member. False if servers have just started or joined, and ConfigNode has not
/// added them yet; a change based on that stale list would remove them.
bool Reconfiguration::knows_all_members() const {
  const tree::NodeTable& nodes = store_.tree().nodes();
  const Ensemble written = Ensemble::parse(nodes.data(nodes.find(tree::kConfigPath)).value_or(ByteView()));
  const std::vector<consensus::MemberUrls> members = members_->urls();
  return !written.servers.empty() && std::ranges::all_of(members, [&](const consensus::MemberUrls& member) {
    return std::ranges::count(written.servers, member_address(member.urls), &EnsembleServer::address) != 0;
  });
}

std::vector<PresentMember> Reconfiguration::present_members() const {
  const consensus::Membership cluster = members_->status().membership;
  std::vector<PresentMember> members;
  for (const consensus::MemberUrls& one : members_->urls()) {
    members.push_back(
        {.node = one.node,
         .urls = one.urls,
         .will_vote = one.will_vote || cluster.is_voter(one.node),
         .is_running = one.node == context_.self || context_.replica->linked_since(one.node).has_value()});
  }
  return members;
}

/// Validates a reconfig request. The checks run in ZooKeeper's order, so the error is the same if several fail.
ErrorCode Reconfiguration::check(const PendingRequest& requested) {
  const tree::Tree& tree = store_.tree();
  const tree::NodeIndex node = tree.nodes().find(tree::kConfigPath);
  const Ensemble present = Ensemble::parse(tree.nodes().data(node).value_or(ByteView()));
  const std::optional<ReconfigRequest> request = ReconfigRequest::decode(requested.write.body.view());
  if (!request) {
    return ErrorCode::marshalling_error;
  }
  if (present.servers.empty()) {
    return ErrorCode::unimplemented;  // a standalone server
  }
  if (request->version != -1 && request->version != present.version) {
    return ErrorCode::bad_version;
  }
  const std::optional<std::vector<EnsembleServer>> wanted = wanted_servers(*request, present, fewest_voters_);
  if (!wanted || !context_.replica->status().membership.weights.empty()) {
    // The server list is invalid, or the voters have weights. ZooKeeper does not support such a reconfig with weights
    // either.
    return ErrorCode::bad_arguments;
  }
  const auto changes = changes_to(*wanted, *request, present, present_members(), context_.leadership.is_leader());
  if (!changes) {
    return changes.error();
  }
  if (!tree::Caller(*requested.write.identities, skips_acl_)
           .may(tree::Permission::write, tree.acls().list(tree.nodes().at(node).acl))) {
    return ErrorCode::no_auth;
  }
  wanted_ = *wanted;
  changes_.assign(changes->begin(), changes->end());
  promoted_.clear();
  for (const service::MemberChange& change : changes_) {
    if (change.kind == service::MemberChange::Kind::promote) {
      promoted_.push_back(change.node);
    }
  }
  return ErrorCode::ok;
}

void Reconfiguration::continue_changes() {
  if (changes_.empty()) {
    write_text();
    return;
  }
  changing_ =
      members_->change(changes_.front(), deadline_, service::ResponseCallback::to<&Reconfiguration::on_changed>(this));
}

void Reconfiguration::on_changed(std::uint64_t, const service::Response& response) {
  changing_ = 0;
  if (response.outcome == service::Outcome::ok) {
    changes_.pop_front();
    has_changed_ = true;
    continue_changes();
    return;
  }
  const Instant now = context_.clock.now();
  const bool may_be_too_early = response.outcome == service::Outcome::unhealthy_cluster ||
                                response.outcome == service::Outcome::not_enough_started;
  if (may_be_too_early && now < deadline_ - kReconfigurationTimeout + kTimeToGetSteady) {
    // If no change has been made yet, plan again from scratch, because a server may have connected meanwhile.
    retry_later(has_changed_ ? &Reconfiguration::continue_changes : &Reconfiguration::consider);
    return;
  }
  const std::optional<ErrorCode> error = error_of(response.outcome);
  finish(error ? Result(tree::ReadResult{.error = *error}) : std::nullopt);
}

void Reconfiguration::write_text() {
  if (context_.clock.now() >= deadline_) {
    finish(std::nullopt);
    return;
  }
  const consensus::Membership members = context_.replica->status().membership;
  const consensus::Membership cluster = members_->status().membership;
  const bool has_promoted = std::ranges::all_of(promoted_, [&](NodeId node) { return members.is_voter(node); });
  if (members.is_joint() || members.all_nodes() != cluster.all_nodes() || !has_promoted) {
    retry_later(&Reconfiguration::write_text);
    return;
  }
  const tree::NodeIndex node = store_.tree().nodes().find(tree::kConfigPath);
  Ensemble next{wanted_, store_.zxid()};
  for (const consensus::MemberUrls& member : members_->urls()) {
    const auto server = std::ranges::find(next.servers, member_address(member.urls), &EnsembleServer::address);
    if (server != next.servers.end()) {
      server->is_voter = members.is_voter(member.node);  // a new voter must catch up first
    }
  }
  tree::JuteWriter body;
  body.string(tree::kConfigPath);
  body.buffer(next.text());
  body.int32(store_.tree().nodes().history(node).version);
  static_cast<void>(engine_.write(std::to_underlying(tree::CommandKind::tool),
                                  encode(tree::ToolCommand{std::to_underlying(tree::Operation::set_data), body.view()}),
                                  deadline_, service::ResponseCallback::to<&Reconfiguration::on_written>(this)));
}

void Reconfiguration::on_written(std::uint64_t, const service::Response& response) {
  if (waiting_.empty()) {
    return;  // the service was shut down
  }
  if (response.outcome != service::Outcome::ok) {
    finish(std::nullopt);
    return;
  }
  if (tree::JuteReader(response.body.view()).int32() != 0) {
    retry_later(&Reconfiguration::write_text);
    return;  // ConfigNode changed the znode first, so the version did not match
  }
  tree::JuteWriter body;
  body.string(tree::kConfigPath);
  body.boolean(false);
  finish(execute_read(store_.tree(), tree::Operation::get_data, body.view(), tree::Caller({}, true), 0));
}

void Reconfiguration::retry_later(Step step) {
  retried_step_ = step;
  timer_.arm(context_.clock.now() + kRetryInterval);
}

/// An error after the first change does not undo that change.
void Reconfiguration::audit(const Result& result) const {
  using enum AuditedWrite::Result;
  if (auditor_ == nullptr) {
    return;
  }
  const bool has_succeeded = result && result->error == ErrorCode::ok;
  const AuditedWrite::Result otherwise = result && !has_changed_ ? failure : unknown;
  auditor_->on_ended(waiting_.front().write, has_succeeded ? success : otherwise);
}

void Reconfiguration::finish(Result result) {
  audit(result);
  const std::uint64_t connection = waiting_.front().connection;
  waiting_.pop_front();
  if (!waiting_.empty()) {
    begin();
  }
  end_(connection, result);
}

}  // namespace quorate::zookeeper
