#include "server/members_port.h"

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "base/text.h"
#include "codec/json.h"
#include "codec/proto_fields.h"
#include "codec/reader.h"
#include "net/rpc/gzip.h"
#include "node/health/brief_report.h"
#include "node/health/evaluation.h"
#include "node/member_group.h"
#include "server/client_port.h"
#include "server/members/can_stop.h"
#include "server/metrics/node_metrics.h"
#include "server/serve.h"

namespace quorate::server {
namespace {

using ChangeKind = service::MemberChange::Kind;
constexpr std::uint32_t kDescribeMethod = 0;  // the ids of the other methods are their ChangeKind

// The field numbers of membership.proto
struct DescribeRequestFields {
  static constexpr std::uint32_t kKnownDigest = 3;
};
struct DescribeResponseFields {
  static constexpr std::uint32_t kLeader = 1, kCommit = 2, kToldByLeader = 3, kVoters = 4, kOutgoingVoters = 5,
                                 kMembers = 6, kPhase1Quorum = 7, kPhase2Quorum = 8, kNode = 9, kIsBrief = 10;
};
struct MemberDescriptionFields {
  static constexpr std::uint32_t kId = 1, kName = 2, kPeerUrls = 3, kClientUrls = 4, kMatch = 5, kUnreachable = 7;
};
struct NodeDescriptionFields {
  static constexpr std::uint32_t kId = 1, kVersion = 2, kNotReady = 3, kTerm = 4, kDiskFreeBytes = 8, kDiskBytes = 9,
                                 kClusterVersion = 12, kHealth = 23;
};

/// Decodes a membership RPC request, whose fields 1 and 2 contain ids or URLs. Returns nullopt if the request is
/// invalid.
std::optional<service::MemberChange> read_member_change(ChangeKind kind, ByteView request) {
  service::MemberChange change{.kind = kind, .node = {}, .urls = {}, .voters = {}, .learners = {}};
  constexpr std::uint32_t kIdsField = 1;
  const std::uint32_t urls_field = kind == ChangeKind::update ? kIdsField + 1 : 1;  // the URLs follow the id, if any
  codec::FieldReader fields(request);
  while (fields.next()) {
    if (fields.is_varint(kIdsField)) {
      (kind == ChangeKind::set ? change.voters.emplace_back() : change.node) = NodeId(fields.value());
    } else if (kind == ChangeKind::set && fields.is_bytes(kIdsField)) {
      for (codec::Reader packed(fields.bytes()); packed.ok() && !packed.at_end();) {
        change.voters.emplace_back(packed.varint());
      }
    } else if (fields.is_bytes(urls_field)) {
      const Result<Url> url = parse_url("peer-urls", fields.bytes());
      if (!url || url->is_unix() || url->host.find_first_of(", ") != std::string::npos) {
        return std::nullopt;
      }
      change.urls += (change.urls.empty() ? "" : ",") + url->text();
    }
  }
  std::ranges::sort(change.voters);
  return fields.ok() ? std::optional(std::move(change)) : std::nullopt;
}

std::pair<rpc::Code, std::string_view> refusal_of(const service::Response& response) {
  using service::Outcome;
  constexpr rpc::Code kRefused = rpc::Code::failed_precondition;
  switch (response.outcome) {
    case Outcome::member_is_needed: return {kRefused, response.body.view()};
    case Outcome::bad_member_change: return {rpc::Code::invalid_argument, "invalid membership change"};
    case Outcome::member_not_found: return {rpc::Code::not_found, "member not found"};
    case Outcome::peer_url_exists: return {kRefused, "another member has this peer URL"};
    case Outcome::too_many_members: return {kRefused, "a cluster can have at most 128 members"};
    case Outcome::not_enough_started: return {kRefused, "not enough of the resulting voters have started"};
    case Outcome::not_a_learner: return {kRefused, "only a learner can be promoted"};
    case Outcome::learner_not_ready: return {kRefused, "the learner has not caught up yet"};
    case Outcome::quorums_do_not_fit:
      return {kRefused, "the cluster's quorum sizes do not allow this number of voters"};
    case Outcome::unhealthy_cluster:
      return {rpc::Code::unavailable,
              "unhealthy cluster: too few members were reachable recently, so a group might lose quorum"};
    case Outcome::catching_up: return {rpc::Code::unavailable, "this member is catching up; nothing was changed"};
    default: return {rpc::Code::unavailable, "timed out waiting for a quorum; the change may still take effect"};
  }
}

class MembersPort final : public ServiceFrontend, private rpc::Handler, private rpc::HttpHandler {
 public:
  explicit MembersPort(const ServiceContext& context) : context_(context), port_(context, *this, *this) {}

  [[nodiscard]] Status listen() override { return port_.listen_at_client_urls(*this); }
  void begin_graceful_stop() override { port_.begin_graceful_stop(); }
  [[nodiscard]] bool has_clients() const override { return port_.has_clients(); }
  void add_metrics(Metrics& metrics) const override {
    metrics.gauge("quorate_cluster_version", kClusterVersionHelp, cluster_version());
    add_client_metrics(metrics, port_.clients());
  }

 private:
  struct Waiting final : rpc::CallOwner {
    void on_call_gone(rpc::Call& /*call*/) override { call = nullptr; }

    rpc::Call* call = nullptr;  ///< null if the client has canceled or disconnected
  };

  [[nodiscard]] service::ClusterMembers& members() const { return context_.node.member_sync().members(); }
  [[nodiscard]] Version cluster_version() const {
    return context_.node.host().replica(node::MemberGroup::kGroup).cluster_version();
  }

  [[nodiscard]] const rpc::Method* find(std::string_view path) const override {
    const auto method = [](const char* name, ChangeKind kind) {
      return rpc::Method{.path = name, .id = std::to_underlying(kind)};
    };
    static const std::array kMethods{rpc::Method{.path = "/quorate.v1.Membership/Describe", .id = kDescribeMethod},
                                     method("/quorate.v1.Membership/AddLearner", ChangeKind::add_learner),
                                     method("/quorate.v1.Membership/Set", ChangeKind::set),
                                     method("/etcdserverpb.Cluster/MemberRemove", ChangeKind::remove),
                                     method("/etcdserverpb.Cluster/MemberUpdate", ChangeKind::update),
                                     method("/etcdserverpb.Cluster/MemberPromote", ChangeKind::promote)};
    const auto* const found = std::ranges::find(kMethods, path, &rpc::Method::path);
    return found == kMethods.end() ? nullptr : found;
  }
  [[nodiscard]] bool serves(std::string_view service) const override { return service == "quorate.v1.Membership"; }
  void on_call(rpc::Call& /*call*/) override {}
  void on_half_close(rpc::Call& /*call*/) override {}

  void on_message(rpc::Call& call, Buffer message) override {
    if (call.method().id == kDescribeMethod) {
      std::uint64_t known_digest = 0;
      std::ignore = codec::read_fields<DescribeRequestFields::kKnownDigest>(
          message.view(), known_digest);  // a malformed request gets a full response
      succeed(call, describe_cluster(context_.node, cluster_version(), {}, known_digest));
    } else if (const Status allowed = check_operator(call); !allowed) {
      call.finish(rpc::Code::permission_denied, allowed.error().text);
    } else if (auto change = read_member_change(static_cast<ChangeKind>(call.method().id), message.view())) {
      Waiting& waiting = waiting_[++last_number_];
      waiting.call = &call;
      call.owner = &waiting;
      members().change(std::move(*change), call.deadline(),
                       service::ResponseCallback::to<&MembersPort::on_changed>(this, last_number_));
    } else {
      call.finish(rpc::Code::invalid_argument,
                  "quorate: the request is malformed, or a peer URL is not http(s)://HOST:PORT");
    }
  }
  [[nodiscard]] Status check_operator(const rpc::Call& call) const {
    const service::OperatorRights& rights = *context_.operator_rights;
    if (!rights.has_private_data()) {
      return {};
    }
    return rights.check({.remote = call.remote(),
                         .certificates = call.peer_certificates(),
                         .login = bytes_from_hex(call.metadata("quorate-login"))});
  }
  void on_call_gone(rpc::Call& call) override {
    if (call.owner != nullptr) {
      call.owner->on_call_gone(call);
    }
  }
  void on_changed(std::uint64_t number, const service::Response& response) {
    rpc::Call* const call = waiting_.extract(number).mapped().call;
    if (call != nullptr && response.outcome == service::Outcome::ok) {
      succeed(*call, "");
    } else if (call != nullptr) {
      const auto [code, text] = refusal_of(response);
      call->finish(code, "quorate: " + std::string(text));
    }
  }
  static void succeed(rpc::Call& call, std::string response) {
    const Buffer body = Buffer::adopt(std::move(response));
    call.send({&body, 1});
    call.finish(rpc::Code::ok);
  }

  /// Why this member is not ready; empty if it is ready.
  [[nodiscard]] std::string not_ready_reason() const {
    const health::NodeReport report = context_.node.health().report();
    std::string reason = report.not_ready;
    for (const health::ServiceCheck& check : health::check_services(report)) {
      reason = reason.empty() && !check.failure.empty() ? check.service + ": " + check.failure : reason;
    }
    return reason;
  }
  void on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) override {
    const std::string path = request.target.substr(0, request.target.find('?'));
    if (path == "/metrics") {
      responder->respond(rpc::gzip_if_accepted(
          request, {.content_type = "text/plain; version=0.0.4; charset=utf-8", .body = context_.metrics()}));
    } else if (path == "/can-stop") {
      serve_can_stop(context_.node, std::move(responder));
    } else if (path == "/health" || path == "/readyz") {
      const std::string reason = not_ready_reason();
      responder->respond(
          {.status = reason.empty() ? 200 : 503,
           .content_type = "application/json",
           .body = json::Object().text("health", json::boolean(reason.empty())).text("reason", reason).done()});
    } else {
      responder->respond(path == "/livez" ? rpc::HttpResponse{.body = "ok\n"}
                                          : rpc::HttpResponse{.status = 404, .body = "404 page not found\n"});
    }
  }

  const ServiceContext context_;
  std::uint64_t last_number_ = 0;
  std::map<std::uint64_t, Waiting> waiting_;
  ClientPort port_;  ///< declared last, because its destructor cancels the calls
};

}  // namespace

std::unique_ptr<ServiceFrontend> make_members_port(const ServiceContext& context) {
  return std::make_unique<MembersPort>(context);
}

std::string describe_cluster(const node::Node& node, Version cluster_version, codec::FieldWriter own_fields,
                             std::uint64_t known_digest) {
  using Described = DescribeResponseFields;
  health::NodeReport report = node.health().report();
  const bool is_brief = health::omit_common_part(report, known_digest);  // the lists below are then empty too
  const health::ServiceReport& first = report.services.front();
  const service::PublishedMembers published = node.member_sync().published();
  codec::FieldWriter response;
  response.number(Described::kLeader, first.leader.value())
      .number(Described::kCommit, first.commit.value())
      .flag(Described::kToldByLeader, first.leader == report.self);
  for (const auto& [field, nodes] : {std::pair(Described::kVoters, first.membership.voters),
                                     {Described::kOutgoingVoters, first.membership.outgoing_voters}}) {
    for (const NodeId voter : nodes) {
      response.number(field, voter.value());
    }
  }
  for (const consensus::MemberUrls& member : node.host().member_urls()) {
    if (!first.membership.contains(member.node)) {
      continue;
    }
    codec::FieldWriter line;
    const auto own = published.find(member.node);
    line.number(MemberDescriptionFields::kId, member.node.value())
        .bytes(MemberDescriptionFields::kName,
               own != published.end() || published.empty() ? node.name_of(member.node) : "");
    for (const std::string_view url : split_items(member.urls)) {
      line.bytes(MemberDescriptionFields::kPeerUrls, url);
    }
    for (const std::string& url : own == published.end() ? std::vector<std::string>() : own->second.client_urls) {
      line.bytes(MemberDescriptionFields::kClientUrls, url);
    }
    const auto progress = std::ranges::find(first.progress, member.node, &health::Progress::node);
    const LogIndex match = progress != first.progress.end() ? progress->match : LogIndex();
    const health::PeerReport* const peer = report.find_peer(member.node);
    line.number(MemberDescriptionFields::kMatch, (member.node == report.self ? first.commit : match).value());
    response.bytes(Described::kMembers,
                   line.flag(MemberDescriptionFields::kUnreachable, peer != nullptr && !peer->is_linked).take());
  }
  own_fields.number(NodeDescriptionFields::kId, report.self.value())
      .bytes(NodeDescriptionFields::kVersion, version_number())
      .bytes(NodeDescriptionFields::kNotReady, report.not_ready);
  own_fields.number(NodeDescriptionFields::kTerm, first.term.value())
      .number(NodeDescriptionFields::kDiskFreeBytes, report.disk.free_bytes)
      .number(NodeDescriptionFields::kDiskBytes, report.disk.total_bytes);
  own_fields.number(NodeDescriptionFields::kClusterVersion, cluster_version)
      .bytes(NodeDescriptionFields::kHealth, health::encode_report(report));
  const quorum::PhaseSizes sizes = node.identity().quorum_sizes;
  return response.number(Described::kPhase1Quorum, sizes.phase_1)
      .number(Described::kPhase2Quorum, sizes.phase_2)
      .bytes(Described::kNode, own_fields.take())
      .flag(Described::kIsBrief, is_brief)
      .take();
}

}  // namespace quorate::server
