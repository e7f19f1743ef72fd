#pragma once
// The field numbers of etcd's messages (proto/etcd), for the code that reads or writes them without generated classes.
// Fields that no such code uses are left out.

#include <cstdint>

namespace quorate::etcd::wire::numbers {

struct AlarmMember {
  static constexpr std::uint32_t kMemberId = 1, kAlarm = 2;
};
struct AlarmRequest {
  static constexpr std::uint32_t kAction = 1, kMemberId = 2, kAlarm = 3;
};
struct AlarmResponse {
  static constexpr std::uint32_t kAlarms = 2;
};
struct AuthRoleAddRequest {
  static constexpr std::uint32_t kName = 1;
};
struct AuthRoleDeleteRequest {
  static constexpr std::uint32_t kRole = 1;
};
struct AuthRoleGetRequest {
  static constexpr std::uint32_t kRole = 1;
};
struct AuthRoleGrantPermissionRequest {
  static constexpr std::uint32_t kName = 1, kPerm = 2;
};
struct AuthRoleRevokePermissionRequest {
  static constexpr std::uint32_t kRole = 1, kKey = 2, kRangeEnd = 3;
};
struct AuthUserAddRequest {
  static constexpr std::uint32_t kName = 1, kPassword = 2, kOptions = 3, kHashedPassword = 4;
};
struct AuthUserChangePasswordRequest {
  static constexpr std::uint32_t kName = 1, kPassword = 2, kHashedPassword = 3;
};
struct AuthUserDeleteRequest {
  static constexpr std::uint32_t kName = 1;
};
struct AuthUserGrantRoleRequest {
  static constexpr std::uint32_t kUser = 1, kRole = 2;
};
struct AuthUserRevokeRoleRequest {
  static constexpr std::uint32_t kName = 1, kRole = 2;
};
struct AuthenticateRequest {
  static constexpr std::uint32_t kName = 1;
};
struct CompactionRequest {
  static constexpr std::uint32_t kRevision = 1, kPhysical = 2;
};
struct Compare {
  static constexpr std::uint32_t kResult = 1, kTarget = 2, kKey = 3, kVersion = 4, kCreateRevision = 5,
                                 kModRevision = 6, kValue = 7, kLease = 8, kRangeEnd = 64;
};
struct DeleteRangeRequest {
  static constexpr std::uint32_t kKey = 1, kRangeEnd = 2, kPrevKv = 3;
};
struct DeleteRangeResponse {
  static constexpr std::uint32_t kDeleted = 2, kPrevKvs = 3;
};
struct DowngradeRequest {
  static constexpr std::uint32_t kAction = 1, kVersion = 2;
};
struct HashKVRequest {
  static constexpr std::uint32_t kRevision = 1;
};
struct HashKVResponse {
  static constexpr std::uint32_t kHash = 2, kCompactRevision = 3, kHashRevision = 4;
};
struct KeyValue {
  static constexpr std::uint32_t kKey = 1, kCreateRevision = 2, kModRevision = 3, kVersion = 4, kValue = 5, kLease = 6;
};
struct LeaseGrantRequest {
  static constexpr std::uint32_t kTtl = 1, kId = 2;
};
struct LeaseGrantResponse {
  static constexpr std::uint32_t kId = 2, kTtl = 3;
};
struct LeaseKeepAliveRequest {
  static constexpr std::uint32_t kId = 1;
};
struct LeaseKeepAliveResponse {
  static constexpr std::uint32_t kId = 2, kTtl = 3;
};
struct LeaseLeasesResponse {
  static constexpr std::uint32_t kLeases = 2;
};
struct LeaseRevokeRequest {
  static constexpr std::uint32_t kId = 1;
};
struct LeaseStatus {
  static constexpr std::uint32_t kId = 1;
};
struct LeaseTimeToLiveRequest {
  static constexpr std::uint32_t kId = 1, kKeys = 2;
};
struct LeaseTimeToLiveResponse {
  static constexpr std::uint32_t kId = 2, kTtl = 3, kGrantedTtl = 4, kKeys = 5;
};
struct MemberAddRequest {
  static constexpr std::uint32_t kPeerUrls = 1, kIsLearner = 2;
};
struct MemberRemoveRequest {
  static constexpr std::uint32_t kId = 1;
};
struct MemberUpdateRequest {
  static constexpr std::uint32_t kId = 1, kPeerUrls = 2;
};
struct Permission {
  static constexpr std::uint32_t kPermType = 1, kKey = 2, kRangeEnd = 3;
};
struct PutRequest {
  static constexpr std::uint32_t kKey = 1, kValue = 2, kLease = 3, kPrevKv = 4, kIgnoreValue = 5, kIgnoreLease = 6;
};
struct PutResponse {
  static constexpr std::uint32_t kPrevKv = 2;
};
struct RangeRequest {
  static constexpr std::uint32_t kKey = 1, kRangeEnd = 2, kLimit = 3, kRevision = 4, kSortOrder = 5, kSortTarget = 6,
                                 kSerializable = 7, kKeysOnly = 8, kCountOnly = 9, kMinModRevision = 10,
                                 kMaxModRevision = 11, kMinCreateRevision = 12, kMaxCreateRevision = 13;
};
struct RangeResponse {
  static constexpr std::uint32_t kHeader = 1, kKvs = 2, kMore = 3, kCount = 4;
};
struct RequestOp {
  static constexpr std::uint32_t kRequestRange = 1, kRequestPut = 2, kRequestDeleteRange = 3, kRequestTxn = 4;
};
struct ResponseHeader {
  static constexpr std::uint32_t kClusterId = 1, kMemberId = 2, kRevision = 3;
};
struct ResponseOp {
  static constexpr std::uint32_t kResponseRange = 1, kResponsePut = 2, kResponseDeleteRange = 3, kResponseTxn = 4;
};
struct TxnRequest {
  static constexpr std::uint32_t kCompare = 1, kSuccess = 2, kFailure = 3;
};
struct TxnResponse {
  static constexpr std::uint32_t kSucceeded = 2, kResponses = 3;
};
struct UserAddOptions {
  static constexpr std::uint32_t kNoPassword = 1;
};
struct WatchCancelRequest {
  static constexpr std::uint32_t kWatchId = 1;
};
struct WatchCreateRequest {
  static constexpr std::uint32_t kKey = 1, kRangeEnd = 2, kStartRevision = 3, kProgressNotify = 4, kFilters = 5,
                                 kPrevKv = 6, kWatchId = 7, kFragment = 8;
};

}  // namespace quorate::etcd::wire::numbers
