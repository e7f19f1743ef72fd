// Applies arbitrary client requests to a range. Every replica applies them, so one failed assertion would stop them
// all.
// After a restart the range must pass through the same states.
//
// Input: one byte, whose lowest bit chooses a transactional range; then encoded requests.

#include "ranges/store/world_for_test.h"
#include "target.h"

namespace quorate::fuzz::range_store {

using namespace ranges;  // NOLINT(google-build-using-namespace)

/// All other requests are internal: the key space issues them only when their preconditions hold.
bool is_of_a_client(const Request& request) {
  const Operation& operation = request.operation;
  const auto is = [&operation]<class... Kinds>() { return (std::holds_alternative<Kinds>(operation) || ...); };
  return is.operator()<Get, Scan, Checksum, Put, Erase, EraseRange, CompareAndSwap, mvcc::Operation>() &&
         request.transactional<mvcc::FindGarbage>() == nullptr &&
         request.transactional<mvcc::RemoveGarbage>() == nullptr;
}

void run(ByteView input) {
  const RangeId range = ids_of(tag_of(input) % 2 == 0 ? KeySpaceKind::raw : KeySpaceKind::transactional).first;
  RangeWorld world(tag_of(input), RangeReader::kPageBytes, range);
  for (const Buffer& part : split(input.substr(1))) {
    const std::optional<Request> request = decode_request(part);
    if (request && is_of_a_client(*request) && validate(*request)) {
      (void)(request->is_read() ? world.read(range, request->operation) : world.apply(range, request->operation));
    }
  }
  world.collect(range);
  world.crash();
}

Seeds seeds() {
  const auto of = [](Operation operation) { return text(encode_request({RangeId(1), 1, std::move(operation)})); };
  const Buffer a = bytes_of("a");
  const Buffer b = bytes_of("b");
  const std::string prewrite = of(mvcc::Prewrite{.mutations = {{.key = a, .value = b}, {.key = b, .value = a}},
                                                 .primary = a,
                                                 .start_ts = 10,
                                                 .ttl_ms = 100,
                                                 .min_commit_ts = 11});
  const std::string commit = of(mvcc::Commit{{a, b}, 10, 20});
  const std::string lock = of(mvcc::PessimisticLock{
      .keys = {{a}}, .primary = a, .start_ts = 30, .for_update_ts = 31, .ttl_ms = 100, .returns_values = true});
  const std::string scan = of(mvcc::Scan{.snapshot = {40, {9}, {10}}, .limit = 5});
  return {tagged(0, join({of(Put{{{a, b, 5}, {b, a}}}), of(Get{{a, b}}), of(Scan{a, b, 5}), of(Checksum{a, b}),
                          of(CompareAndSwap{{a, a}, b}), of(Erase{{a}}), of(EraseRange{a, b})})),
          tagged(1, join({prewrite, scan, commit, of(mvcc::Get{{a}, {40}}), of(mvcc::EraseRange{a, b}), scan})),
          tagged(1, join({prewrite, of(mvcc::CheckTxnStatus{a, 10, 15, 16}), of(mvcc::TxnHeartbeat{a, 10, 200}),
                          of(mvcc::ScanLocks{.max_ts = 50}), of(mvcc::ResolveLock{{a, b}, {{10, 20}}}), scan})),
          tagged(1, join({prewrite, of(mvcc::Cleanup{a, 10}), of(mvcc::Rollback{{b}, 10}), commit, lock,
                          of(mvcc::PessimisticRollback{{a}, 30, 31}), of(mvcc::RaiseSafePoints{25, 20}), scan}))};
}

const Target kTarget("range_store", seeds, run);

}  // namespace quorate::fuzz::range_store
