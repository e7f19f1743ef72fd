#pragma once
// The field numbers of PD's messages, with the names of kvproto's schemas, and of the few messages of etcd that PD also
// serves. Fields that are neither read nor written are left out.

#include <cstdint>

namespace quorate::ranges::tikv {

namespace pdpb {

struct AnyRequest {
  static constexpr std::uint32_t kHeader = 1;
};
struct AnyResponse {
  static constexpr std::uint32_t kHeader = 1;
};
/// AdvanceTxnSafePointRequest and AdvanceGCSafePointRequest. GetGCStateRequest has the same scope.
struct AdvanceSafePointRequest {
  static constexpr std::uint32_t kKeyspaceScope = 2, kTarget = 3;
};
/// AdvanceTxnSafePointResponse and AdvanceGCSafePointResponse.
struct AdvanceSafePointResponse {
  static constexpr std::uint32_t kOldSafePoint = 2, kNewSafePoint = 3, kBlockerDescription = 4;
};
struct BatchScanRegionsRequest {
  static constexpr std::uint32_t kRanges = 3, kLimit = 4;
};
struct BatchScanRegionsResponse {
  static constexpr std::uint32_t kRegions = 2;
};
struct Error {
  static constexpr std::uint32_t kType = 1, kMessage = 2;
};
struct GCBarrierInfo {
  static constexpr std::uint32_t kBarrierId = 1, kBarrierTs = 2, kTtlSeconds = 3;
};
/// The responses to the calls that set or delete a barrier.
struct GCBarrierResponse {
  static constexpr std::uint32_t kBarrierInfo = 2;
};
struct GCState {
  static constexpr std::uint32_t kKeyspaceScope = 1, kTxnSafePoint = 3, kGcSafePoint = 4, kGcBarriers = 5;
};
struct GetAllKeyspacesGCStatesRequest {
  static constexpr std::uint32_t kExcludeGcBarriers = 2, kExcludeGlobalGcBarriers = 3;
};
struct GetAllKeyspacesGCStatesResponse {
  static constexpr std::uint32_t kGcStates = 2, kGlobalGcBarriers = 3;
};
struct GetAllStoresResponse {
  static constexpr std::uint32_t kStores = 2;
};
struct GetClusterInfoResponse {
  static constexpr std::uint32_t kServiceModes = 2;
};
struct GetGCSafePointResponse {
  static constexpr std::uint32_t kSafePoint = 2;
};
struct GetGCStateRequest {
  static constexpr std::uint32_t kExcludeGcBarriers = 3, kIncludeGlobalGcBarriers = 4;
};
struct GetGCStateResponse {
  static constexpr std::uint32_t kGcState = 2, kGlobalGcBarriers = 3;
};
struct GetMembersResponse {
  static constexpr std::uint32_t kMembers = 2, kLeader = 3, kEtcdLeader = 4;
};
struct GetOperatorResponse {
  static constexpr std::uint32_t kRegionId = 2, kDesc = 3;
};
struct GetRegionByIDRequest {
  static constexpr std::uint32_t kRegionId = 2;
};
struct GetRegionRequest {
  static constexpr std::uint32_t kRegionKey = 2;
};
struct GetRegionResponse {
  static constexpr std::uint32_t kRegion = 2, kLeader = 3;
};
struct GetStoreResponse {
  static constexpr std::uint32_t kStore = 2;
};
struct GlobalGCBarriersInfo {
  static constexpr std::uint32_t kBarriers = 1;
};
struct KeyspaceScope {
  static constexpr std::uint32_t kKeyspaceId = 1;
};
struct Member {
  static constexpr std::uint32_t kName = 1, kMemberId = 2, kPeerUrls = 3, kClientUrls = 4;
};
struct QueryRegionRequest {
  static constexpr std::uint32_t kIds = 3, kKeys = 4, kPrevKeys = 5;
};
struct QueryRegionResponse {
  static constexpr std::uint32_t kKeyIdMap = 2, kPrevKeyIdMap = 3, kRegionsById = 4;
};
struct Region {
  static constexpr std::uint32_t kRegion = 1, kLeader = 2;
};
/// An entry of the map in QueryRegionResponse.
struct RegionsByIdEntry {
  static constexpr std::uint32_t kKey = 1, kValue = 2;
};
struct RequestHeader {
  static constexpr std::uint32_t kClusterId = 1;
};
struct ResponseHeader {
  static constexpr std::uint32_t kClusterId = 1, kError = 2;
};
struct ScanRegionsRequest {
  static constexpr std::uint32_t kStartKey = 2, kLimit = 3, kEndKey = 4;
};
struct ScanRegionsResponse {
  static constexpr std::uint32_t kRegionMetas = 2, kLeaders = 3, kRegions = 4;
};
struct ScatterRegionResponse {
  static constexpr std::uint32_t kFinishedPercentage = 2;
};
/// DeleteGCBarrierRequest begins with the same fields.
struct SetGCBarrierRequest {
  static constexpr std::uint32_t kKeyspaceScope = 2, kBarrierId = 3, kBarrierTs = 4, kTtlSeconds = 5;
};
/// DeleteGlobalGCBarrierRequest begins with the same field.
struct SetGlobalGCBarrierRequest {
  static constexpr std::uint32_t kBarrierId = 2, kBarrierTs = 3, kTtlSeconds = 4;
};
struct SplitAndScatterRegionsResponse {
  static constexpr std::uint32_t kScatterFinishedPercentage = 3, kRegionsId = 4;
};
struct SplitRegionsRequest {
  static constexpr std::uint32_t kSplitKeys = 2;
};
struct SplitRegionsResponse {
  static constexpr std::uint32_t kFinishedPercentage = 2, kRegionsId = 3;
};
struct Timestamp {
  static constexpr std::uint32_t kPhysical = 1, kLogical = 2;
};
struct TsoRequest {
  static constexpr std::uint32_t kCount = 2, kDcLocation = 3;
};
struct TsoResponse {
  static constexpr std::uint32_t kCount = 2, kTimestamp = 3;
};
struct UpdateGCSafePointRequest {
  static constexpr std::uint32_t kSafePoint = 2;
};
struct UpdateGCSafePointResponse {
  static constexpr std::uint32_t kNewSafePoint = 2;
};
struct UpdateServiceGCSafePointRequest {
  static constexpr std::uint32_t kServiceId = 2, kTtl = 3, kSafePoint = 4;
};
struct UpdateServiceGCSafePointResponse {
  static constexpr std::uint32_t kServiceId = 2, kTtl = 3, kMinSafePoint = 4;
};

}  // namespace pdpb

namespace etcdpb {

struct KeyValue {
  static constexpr std::uint32_t kKey = 1, kValue = 5;
};
struct Member {
  static constexpr std::uint32_t kId = 1, kName = 2, kPeerUrls = 3, kClientUrls = 4;
};
struct MemberListResponse {
  static constexpr std::uint32_t kMembers = 2;
};
struct PutRequest {
  static constexpr std::uint32_t kValue = 2;
};
struct RangeRequest {
  static constexpr std::uint32_t kKey = 1, kRangeEnd = 2;
};
struct RangeResponse {
  static constexpr std::uint32_t kKvs = 2, kCount = 4;
};

}  // namespace etcdpb

}  // namespace quorate::ranges::tikv
