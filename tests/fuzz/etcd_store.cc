// Executes any requests that pass the service's checks on etcd's store. Every member executes them, so one failed
// assertion would stop all. After a restart the store must have the same state.
//
// Input: requests, each after a byte with its kv::CommandKind; 0 is a RangeRequest.

#include "etcd/auth/auth_state.h"
#include "etcd/store/store_world_for_test.h"
#include "etcd/store/validate.h"
#include "target.h"

namespace quorate::fuzz::etcd_store {

using kv::CommandKind;

constexpr std::uint32_t kMaxTxnOps = 128;

void execute(kv::test::World& world, CommandKind kind, ByteView request) {
  const auto run_unless = [&](kv::Failure failure) {
    if (failure == kv::Failure::none) {
      world.run(kind, request);
    }
  };
  codec::RangeRequest range;
  codec::CompactionRequest compaction;
  codec::LeaseGrantRequest grant;
  codec::LeaseRevokeRequest revoke;
  if (kind == CommandKind::put) {
    run_unless(kv::validate_put(request));
  } else if (kind == CommandKind::delete_range) {
    run_unless(kv::validate_delete_range(request));
  } else if (kind == CommandKind::txn) {
    const kv::Failure failure = kv::validate_txn(request, kMaxTxnOps);
    if (failure == kv::Failure::none && kv::classify_txn(request) != kv::TxnClass::write) {
      world.read_txn(text(request));
    } else {
      run_unless(failure);
    }
  } else if (kind == CommandKind::compact && codec::read_request(request, compaction)) {
    world.compact(compaction.revision);
    world.hash_kv(0);
  } else if (kind == CommandKind::lease_grant && codec::read_request(request, grant) && grant.id != 0) {
    world.grant(grant.id, grant.ttl);
  } else if (kind == CommandKind::lease_revoke && codec::read_request(request, revoke)) {
    world.revoke(revoke.id);
  } else if (kind == CommandKind::auth && kv::first_version_of(std::to_underlying(kind), request)) {
    world.run(kind, request);
  } else if (kv::validate_range(request) == kv::Failure::none && codec::read_request(request, range)) {
    world.range(range);
  }
}

void run(ByteView input) {
  kv::test::World world;
  world.work = 1 + input.size() % 16;
  for (const Buffer& part : split(input)) {
    execute(world, static_cast<CommandKind>(tag_of(part.view())), part.view().substr(1));
  }
  while (world.step(100)) {
  }
  world.collect_all();
  const std::uint64_t before = world.state_hash();
  world.start();
  QUORATE_ASSERT(world.state_hash() == before, "a restart changes nothing");
}

Seeds seeds() {
  const auto of = [](CommandKind kind, const auto& request) {
    return tagged(std::to_underlying(kind), codec::encode_request(request).view());
  };
  const codec::PutRequest put{.key = "a", .value = "1", .lease = 7, .prev_kv = true};
  const codec::RangeRequest range{.key = "a", .range_end = "z", .limit = 1, .revision = 2};
  const codec::DeleteRangeRequest erase{.key = "b", .range_end = "z", .prev_kv = true};
  const kv::test::TxnBuilder nested = kv::test::TxnBuilder().compare_value(0, "a", "1").range(true, range);
  const std::string txn =
      kv::test::TxnBuilder().compare(0, 1, "a", 0, "c").put(true, put).txn(true, nested).erase(false, erase).bytes;
  const auto of_user = [](auth::Operation operation) {
    return tagged(std::to_underlying(CommandKind::auth),
                  tagged(std::to_underlying(operation), kv::test::field(1, "root") + kv::test::field(2, "root")));
  };
  return {join({of(CommandKind::lease_grant, codec::LeaseGrantRequest{.ttl = 5, .id = 7}), of(CommandKind::put, put),
                of(CommandKind::put, codec::PutRequest{.key = "b"}), tagged(std::to_underlying(CommandKind::txn), txn),
                of(CommandKind{}, range), of(CommandKind::delete_range, erase),
                of(CommandKind::compact, codec::CompactionRequest{.revision = 3}),
                of(CommandKind::lease_revoke, codec::LeaseRevokeRequest{.id = 7})}),
          join({of_user(auth::Operation::user_add), of_user(auth::Operation::role_add)})};
}

const Target kTarget("etcd_store", seeds, run);

}  // namespace quorate::fuzz::etcd_store
