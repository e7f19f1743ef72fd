#include "follow/clients.h"

#include <chrono>
#include <thread>
#include <utility>

#include "base/text.h"
#include "cluster/http_get.h"
#include "etcd/rpc.pb.h"

namespace quorate::follow {
namespace {

namespace pb = etcdserverpb;

constexpr int kConnectTimeoutMs = 1000;
constexpr int kCallTimeoutMs = 10'000;
constexpr int kSlowCallTimeoutMs = 300'000;

template <class Response>
Result<Response> call(ClusterConnection& connection, const std::string& method,
                      const google::protobuf::MessageLite& request, bool is_slow = false) {
  const Result<std::string> bytes = connection.call("/etcdserverpb." + method, request.SerializeAsString(), is_slow);
  QUORATE_TRY(bytes);
  Response response;
  return response.ParseFromString(*bytes) ? Result<Response>(std::move(response))
                                          : fail(ErrorCode::io, "the response to " + method + " is malformed");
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
    const auto role =
        name == "root" ? pb::AuthRoleGetResponse() : call<pb::AuthRoleGetResponse>(connection, "Auth/RoleGet", request);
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

}  // namespace

Status ClusterConnection::connect() {
  Result<client::Socket> socket = client::connect_to(endpoint(), kConnectTimeoutMs);
  if (!socket) {  // without its advice, which names the flag of other commands
    return fail(ErrorCode::io, socket.error().text.substr(0, socket.error().text.find(';')));
  }
  auto connected = std::make_unique<client::RpcClient>(std::move(*socket), endpoint());
  connected->set_timeout(kCallTimeoutMs);
  const auto check_cluster = [this](std::string_view response) -> Status {
    pb::StatusResponse status;
    if (!status.ParseFromString(std::string(response)) || status.header().cluster_id() != cluster_) {
      return fail(ErrorCode::io, endpoint().text() + " does not belong to the etcd cluster " + hex(cluster_));
    }
    return {};
  };
  if (cluster_ != 0) {
    QUORATE_TRY(connected->call("/etcdserverpb.Maintenance/Status", "", check_cluster));
  }
  client_ = std::move(connected);
  return {};
}

Result<std::string> ClusterConnection::call(std::string_view path, std::string_view request, bool is_slow) {
  for (std::size_t tried = 1; client_ == nullptr; ++tried) {
    if (const Status connected = connect(); !connected) {
      current_ = (current_ + 1) % endpoints_.size();
      if (tried == endpoints_.size()) {
        return fail(ErrorCode::io, connected.error().text);
      }
    }
  }
  client_->set_timeout(is_slow ? kSlowCallTimeoutMs : kCallTimeoutMs);
  std::string response;
  const Status done = client_->call(path, request, [&response](std::string_view message) {
    response = message;
    return Status();
  });
  if (!done) {
    client_.reset();
    current_ = (current_ + 1) % endpoints_.size();
    return fail(ErrorCode::io, done.error().text);
  }
  return response;
}

// ---- etcd

Result<ComparedData::Hash> EtcdClient::hash(std::int64_t revision) { return hash_of(connection_, revision); }

Result<std::vector<ComparedData::Key>> EtcdClient::read_keys(const std::string& from, std::int64_t revision) {
  return keys_of(connection_, from, revision);
}

Result<std::set<std::string>> EtcdClient::list_leases_and_users() {
  return leases_and_users_of(connection_, has_auth_revision_);
}

Result<EtcdStatus> EtcdClient::status() {
  pb::RangeRequest request;
  request.set_key("quorate");
  request.set_count_only(true);
  const auto read = call<pb::RangeResponse>(connection_, "KV/Range", request);
  QUORATE_TRY(read);
  const auto status = call<pb::StatusResponse>(connection_, "Maintenance/Status", pb::StatusRequest());
  QUORATE_TRY(status);
  has_auth_revision_ = !status->version().starts_with("3.4.");
  return EtcdStatus{.revision = read->header().revision(),
                    .commit = status->raftindex(),
                    .cluster = read->header().cluster_id(),
                    .version = status->version(),
                    .database_bytes = static_cast<std::uint64_t>(status->dbsize())};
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

Status EtcdClient::add_learner(const std::string& peer_url) {
  pb::MemberAddRequest request;
  request.add_peerurls(peer_url);
  request.set_islearner(true);
  const auto added = call<pb::MemberAddResponse>(connection_, "Cluster/MemberAdd", request);
  if (!added && added.error().text.contains("too many learner")) {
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
  if (http_get(*endpoint, "/version", kConnectTimeoutMs)) {
    return Process::running;
  }
  client::Endpoint plain = *endpoint;
  plain.security = nullptr;
  const Result<client::Socket> socket = client::connect_to(plain, kConnectTimeoutMs);
  // A member that accepts connections but does not respond may be paused.
  return socket                                               ? Process::silent
         : socket.error().text.contains("connection refused") ? Process::stopped
                                                              : Process::unknown;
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
  const Result<std::string> message =
      connection_.call(service::kCommandMethod,
                       service::encode_operator_request(etcd::kStandbyCall, etcd::encode_standby_request(commands)));
  QUORATE_TRY(message);
  const Result<std::string> response = service::decode_operator_response(*message);
  QUORATE_TRY(response);
  return etcd::decode_standby_status(*response);
}

void StandbyClient::pause() { std::this_thread::sleep_for(std::chrono::milliseconds(10)); }

}  // namespace quorate::follow
