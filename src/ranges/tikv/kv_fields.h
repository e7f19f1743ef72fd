#pragma once
// The field numbers of TiKV's messages, with the names of kvproto's schemas. Fields that are neither read nor written
// are left out.

#include <cstdint>

namespace quorate::ranges::tikv {

namespace kvrpcpb {

/// The fields that all requests share, if they have them.
struct AnyRequest {
  static constexpr std::uint32_t kContext = 1, kKey = 2, kTxnFile = 100;
};
/// The fields that all responses share, if they have them.
struct AnyResponse {
  static constexpr std::uint32_t kRegionError = 1, kError = 2;
};
struct AlreadyExist {
  static constexpr std::uint32_t kKey = 1;
};
struct AssertionFailed {
  static constexpr std::uint32_t kStartTs = 1, kKey = 2, kAssertion = 3, kExistingStartTs = 4, kExistingCommitTs = 5;
};
struct BatchGetRequest {
  static constexpr std::uint32_t kKeys = 2;
};
struct BatchGetResponse {
  static constexpr std::uint32_t kError = 5;
};
struct BatchRollbackRequest {
  static constexpr std::uint32_t kStartVersion = 2, kKeys = 3;
};
struct CheckSecondaryLocksRequest {
  static constexpr std::uint32_t kKeys = 2, kStartVersion = 3;
};
struct CheckSecondaryLocksResponse {
  static constexpr std::uint32_t kLocks = 3, kCommitTs = 4;
};
struct CheckTxnStatusRequest {
  static constexpr std::uint32_t kPrimaryKey = 2, kLockTs = 3, kCallerStartTs = 4, kCurrentTs = 5,
                                 kRollbackIfNotExist = 6, kForceSyncCommit = 7, kResolvingPessimisticLock = 8,
                                 kVerifyIsPrimary = 9;
};
struct CheckTxnStatusResponse {
  static constexpr std::uint32_t kLockTtl = 3, kCommitVersion = 4, kAction = 5, kLockInfo = 6;
};
struct CleanupRequest {
  static constexpr std::uint32_t kKey = 2, kStartVersion = 3, kCurrentTs = 4;
};
struct CommitRequest {
  static constexpr std::uint32_t kStartVersion = 2, kKeys = 3, kCommitVersion = 4;
};
/// Also CleanupResponse.
struct CommitResponse {
  static constexpr std::uint32_t kCommitVersion = 3;
};
struct CommitTsExpired {
  static constexpr std::uint32_t kStartTs = 1, kAttemptedCommitTs = 2, kKey = 3, kMinCommitTs = 4;
};
struct Context {
  static constexpr std::uint32_t kRegionId = 1, kRegionEpoch = 2, kPeer = 3, kIsolationLevel = 7, kReplicaRead = 12,
                                 kResolvedLocks = 13, kStaleRead = 17, kApiVersion = 21, kCommittedLocks = 22,
                                 kClusterId = 35;
};
struct Deadlock {
  static constexpr std::uint32_t kLockTs = 1, kLockKey = 2, kWaitChain = 4, kDeadlockKey = 5;
};
struct DeleteRangeRequest {
  static constexpr std::uint32_t kStartKey = 2, kEndKey = 3, kNotifyOnly = 4;
};
struct ForUpdateTSConstraint {
  static constexpr std::uint32_t kIndex = 1, kExpectedForUpdateTs = 2;
};
/// Also BatchGetRequest.
struct GetRequest {
  static constexpr std::uint32_t kVersion = 3, kNeedCommitTs = 4;
};
struct GetResponse {
  static constexpr std::uint32_t kValue = 3, kNotFound = 4, kCommitTs = 7;
};
struct KeyError {
  static constexpr std::uint32_t kLocked = 1, kRetryable = 2, kAbort = 3, kConflict = 4, kAlreadyExist = 5,
                                 kDeadlock = 6, kCommitTsExpired = 7, kTxnNotFound = 8, kAssertionFailed = 10,
                                 kPrimaryMismatch = 11;
};
/// Also pdpb.KeyRange.
struct KeyRange {
  static constexpr std::uint32_t kStartKey = 1, kEndKey = 2;
};
struct KvPair {
  static constexpr std::uint32_t kError = 1, kKey = 2, kValue = 3, kCommitTs = 4;
};
struct LockInfo {
  static constexpr std::uint32_t kPrimaryLock = 1, kLockVersion = 2, kKey = 3, kLockTtl = 4, kTxnSize = 5,
                                 kLockType = 6, kLockForUpdateTs = 7, kUseAsyncCommit = 8, kMinCommitTs = 9,
                                 kSecondaries = 10;
};
struct Mutation {
  static constexpr std::uint32_t kOp = 1, kKey = 2, kValue = 3, kAssertion = 4;
};
/// The responses to scans and batch gets.
struct PairsResponse {
  static constexpr std::uint32_t kPairs = 2;
};
struct PessimisticLockRequest {
  static constexpr std::uint32_t kMutations = 2, kPrimaryLock = 3, kStartVersion = 4, kLockTtl = 5, kForUpdateTs = 6,
                                 kWaitTimeout = 8, kForce = 9, kReturnValues = 10, kMinCommitTs = 11,
                                 kCheckExistence = 12, kLockOnlyIfExists = 13, kWakeUpMode = 14;
};
struct PessimisticLockResponse {
  static constexpr std::uint32_t kValues = 5, kNotFounds = 6;
};
struct PessimisticRollbackRequest {
  static constexpr std::uint32_t kStartVersion = 2, kForUpdateTs = 3, kKeys = 4;
};
struct PrewriteRequest {
  static constexpr std::uint32_t kMutations = 2, kPrimaryLock = 3, kStartVersion = 4, kLockTtl = 5,
                                 kPessimisticActions = 7, kTxnSize = 8, kForUpdateTs = 9, kMinCommitTs = 10,
                                 kUseAsyncCommit = 11, kSecondaries = 12, kTryOnePc = 13, kMaxCommitTs = 14,
                                 kAssertionLevel = 15, kForUpdateTsConstraints = 16;
};
struct PrewriteResponse {
  static constexpr std::uint32_t kErrors = 2, kMinCommitTs = 3, kOnePcCommitTs = 4;
};
struct PrimaryMismatch {
  static constexpr std::uint32_t kLockInfo = 1;
};
struct RawBatchDeleteRequest {
  static constexpr std::uint32_t kKeys = 2;
};
struct RawBatchGetRequest {
  static constexpr std::uint32_t kKeys = 2;
};
struct RawBatchPutRequest {
  static constexpr std::uint32_t kPairs = 2, kCf = 3, kTtl = 4, kTtls = 6;
};
struct RawCASRequest {
  static constexpr std::uint32_t kKey = 2, kValue = 3, kPreviousNotExist = 4, kPreviousValue = 5, kCf = 6, kTtl = 7,
                                 kDelete = 8;
};
struct RawCASResponse {
  static constexpr std::uint32_t kSucceed = 3, kPreviousNotExist = 4, kPreviousValue = 5;
};
struct RawChecksumRequest {
  static constexpr std::uint32_t kAlgorithm = 2, kRanges = 3;
};
struct RawChecksumResponse {
  static constexpr std::uint32_t kChecksum = 3, kTotalKvs = 4, kTotalBytes = 5;
};
struct RawDeleteRangeRequest {
  static constexpr std::uint32_t kStartKey = 2, kEndKey = 3, kCf = 4;
};
struct RawGetKeyTTLResponse {
  static constexpr std::uint32_t kTtl = 3, kNotFound = 4;
};
struct RawGetRequest {
  static constexpr std::uint32_t kCf = 3;
};
struct RawGetResponse {
  static constexpr std::uint32_t kValue = 3, kNotFound = 4;
};
struct RawPutRequest {
  static constexpr std::uint32_t kKey = 2, kValue = 3, kCf = 4, kTtl = 5;
};
struct RawScanRequest {
  static constexpr std::uint32_t kStartKey = 2, kLimit = 3, kKeyOnly = 4, kCf = 5, kReverse = 6, kEndKey = 7;
};
struct ResolveLockRequest {
  static constexpr std::uint32_t kStartVersion = 2, kCommitVersion = 3, kTxnInfos = 4, kKeys = 5;
};
struct ScanLockRequest {
  static constexpr std::uint32_t kMaxVersion = 2, kStartKey = 3, kLimit = 4, kEndKey = 5;
};
struct ScanLockResponse {
  static constexpr std::uint32_t kLocks = 3;
};
struct ScanRequest {
  static constexpr std::uint32_t kStartKey = 2, kLimit = 3, kVersion = 4, kKeyOnly = 5, kReverse = 6, kEndKey = 7,
                                 kSampleStep = 8;
};
struct ScanResponse {
  static constexpr std::uint32_t kError = 3;
};
struct SplitRegionRequest {
  static constexpr std::uint32_t kSplitKey = 2, kSplitKeys = 3, kIsRawKv = 4;
};
struct SplitRegionResponse {
  static constexpr std::uint32_t kRegions = 4;
};
struct TxnHeartBeatRequest {
  static constexpr std::uint32_t kPrimaryLock = 2, kStartVersion = 3, kAdviseLockTtl = 4, kMinCommitTs = 5;
};
struct TxnHeartBeatResponse {
  static constexpr std::uint32_t kLockTtl = 3;
};
struct TxnInfo {
  static constexpr std::uint32_t kTxn = 1, kStatus = 2, kIsTxnFile = 100;
};
struct TxnNotFound {
  static constexpr std::uint32_t kStartTs = 1, kPrimaryKey = 2;
};
struct UnsafeDestroyRangeRequest {
  static constexpr std::uint32_t kContext = 1, kStartKey = 2, kEndKey = 3;
};
/// From deadlock.proto.
struct WaitForEntry {
  static constexpr std::uint32_t kTxn = 1, kWaitForTxn = 2, kKey = 4;
};
struct WriteConflict {
  static constexpr std::uint32_t kStartTs = 1, kConflictTs = 2, kKey = 3, kPrimary = 4, kConflictCommitTs = 5,
                                 kReason = 6;
};

}  // namespace kvrpcpb

namespace tikvpb {

struct BatchCommandsEmptyRequest {
  static constexpr std::uint32_t kTestId = 1;
};
struct BatchCommandsEmptyResponse {
  static constexpr std::uint32_t kTestId = 1;
};
struct BatchCommandsRequest {
  static constexpr std::uint32_t kRequests = 1, kRequestIds = 2;
};
struct BatchCommandsResponse {
  static constexpr std::uint32_t kResponses = 1, kRequestIds = 2;
};
/// coprocessor.Response.
struct CoprocessorResponse {
  static constexpr std::uint32_t kRegionError = 2;
};

}  // namespace tikvpb

namespace metapb {

struct Peer {
  static constexpr std::uint32_t kId = 1, kStoreId = 2, kRole = 3;
};
struct Region {
  static constexpr std::uint32_t kId = 1, kStartKey = 2, kEndKey = 3, kRegionEpoch = 4, kPeers = 5;
};
struct RegionEpoch {
  static constexpr std::uint32_t kConfVer = 1, kVersion = 2;
};
struct Store {
  static constexpr std::uint32_t kId = 1, kAddress = 2, kLabels = 4, kVersion = 5, kStatusAddress = 7, kNodeState = 13;
};
struct StoreLabel {
  static constexpr std::uint32_t kKey = 1, kValue = 2;
};

}  // namespace metapb

namespace errorpb {

struct DiskFull {
  static constexpr std::uint32_t kStoreId = 1, kReason = 2;
};
struct EpochNotMatch {
  static constexpr std::uint32_t kCurrentRegions = 1;
};
struct Error {
  static constexpr std::uint32_t kMessage = 1, kNotLeader = 2, kRegionNotFound = 3, kKeyNotInRegion = 4,
                                 kEpochNotMatch = 5, kStaleCommand = 7, kStoreNotMatch = 8, kRaftEntryTooLarge = 9,
                                 kReadIndexNotReady = 11, kProposalInMergingMode = 12, kDiskFull = 15;
};
struct KeyNotInRegion {
  static constexpr std::uint32_t kKey = 1, kRegionId = 2, kStartKey = 3, kEndKey = 4;
};
struct NotLeader {
  static constexpr std::uint32_t kRegionId = 1, kLeader = 2;
};
struct ProposalInMergingMode {
  static constexpr std::uint32_t kRegionId = 1;
};
struct ReadIndexNotReady {
  static constexpr std::uint32_t kReason = 1, kRegionId = 2;
};
struct RegionNotFound {
  static constexpr std::uint32_t kRegionId = 1;
};
struct StoreNotMatch {
  static constexpr std::uint32_t kRequestStoreId = 1, kActualStoreId = 2;
};

}  // namespace errorpb

}  // namespace quorate::ranges::tikv
