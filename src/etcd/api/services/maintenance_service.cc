// The unary methods of etcd's Maintenance service that do more than pass a request to the service.

#include <charconv>
#include <iterator>

#include "base/assert.h"
#include "etcd/api/protobuf_arena.h"
#include "etcd/api/reported_version.h"
#include "etcd/api/services/unary_handlers.h"
#include "etcd/rpc.pb.h"

namespace quorate::etcd {
namespace {

namespace pb = etcdserverpb;

constexpr RpcStatus kBadVersionFormat = {rpc::Code::invalid_argument,
                                         "etcdserver: wrong downgrade target version format"};
constexpr RpcStatus kBadVersion = {rpc::Code::invalid_argument, "etcdserver: invalid downgrade target version"};
constexpr RpcStatus kNoDowngrade = {
    rpc::Code::failed_precondition,
    "quorate: members cannot be downgraded to an older etcd version; to go back to etcd, restore a snapshot"};

/// Reads "3.6" or "3.6.1"; false if it is neither.
bool read_version(std::string_view text, std::uint32_t& major, std::uint32_t& minor) {
  std::uint32_t patch = 0;
  std::uint32_t* const numbers[] = {&major, &minor, &patch};
  std::size_t count = 0;
  for (const char* at = text.data(); count < std::size(numbers); ++at) {
    const char* const end = text.data() + text.size();
    const auto [next, error] = std::from_chars(at, end, *numbers[count]);
    if (error != std::errc()) {
      return false;
    }
    ++count;
    at = next;
    if (at == end) {
      return count >= 2;
    }
    if (*at != '.') {
      return false;
    }
  }
  return false;
}

/// The size of an empty etcd database, which is added to the reported size. This store counts only its records and
/// would otherwise report 0, but clients divide by the size.
constexpr std::int64_t kEmptyDatabaseBytes = 16'384;

std::string alarm_text(const store::Alarm& alarm) {
  return "memberID:" + std::to_string(alarm.member) +
         " alarm:" + pb::AlarmType_Name(static_cast<pb::AlarmType>(alarm.type));
}

/// Converts a HashKVResponse to a HashResponse.
void reply_with_hash(Request& request, const service::Response& response) {
  google::protobuf::Arena arena;
  auto& whole = make<pb::HashKVResponse>(arena);
  const bool is_parsed = parse(whole, response.body.view());
  QUORATE_ASSERT(is_parsed, "the service responds with a HashKVResponse");
  auto& hash = make<pb::HashResponse>(arena);
  hash.set_hash(whole.hash());
  request.reply(response.revision, encode(hash));
}

void reply_empty(Request& request, const service::Response&) { request.reply_without_header({}); }

}  // namespace

void handle::hash(Request& request) {
  // An empty HashKVRequest means the current revision.
  request.call_service(reply_with_hash, [](Request& pending, service::ResponseCallback to) {
    return pending.group.service->hash_kv({}, pending.client, to);
  });
}

void handle::move_leader(Request& request) {
  google::protobuf::Arena arena;
  auto& message = make<pb::MoveLeaderRequest>(arena);
  const NodeId transferee = parse(message, request.message.view()) ? NodeId(message.targetid()) : NodeId();
  request.call_service(reply_empty, [&](Request& pending, service::ResponseCallback to) {
    return pending.group.authorizer->move_leader(transferee, pending.client, to);
  });
}

/// Downgrading to an older etcd version is not supported. A downgrade request is validated and then rejected, and a
/// request to cancel a downgrade always succeeds.
void handle::downgrade(Request& request) {
  google::protobuf::Arena arena;
  auto& message = make<pb::DowngradeRequest>(arena);
  if (!parse(message, request.message.view())) {
    request.finish(kMalformed);
    return;
  }
  std::uint32_t own_major = 0;
  std::uint32_t own_minor = 0;
  const bool is_read = read_version(kClusterVersion, own_major, own_minor);
  QUORATE_ASSERT(is_read, "the cluster's version has the form X.Y.Z", kClusterVersion);
  if (message.action() != pb::DowngradeRequest::CANCEL) {
    std::uint32_t major = 0;
    std::uint32_t minor = 0;
    const bool has_format = read_version(message.version(), major, minor);
    if (!has_format) {
      request.finish(kBadVersionFormat);
      return;
    }
    const bool is_previous_version = major == own_major && minor + 1 == own_minor;
    request.finish(is_previous_version ? kNoDowngrade : kBadVersion);
    return;
  }
  auto& response = make<pb::DowngradeResponse>(arena);
  response.set_version(std::to_string(own_major) + "." + std::to_string(own_minor));
  request.reply(request.group.service->store().revision(), encode(response));
}

void handle::status(Request& request) {
  const Group& group = request.group;
  const consensus::CoreStatus core = group.service->status();
  const store::Store& store = group.service->store();
  google::protobuf::Arena arena;
  auto& status = make<pb::StatusResponse>(arena);
  status.set_version(std::string(kServerVersion));
  const std::int64_t database_bytes = kEmptyDatabaseBytes + static_cast<std::int64_t>(store.size_bytes());
  status.set_dbsize(database_bytes);
  status.set_dbsizeinuse(database_bytes);
  status.set_leader(core.leader.value());
  status.set_raftindex(core.commit.value() + store.standby().index_offset);
  status.set_raftterm(request.group.term().value());
  status.set_raftappliedindex(store.applied().value() + store.standby().index_offset);
  status.set_islearner(group.service->is_learner());
  if (core.leader.is_none()) {
    status.add_errors(std::string(kNoLeader.text));
  }
  for (const store::Alarm& alarm : store.alarms()) {
    status.add_errors(alarm_text(alarm));
  }
  status.set_storageversion(std::string(kStorageVersion));
  status.set_dbsizequota(request.api.config.quota_bytes);
  status.mutable_downgradeinfo();
  request.reply(store.revision(), encode(status));
}

}  // namespace quorate::etcd
