#include "follow/clients.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <thread>
#include <utility>

#include "base/text.h"
#include "etcd/rpc.pb.h"
#include "follow/poster.h"
#include "net/client/http/http_client.h"

namespace quorate::follow {
namespace {

namespace pb = etcdserverpb;

constexpr int kConnectTimeoutMs = 1000;
constexpr int kProbeTimeoutMs = 5000;
constexpr int kCallTimeoutMs = 10'000;
constexpr int kSlowCallTimeoutMs = 300'000;
constexpr client::CallLimits kFollowLimits{.connect_timeout_ms = kConnectTimeoutMs, .call_timeout_ms = kCallTimeoutMs};

template <class Response>
Result<Response> call(ClusterConnection& connection, const std::string& method,
                      const google::protobuf::MessageLite& request, bool is_slow = false) {
  const Result<std::string> bytes = connection.call("/etcdserverpb." + method, request.SerializeAsString(), is_slow);
  QUORATE_TRY(bytes);
  Response response;
  if (!response.ParseFromString(*bytes)) {
    return fail(ErrorCode::io, "the response to " + method + " is malformed");
  }
  return response;
}

Result<ComparedData::Hash> hash_of(ClusterConnection& connection, std::int64_t revision) {
  pb::HashKVRequest request;
  request.set_revision(revision);
  const auto response = call<pb::HashKVResponse>(connection, "Maintenance/HashKV", request, /*is_slow=*/true);
  QUORATE_TRY(response);
  return ComparedData::Hash{response->hash(), response->compact_revision()};
}

Result<std::vector<ComparedData::Key>> keys_of(ClusterConnection& connection, const std::string& from,
                                               std::int64_t revision) {
  pb::RangeRequest request;
  request.set_key(from);
  request.set_range_end(std::string(1, '\0'));
  request.set_revision(revision);
  request.set_serializable(true);
  Result<pb::RangeResponse> response;
  for (const std::int64_t limit : {2048, 64, 1}) {  // a page of large values exceeds the limit of a message
    request.set_limit(limit);
    if (response = call<pb::RangeResponse>(connection, "KV/Range", request, /*is_slow=*/true); response) {
      break;
    }
  }
  QUORATE_TRY(response);
  std::vector<ComparedData::Key> keys;
  for (const mvccpb::KeyValue& pair : response->kvs()) {
    keys.push_back({pair.key(), pair.SerializeAsString()});
  }
  return keys;
}

Status add_users_and_roles(ClusterConnection& connection, std::set<std::string>& items) {
  const auto users = call<pb::AuthUserListResponse>(connection, "Auth/UserList", pb::AuthUserListRequest());
  QUORATE_TRY(users);
  for (const std::string& name : users->users()) {
    pb::AuthUserGetRequest request;
    request.set_name(name);
    const auto user = call<pb::AuthUserGetResponse>(connection, "Auth/UserGet", request);
    QUORATE_TRY(user);
    items.insert("the user " + name + " with the roles [" + quorate::join(user->roles(), ", ") + "]");
  }
  const auto roles = call<pb::AuthRoleListResponse>(connection, "Auth/RoleList", pb::AuthRoleListRequest());
  QUORATE_TRY(roles);
  for (const std::string& name : roles->roles()) {
    items.insert("the role " + name);
    pb::AuthRoleGetRequest request;
    request.set_role(name);
    // The root role has all permissions, which etcd's versions show in different ways.
    if (name == "root") {
      continue;
    }
    const auto role = call<pb::AuthRoleGetResponse>(connection, "Auth/RoleGet", request);
    QUORATE_TRY(role);
    for (const authpb::Permission& permission : role->perm()) {
      items.insert("the permission " + authpb::Permission::Type_Name(permission.permtype()) + " of the role " + name +
                   " for the keys 0x" + bytes_to_hex(permission.key()) + " to 0x" +
                   bytes_to_hex(permission.range_end()));
    }
  }
  return {};
}

Result<std::set<std::string>> leases_and_users_of(ClusterConnection& connection, bool with_auth_revision) {
  std::set<std::string> items;
  QUORATE_TRY(add_users_and_roles(connection, items));  // linearizable, so the local list of leases is too
  const auto leases = call<pb::LeaseLeasesResponse>(connection, "Lease/LeaseLeases", pb::LeaseLeasesRequest());
  QUORATE_TRY(leases);
  for (const pb::LeaseStatus& lease : leases->leases()) {
    items.insert("the lease " + hex(static_cast<std::uint64_t>(lease.id())));
  }
  if (with_auth_revision) {
    const auto auth = call<pb::AuthStatusResponse>(connection, "Auth/AuthStatus", pb::AuthStatusRequest());
    QUORATE_TRY(auth);
    items.insert("the auth revision " + std::to_string(auth->authrevision()) + (auth->enabled() ? ", enabled" : ""));
  }
  return items;
}

Result<std::string> call_operator(ClusterConnection& connection, std::string_view name, ByteView request) {
  const Result<std::string> message =
      connection.call(service::kCommandMethod, service::encode_operator_request(name, request));
  QUORATE_TRY(message);
  return service::decode_operator_response(*message);
}

Result<client::Socket> connect_without_tls(client::Endpoint endpoint) {
  endpoint.security = nullptr;
  return client::connect_to(endpoint, kConnectTimeoutMs);
}

/// The follower retries every failed call (is_temporary()), even one with a malformed response.
std::unexpected<Error> as_temporary(const Error& error) {
  return error.is_io() ? std::unexpected(error) : fail(ErrorCode::io, error.text);
}

std::vector<std::string> texts_of(const std::vector<client::Endpoint>& endpoints) {
  std::vector<std::string> texts;
  std::ranges::transform(endpoints, std::back_inserter(texts), &client::Endpoint::text);
  return texts;
}

}  // namespace

ClusterConnection::ClusterConnection(std::vector<client::Endpoint> endpoints)
    : endpoints_(std::move(endpoints)),
      client_(
          texts_of(endpoints_), [this](const std::string&, const client::CallLimits&) { return connect(); },
          kFollowLimits) {}

Result<client::FailoverClient::Connection> ClusterConnection::connect() const {
  client::Endpoint target = endpoint();
  if (skips_login_) {
    target.login = nullptr;
  }
  client::NodeConnection connection(std::move(target), kFollowLimits);
  if (const Status connected = connection.connect(); !connected) {
    return fail(ErrorCode::io, connected.error().without_advice());  // the advice names a flag of other commands
  }
  if (cluster_ != 0) {
    const Result<std::string> response = connection.call("/etcdserverpb.Maintenance/Status", "");
    QUORATE_TRY(response);
    pb::StatusResponse status;
    if (!status.ParseFromString(*response) || status.header().cluster_id() != cluster_) {
      return fail(ErrorCode::io, endpoint().text() + " does not belong to the etcd cluster " + hex(cluster_));
    }
  }
  return client::as_connection(std::move(connection));
}

Result<std::string> ClusterConnection::call(std::string_view path, std::string_view request, bool is_slow) {
  client_.set_call_timeout(is_slow ? kSlowCallTimeoutMs : kCallTimeoutMs);
  Result<std::string> response = client_.call_reachable(path, request);
  if (!response) {
    skips_login_ = false;
    return as_temporary(response.error());
  }
  return response;
}

// ---- etcd

Result<ComparedData::Hash> EtcdClient::hash(std::int64_t revision) { return hash_of(connection_, revision); }

Result<std::vector<ComparedData::Key>> EtcdClient::read_keys(const std::string& from, std::int64_t revision) {
  return keys_of(connection_, from, revision);
}

Result<std::set<std::string>> EtcdClient::list_leases_and_users() {
  return leases_and_users_of(connection_, has_auth_revision());
}

Result<EtcdStatus> EtcdClient::status() {
  pb::RangeRequest request;
  request.set_key("quorate");
  request.set_count_only(true);
  const auto read = call<pb::RangeResponse>(connection_, "KV/Range", request);
  QUORATE_TRY(read);
  const auto status = call<pb::StatusResponse>(connection_, "Maintenance/Status", pb::StatusRequest());
  QUORATE_TRY(status);
  version_ = status->version();
  return EtcdStatus{.revision = read->header().revision(),
                    .commit = status->raftindex(),
                    .cluster = read->header().cluster_id(),
                    .version = status->version(),
                    .database_bytes = static_cast<std::uint64_t>(status->dbsize()),
                    .term = status->raftterm()};
}

Result<EtcdSetup> EtcdClient::setup() {
  QUORATE_TRY(status());
  EtcdSetup setup{.version = version_, .needs_tls = endpoint().security != nullptr};
  if (setup.needs_tls) {
    client::Endpoint anonymous = endpoint();
    anonymous.security = std::make_shared<client::Security>(client::Security{.skip_verify = true});
    setup.needs_client_certificate = !client::http_get(anonymous, "/version", kCallTimeoutMs);
  }
  for (const client::Endpoint& member : connection_.endpoints()) {  // each has its own flags
    const auto get = [&](const std::string& path) {
      return client::http_get(member, path, kProbeTimeoutMs).value_or(client::HttpResult());
    };
    const client::HttpResult keys = get("/v2/keys/");
    setup.may_have_v2_keys = setup.may_have_v2_keys || keys.status == 401 || keys.body.contains("\"nodes\"");
    const std::string variables = get("/debug/vars").body;
    // Every etcd serves its variables. Only with them does a 404 mean that the v2 API is off.
    const bool has_variables = variables.contains("\"memstats\"");
    const bool is_v2_status_known = keys.status == 200 || keys.status == 401 || keys.status == 404;
    if (!has_variables || !is_v2_status_known) {
      setup.unchecked_endpoints.push_back(member.text());
    }
    if (variables.contains("-force-new-cluster\"") || variables.contains("-force-new-cluster=true")) {
      return fail(ErrorCode::invalid, "etcd at " + member.text() +
                                          " runs with --force-new-cluster, so a restart would give it a quorum again. "
                                          "Restart it without that flag");
    }
  }
  // etcd 3.4 has no AuthStatus.
  const auto login = call<pb::AuthenticateResponse>(connection_, "Auth/Authenticate", pb::AuthenticateRequest());
  setup.has_auth = login || login.error().code != ErrorCode::auth_disabled;
  if (!setup.has_auth) {
    connection_.skip_login();
  }
  return setup;
}

Result<Etcd::LocalStatus> EtcdClient::local_status() {
  Result<std::vector<Member>> listed = members();
  QUORATE_TRY(listed);
  const auto status = call<pb::StatusResponse>(connection_, "Maintenance/Status", pb::StatusRequest());
  QUORATE_TRY(status);
  version_ = status->version();
  return LocalStatus{.members = std::move(*listed),
                     .id = status->header().member_id(),
                     .leader = status->leader(),
                     .term = status->raftterm(),
                     .commit = status->raftindex(),
                     .revision = status->header().revision(),
                     .has_corrupt_alarm = quorate::join(status->errors(), " ").contains("CORRUPT")};
}

Status EtcdClient::send(const Member& to, const RaftMessage& message) {
  const std::string urls = quorate::join(to.peer_urls, ",");
  const std::vector<std::string> headers = peer_headers(connection_.cluster(), message.from, version_);
  if (!Poster(peer_security_).post(urls, headers, encode_raft_message(message))) {
    return fail(ErrorCode::io, urls + " does not accept the follower's messages");
  }
  return {};
}

Result<std::vector<Etcd::Member>> EtcdClient::members() {
  const auto response = call<pb::MemberListResponse>(connection_, "Cluster/MemberList", pb::MemberListRequest());
  QUORATE_TRY(response);
  std::vector<Member> members;
  for (const pb::Member& member : response->members()) {
    members.push_back(
        {member.id(), member.name(), {member.peerurls().begin(), member.peerurls().end()}, member.islearner()});
  }
  return members;
}

Status EtcdClient::add_member(const std::string& peer_url, bool is_learner) {
  pb::MemberAddRequest request;
  request.add_peerurls(peer_url);
  request.set_islearner(is_learner);
  const auto added = call<pb::MemberAddResponse>(connection_, "Cluster/MemberAdd", request);
  if (!added && added.error().code == ErrorCode::too_many_learners) {
    return fail(ErrorCode::invalid, "etcd has no place for another learner: remove the other, or raise --max-learners");
  }
  QUORATE_TRY(added);
  return {};
}

Status EtcdClient::remove_member(std::uint64_t id) {
  pb::MemberRemoveRequest request;
  request.set_id(id);
  QUORATE_TRY(call<pb::MemberRemoveResponse>(connection_, "Cluster/MemberRemove", request));
  return {};
}

Result<std::vector<etcd::store::Alarm>> EtcdClient::alarms() {
  const auto response = call<pb::AlarmResponse>(connection_, "Maintenance/Alarm", pb::AlarmRequest());
  QUORATE_TRY(response);
  std::vector<etcd::store::Alarm> alarms;
  for (const pb::AlarmMember& alarm : response->alarms()) {
    alarms.push_back({alarm.memberid(), alarm.alarm()});
  }
  return alarms;
}

Status EtcdClient::set_alarm(etcd::store::Alarm alarm, bool is_active) {
  pb::AlarmRequest request;
  request.set_action(is_active ? pb::AlarmRequest::ACTIVATE : pb::AlarmRequest::DEACTIVATE);
  request.set_memberid(alarm.member);
  request.set_alarm(static_cast<pb::AlarmType>(alarm.type));
  QUORATE_TRY(call<pb::AlarmResponse>(connection_, "Maintenance/Alarm", request));
  return {};
}

Etcd::Process EtcdClient::probe(const std::string& peer_url) {
  const Result<client::Endpoint> endpoint = client::Endpoint::parse(peer_url, peer_security_);
  if (!endpoint) {
    return Process::unknown;
  }
  if (client::http_get(*endpoint, "/version", kConnectTimeoutMs)) {
    return Process::running;
  }
  if (const Result<client::Socket> socket = connect_without_tls(*endpoint); !socket) {
    return socket.error().code == ErrorCode::connection_refused ? Process::stopped : Process::unknown;
  }
  // A member that accepts connections may be busy or paused. Only it gets the long timeout, because waiting for a
  // machine that is off would delay the switch.
  return client::http_get(*endpoint, "/version", kProbeTimeoutMs) ? Process::running : Process::silent;
}

// ---- the standby

Result<ComparedData::Hash> StandbyClient::hash(std::int64_t revision) { return hash_of(connection_, revision); }

Result<std::vector<ComparedData::Key>> StandbyClient::read_keys(const std::string& from, std::int64_t revision) {
  return keys_of(connection_, from, revision);
}

Result<std::set<std::string>> StandbyClient::list_leases_and_users() {
  return leases_and_users_of(connection_, etcd_ != nullptr && etcd_->has_auth_revision());
}

Result<etcd::StandbyStatus> StandbyClient::write(std::span<const etcd::store::StandbyCommand> commands) {
  const Result<std::string> response =
      call_operator(connection_, etcd::kStandbyCall, etcd::encode_standby_request(commands));
  QUORATE_TRY(response);
  return etcd::decode_standby_status(*response);
}

Result<std::vector<StandbyCluster::Member>> StandbyClient::members(bool probes_urls) {
  const auto list = call<pb::MemberListResponse>(connection_, "Cluster/MemberList", pb::MemberListRequest());
  QUORATE_TRY(list);
  cluster_ = list->header().cluster_id();
  std::vector<Member> members;
  for (const pb::Member& listed : list->members()) {
    Member& member = members.emplace_back();
    member.name = listed.name().empty() ? hex(listed.id()) : listed.name();
    member.error = "it does not respond at --to";
    std::vector<client::Endpoint> candidates;
    for (const std::string& url : listed.clienturls()) {
      if (const Result<client::Endpoint> endpoint = client::Endpoint::parse(url, security_)) {
        candidates.insert(endpoint->security != nullptr ? candidates.begin() : candidates.end(), *endpoint);
      }
    }
    candidates.insert(candidates.end(), connection_.endpoints().begin(), connection_.endpoints().end());
    for (const client::Endpoint& endpoint : candidates) {
      ClusterConnection connection({endpoint});
      connection.expect_cluster(cluster_);
      const auto setup =
          etcd::decode_standby_setup(call_operator(connection, etcd::kStandbySetupCall, "").value_or(""));
      if (setup && setup->name == member.name) {
        member = {*setup};
        for (const std::string& url : setup->advertised_urls) {
          if (probes_urls && !url.starts_with("unix")) {
            member.client_urls.push_back(probe(url, endpoint));
          }
        }
        break;
      }
    }
  }
  return members;
}

/// `member` is the standby URL of the member that advertises `url`. Both have the same certificate.
StandbyCluster::ClientUrl StandbyClient::probe(const std::string& url, const client::Endpoint& member) const {
  using enum ClientUrl::Server;
  ClientUrl found{.url = url, .server = unreachable};
  Result<client::Endpoint> endpoint = client::Endpoint::parse(url, security_);
  if (!endpoint) {
    return found;
  }
  if (const Result<client::Socket> socket = connect_without_tls(*endpoint); !socket) {
    found.server = socket.error().code == ErrorCode::connection_refused ? none : unreachable;
  } else {
    endpoint->login = etcd_->endpoint().login;
    endpoint->operator_login.clear();
    ClusterConnection connection({*endpoint});
    const auto status = call<pb::StatusResponse>(connection, "Maintenance/Status", pb::StatusRequest());
    found.server = status && status->header().cluster_id() == cluster_ ? etcd : other;
  }
  if (is_https(url)) {
    const Result<client::Socket> socket = connect_without_tls(member);
    if (!socket || member.security == nullptr) {
      found.certificate_error = "its certificate can be checked only at an https URL in --listen-standby-urls";
    } else if (const auto session = client::secure_socket(socket->get(), security_, endpoint->host); !session) {
      found.certificate_error = session.error().text;
    }
  }
  return found;
}

Status StandbyClient::write_through(const std::string& client_url) {
  const Result<client::Endpoint> endpoint = client::Endpoint::parse(client_url, security_);
  QUORATE_TRY(endpoint);
  ClusterConnection connection({*endpoint});
  connection.expect_cluster(cluster_);
  pb::LeaseGrantRequest request;
  request.set_ttl(1);
  QUORATE_TRY(call<pb::LeaseGrantResponse>(connection, "Lease/LeaseGrant", request));
  return {};
}

void StandbyClient::pause() { std::this_thread::sleep_for(std::chrono::milliseconds(10)); }

}  // namespace quorate::follow
