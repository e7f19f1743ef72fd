// Requests that this node answers from its own state: its status, and the older hash of the whole store. They are rare,
// so they use generated protobuf.

#include <array>
#include <charconv>
#include <iterator>

#include "base/assert.h"
#include "etcd/api/api.h"
#include "etcd/api/generated.h"
#include "etcd/api/version.h"
#include "etcd/rpc.pb.h"
#include "etcd/store/range_walk.h"
#include "etcd/store/validate.h"
#include "etcd/wire/request.h"

namespace quorate::etcd {
namespace {

namespace pb = etcdserverpb;

constexpr RpcStatus kBadVersionFormat = {rpc::Code::invalid_argument,
                                         "etcdserver: wrong downgrade target version format"};
constexpr RpcStatus kBadVersion = {rpc::Code::invalid_argument, "etcdserver: invalid downgrade target version"};
constexpr RpcStatus kNoDowngrade = {
    rpc::Code::failed_precondition,
    "quorate: these members cannot become etcd members of an older version; to go back to etcd, restore a snapshot"};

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

/// The size of etcd's database before the first key. This store counts only its records and would report 0, but clients
/// divide by the size.
constexpr std::int64_t kEmptyDatabaseBytes = 16'384;

std::string alarm_text(const kv::Alarm& alarm) {
  return "memberID:" + std::to_string(alarm.member) +
         " alarm:" + pb::AlarmType_Name(static_cast<pb::AlarmType>(alarm.type));
}

}  // namespace

NodeId transferee_of(ByteView request) {
  google::protobuf::Arena arena;
  auto& message = make<pb::MoveLeaderRequest>(arena);
  const bool is_parsed = parse(message, request);
  return is_parsed ? NodeId(message.targetid()) : NodeId();
}

RpcStatus check_range_stream(ByteView request) {
  codec::RangeRequest range;
  if (kv::validate_range(request) != kv::Failure::none || !codec::read_request(request, range)) {
    return {};  // the service refuses it as it does for Range
  }
  const bool is_in_order =
      range.sort_order == codec::RangeRequest::none ||
      (range.sort_order == codec::RangeRequest::ascend && range.sort_target == codec::RangeRequest::by_key);
  if (!is_in_order) {
    return {rpc::Code::unimplemented, "RangeStream does not support custom sort orders"};
  }
  return kv::has_filters(range) ? RpcStatus{rpc::Code::unimplemented, "RangeStream does not support revision filters"}
                                : RpcStatus{};
}

Buffer hash_of(const Buffer& hash_kv_body) {
  google::protobuf::Arena arena;
  auto& whole = make<pb::HashKVResponse>(arena);
  const bool is_parsed = parse(whole, hash_kv_body.view());
  QUORATE_ASSERT(is_parsed, "the service answers with a HashKVResponse");
  auto& answer = make<pb::HashResponse>(arena);
  answer.set_hash(whole.hash());
  return encode(answer);
}

/// The members never run as an older etcd, so there is only something to check and nothing to cancel.
void Api::answer_downgrade(rpc::Call& call, Group& group, ByteView message) {
  google::protobuf::Arena arena;
  auto& request = make<pb::DowngradeRequest>(arena);
  if (!parse(request, message)) {
    finish(call, kMalformed);
    return;
  }
  std::uint32_t own_major = 0;
  std::uint32_t own_minor = 0;
  const bool is_read = read_version(kClusterVersion, own_major, own_minor);
  QUORATE_ASSERT(is_read, "the cluster's version has the form X.Y.Z", kClusterVersion);
  if (request.action() != pb::DowngradeRequest::CANCEL) {
    std::uint32_t major = 0;
    std::uint32_t minor = 0;
    const bool has_format = read_version(request.version(), major, minor);
    finish(call, !has_format                                    ? kBadVersionFormat
                 : major != own_major || minor + 1 != own_minor ? kBadVersion
                                                                : kNoDowngrade);
    return;
  }
  auto& response = make<pb::DowngradeResponse>(arena);
  response.set_version(std::to_string(own_major) + "." + std::to_string(own_minor));
  const std::array<Buffer, 2> parts = {
      group.headers.header(group.service->store().revision(), group.service->status().term), encode(response)};
  answer(call, parts);
  finish(call, {});
}

void Api::answer_status(rpc::Call& call, Group& group) {
  const consensus::CoreStatus core = group.service->status();
  const kv::Store& store = group.service->store();
  google::protobuf::Arena arena;
  auto& status = make<pb::StatusResponse>(arena);
  status.set_version(std::string(kServerVersion));
  const std::int64_t database_bytes = kEmptyDatabaseBytes + static_cast<std::int64_t>(store.size_bytes());
  status.set_dbsize(database_bytes);
  status.set_dbsizeinuse(database_bytes);
  status.set_leader(core.leader.value());
  status.set_raftindex(core.commit.value());
  status.set_raftterm(core.term.value());
  status.set_raftappliedindex(store.executed().value());
  status.set_islearner(group.service->is_learner());
  if (core.leader.is_none()) {
    status.add_errors(std::string(kNoLeader.text));
  }
  for (const kv::Alarm& alarm : store.alarms()) {
    status.add_errors(alarm_text(alarm));
  }
  status.set_storageversion(std::string(kStorageVersion));
  status.set_dbsizequota(config_.quota_bytes);
  status.mutable_downgradeinfo();
  const std::array<Buffer, 2> parts = {group.headers.header(store.revision(), core.term), encode(status)};
  answer(call, parts);
  finish(call, {});
}

}  // namespace quorate::etcd
