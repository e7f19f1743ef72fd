// Applies arbitrary requests that pass the service's checks to the etcd store. Every member applies them, so one failed
// assertion would stop the whole cluster. After a restart the store must have the same state.
//
// Input: requests, each prefixed by a byte with its etcd::store::CommandKind; 0 is a RangeRequest.

#include "etcd/auth/auth_state.h"
#include "etcd/store/store_world_for_test.h"
#include "etcd/store/validate.h"
#include "target.h"

namespace quorate::fuzz::etcd_store {

using etcd::store::CommandKind;

constexpr std::uint32_t kMaxTxnOps = 128;

void apply_command(etcd::store::test::World& world, CommandKind kind, ByteView request) {
  const auto run_unless = [&](etcd::store::Failure failure) {
    if (failure == etcd::store::Failure::none) {
      world.run(kind, request);
    }
  };
  etcd::wire::RangeRequest range;
  etcd::wire::CompactionRequest compaction;
  etcd::wire::LeaseGrantRequest grant;
  etcd::wire::LeaseRevokeRequest revoke;
  if (kind == CommandKind::put) {
    run_unless(etcd::store::validate_put(request));
  } else if (kind == CommandKind::delete_range) {
    run_unless(etcd::store::validate_delete_range(request));
  } else if (kind == CommandKind::txn) {
    const etcd::store::Failure failure = etcd::store::validate_txn(request, kMaxTxnOps);
    if (failure == etcd::store::Failure::none && etcd::store::classify_txn(request) != etcd::store::TxnClass::write) {
      world.read_txn(text(request));
    } else {
      run_unless(failure);
    }
  } else if (kind == CommandKind::compact && etcd::wire::read_request(request, compaction)) {
    world.compact(compaction.revision);
    world.hash_kv(0);
  } else if (kind == CommandKind::lease_grant && etcd::wire::read_request(request, grant) && grant.id != 0) {
    world.grant(grant.id, grant.ttl);
  } else if (kind == CommandKind::lease_revoke && etcd::wire::read_request(request, revoke)) {
    world.revoke(revoke.id);
  } else if (kind == CommandKind::auth && etcd::store::first_version_of(std::to_underlying(kind), request)) {
    world.run(kind, request);
  } else if (etcd::store::validate_range(request) == etcd::store::Failure::none &&
             etcd::wire::read_request(request, range)) {
    world.range(range);
  }
}

void run(ByteView input) {
  etcd::store::test::World world;
  world.work = 1 + input.size() % 16;
  for (const Buffer& part : split(input)) {
    apply_command(world, static_cast<CommandKind>(tag_of(part.view())), part.view().substr(1));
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
    return tagged(std::to_underlying(kind), etcd::wire::encode_request(request).view());
  };
  const etcd::wire::PutRequest put{.key = "a", .value = "1", .lease = 7, .prev_kv = true};
  const etcd::wire::RangeRequest range{.key = "a", .range_end = "z", .limit = 1, .revision = 2};
  const etcd::wire::DeleteRangeRequest erase{.key = "b", .range_end = "z", .prev_kv = true};
  const etcd::store::test::TxnBuilder nested =
      etcd::store::test::TxnBuilder().compare_value(0, "a", "1").range(true, range);
  const std::string txn = etcd::store::test::TxnBuilder()
                              .compare(0, 1, "a", 0, "c")
                              .put(true, put)
                              .txn(true, nested)
                              .erase(false, erase)
                              .bytes;
  const auto of_user = [](etcd::auth::Operation operation) {
    return tagged(std::to_underlying(CommandKind::auth),
                  tagged(std::to_underlying(operation),
                         etcd::store::test::field(1, "root") + etcd::store::test::field(2, "root")));
  };
  return {
      join({of(CommandKind::lease_grant, etcd::wire::LeaseGrantRequest{.ttl = 5, .id = 7}), of(CommandKind::put, put),
            of(CommandKind::put, etcd::wire::PutRequest{.key = "b"}), tagged(std::to_underlying(CommandKind::txn), txn),
            of(CommandKind{}, range), of(CommandKind::delete_range, erase),
            of(CommandKind::compact, etcd::wire::CompactionRequest{.revision = 3}),
            of(CommandKind::lease_revoke, etcd::wire::LeaseRevokeRequest{.id = 7})}),
      join({of_user(etcd::auth::Operation::user_add), of_user(etcd::auth::Operation::role_add)})};
}

const Target kTarget("etcd_store", seeds, run);

}  // namespace quorate::fuzz::etcd_store
