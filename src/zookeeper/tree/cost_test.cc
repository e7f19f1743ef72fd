// Short requests do not cause large records, and costly ones fail as a whole.

#include <map>
#include <random>
#include <set>

#include <gtest/gtest.h>

#include "group/state_machine/state_view.h"
#include "simulator/fakes/heap_peak_for_test.h"
#include "zookeeper/tree/store_world_for_test.h"

namespace quorate::zookeeper::tree::test {
namespace {

constexpr Cost kSmallBudget{.work = 8U << 10, .bytes = 64U << 10};
constexpr std::uint64_t kLoggedBudget = PackedBudget::pack(kSmallBudget);

Acl long_acl(std::uint64_t variant) {
  return {kOpen.front(), {1, {"digest", std::string(5000, 'u') + ":" + std::to_string(variant)}}};
}

struct SavedRecords {
  std::map<std::string, std::string> compared;
  std::size_t bytes = 0;
  std::size_t acls = 0;
};

SavedRecords saved_records(World& world) {
  const auto view = std::make_shared<group::StateView>();
  world.store->open_view(view);
  world.save(world.store->applied());
  const group::RecordSpace space{GroupId(1), world.generation};
  SavedRecords saved;
  for (const auto at = world.records.scan(space.first().view(), space.end_key().view()); at->valid(); at->next()) {
    const ByteView key = at->key().substr(group::kSpaceBytes);
    ByteView value = at->value();
    saved.bytes += value.size();
    saved.acls += key.front() == std::to_underlying(RecordKind::acl) ? 1 : 0;
    if (!view->name_of(key, value).empty()) {
      saved.compared.emplace(key, value);
    }
  }
  return saved;
}

TEST(ZnodeCost, ALongAclIsStoredOnceAndComparesEqualToItsInlineForm) {
  World shared;
  World old;
  Client client = shared.connect();
  Client old_client = old.connect();
  const auto write = [&](Operation operation, const std::string& body, std::uint64_t budget = kLoggedBudget) {
    shared.write(client, operation, body, budget);
    old.write(old_client, operation, body, 0);
  };
  constexpr int kNodes = 40;
  std::mt19937_64 random(1);
  for (int i = 0; i < 1500; ++i) {
    const std::string path = "/" + std::to_string(random() % (i < 700 ? 3 : kNodes));
    const Acl acl = long_acl(random() % 3);
    const std::uint64_t budget = i < 50 ? 0 : kLoggedBudget;
    switch (random() % 5) {
      case 0: write(Operation::erase, erase_body(path), budget); break;
      case 1: write(Operation::set_acl, set_acl_body(path, acl), budget); break;
      case 2:
        write(Operation::multi,
              multi_body({{Operation::erase, erase_body(path)}, {Operation::set_data, set_data_body("/1", "x")}}),
              budget);
        break;
      default: write(Operation::create, create_body({.path = path, .acl = acl}), budget);
    }
    if (random() % 10 == 0) {
      ASSERT_EQ(saved_records(shared).compared, saved_records(old).compared) << i;
    }
    if (random() % 20 == 0) {
      shared.restart();
      ASSERT_EQ(shared.hash(), old.hash()) << i;
    }
  }
  EXPECT_LT(saved_records(shared).bytes, 20'000U);
  EXPECT_EQ(saved_records(old).acls, 0U) << "an older member could not read them";
  for (int i = 0; i < kNodes; ++i) {
    write(Operation::erase, erase_body("/" + std::to_string(i)));
  }
  EXPECT_EQ(saved_records(shared).acls, 0U);

  shared.create(client, {.path = "/a", .acl = long_acl(1)}, kLoggedBudget);
  old.create(old_client, {.path = "/a", .acl = long_acl(2)}, kLoggedBudget);
  EXPECT_NE(saved_records(shared).compared, saved_records(old).compared);
}

TEST(ZnodeCost, CostlyMultisStayWithinTheBudget) {
  std::mt19937_64 random(1);
  std::set<bool> results;
  for (int round = 0; round < 60; ++round) {
    World world;
    Client client = world.connect();
    world.create(client, {.path = "/a"}, kLoggedBudget);
    const std::string prefix = "/a/" + std::string(random() % 4 == 0 ? 500 : 1, 'n');
    const std::string data(random() % 4 == 0 ? 10'000 : 1, 'x');
    const Acl acl = random() % 2 == 0 ? long_acl(0) : kOpen;
    const std::uint64_t shape = random() % 5;
    std::vector<MultiOperation> operations;
    for (std::uint64_t i = 1 + random() % 200; i > 0; --i) {
      const std::string path = prefix + std::to_string(i);
      world.create(client, {.path = path, .data = data, .acl = acl}, kLoggedBudget);
      switch (shape) {
        case 0: operations = {{Operation::erase_recursive, erase_body("/a", 1000)}}; break;
        case 1: operations.emplace_back(Operation::erase, erase_body(path)); break;
        case 2: operations.emplace_back(Operation::create, create_body({.path = path + "/c"})); break;
        default: operations.emplace_back(Operation::set_data, set_data_body(path, "y"));
      }
    }
    world.save(world.store->applied());
    world.events.clear();
    const std::string body = multi_body(operations);
    const std::uint64_t allocated = fakes::heap_peak_of([&] {
      world.write(client, Operation::multi, body, kLoggedBudget);
      world.save(world.store->applied());
    });
    results.insert(world.events.empty());
    EXPECT_LT(allocated, 4 * kSmallBudget.bytes + 6 * body.size()) << round;
    EXPECT_LT(world.spent, kSmallBudget.work) << round;
  }
  EXPECT_EQ(results.size(), 2U) << "some succeed, and some fail";
}

TEST(ZnodeCost, ARecursiveDeletionAboveTheBudgetChangesNothing) {
  for (const Creation& child :
       {Creation{.path = "/a/" + std::string(1000, 'n')}, Creation{.path = "/a/n", .data = std::string(30'000, 'x')}}) {
    World world;
    Client client = world.connect();
    world.create(client, {.path = "/a"});
    for (int i = 0; i < 30; ++i) {
      world.create(client, {.path = child.path + std::to_string(i), .data = child.data});
    }
    const auto tree_hash = [&world] {
      Hasher hasher;
      world.store->tree().hash_into(hasher);
      return hasher.value();
    };
    const std::uint64_t before = tree_hash();
    const std::string body = erase_body("/a", 1000);
    EXPECT_EQ(world.write(client, Operation::erase_recursive, body, kLoggedBudget).error, ErrorCode::bad_arguments);
    const Reply multi =
        world.write(client, Operation::multi, multi_body({{Operation::erase_recursive, body}}), kLoggedBudget);
    EXPECT_EQ(multi_errors(multi.body.view()), std::vector{std::to_underlying(ErrorCode::bad_arguments)});
    EXPECT_EQ(tree_hash(), before);
    EXPECT_EQ(world.write(client, Operation::erase_recursive, body, 0).error, ErrorCode::ok) << "an old entry";
    EXPECT_FALSE(world.exists("/a"));
  }
}

TEST(ZnodeCost, TheChargeOfATreeIsWhatTheAllocatorReports) {
  if (!fakes::kMeasuresHeap) {
    GTEST_SKIP();
  }
  struct Shape {
    std::size_t data_bytes = 0;
    std::int64_t owner = 0;
    bool has_own_acl = false;
  };
  for (const Shape shape : {Shape{}, {.data_bytes = 100}, {.data_bytes = 2100}, {.owner = 7}, {.has_own_acl = true}}) {
    const std::int64_t before = fakes::heap_in_use_bytes();
    Tree tree;
    for (int i = 0; i < 30'000; ++i) {
      const std::string name = std::to_string(i);
      const Acl acl = shape.has_own_acl ? Acl{{31, {"digest", name + ":" + std::string(28, 'h')}}} : kOpen;
      tree.create(kRoot, "/" + name, std::string(shape.data_bytes, 'x'), tree.acls().use(acl), shape.owner, {});
      tree.finish();
    }
    const auto used = static_cast<double>(fakes::heap_in_use_bytes() - before);
    EXPECT_NEAR(static_cast<double>(tree.nodes().memory_bytes() + tree.acls().memory_bytes()) / used, 1,
                shape.has_own_acl ? 0.25 : 0.05)
        << shape.data_bytes << " " << shape.owner;
  }
}

/// A session whose 120 ephemeral nodes have 6 MB of paths.
struct LargeSession {
  LargeSession() {
    for (const char name : {'a', 'b', 'c'}) {
      world.create(other, {.path = parent(name)});
      for (int i = 0; i < 40; ++i) {
        world.create(owner, {.path = parent(name) + "/", .mode = CreateMode::ephemeral_sequential, .acl = long_acl(1)},
                     kLoggedBudget);
      }
    }
    world.save(world.store->applied());
    world.create(owner, {.path = "/unsaved", .mode = CreateMode::ephemeral});
  }
  static std::string parent(char name) { return "/" + std::string(50'000, name); }

  /// Ends the session in a batch with other writes. Then removes, restores and reuses its parents and paths.
  void end() {
    codec::Writer writes;
    append_write(writes, std::to_underlying(Operation::set_data), set_data_body("/", "before"));
    append_write(writes, std::to_underlying(Operation::close_session), {});
    world.work_units = 500;
    world.apply(CommandKind::write_batch, encode(WriteBatchCommand{owner.session, owner.connect_index,
                                                                   owner.sequence + 1, kNobody, writes.view()}));
    hash_at_end = world.hash();
    world.write(other, Operation::multi,
                multi_body({{Operation::erase, erase_body(parent('a'))},
                            {Operation::create, create_body({.path = "/x", .mode = CreateMode::ephemeral})},
                            {Operation::erase, erase_body("/missing")}}));
    world.write(other, Operation::erase, erase_body(parent('a')));
    world.create(other, {.path = parent('b') + "/0000000003"});
  }

  /// Returns the bytes of the keys.
  std::size_t save_one_batch() {
    env::RecordBatch batch;
    static_cast<void>(world.store->collect(world.store->applied(), batch));
    std::size_t bytes = 0;
    for (const env::RecordBatch::Op& op : batch.ops) {
      bytes += op.key.size();
    }
    EXPECT_TRUE(world.records.write(std::move(batch)).has_value());
    return bytes;
  }

  World world;
  Client owner = world.connect();
  Client other = world.connect();
  std::uint64_t hash_at_end = 0;
};

TEST(ZnodeCost, TheEndOfALargeSessionIsSavedInSlicesAndIsAtomicAcrossACrash) {
  LargeSession whole;
  whole.end();
  const auto records = saved_records(whole.world).compared;
  for (const int batches : {1, 3, 6, 7}) {
    LargeSession one;
    one.end();
    for (int i = 0; i < batches; ++i) {
      EXPECT_LT(one.save_one_batch(), 3U << 19);
    }
    ASSERT_EQ(one.world.store->has_partial_records(), batches < 7);
    if (batches < 7) {
      const auto log = std::exchange(one.world.log, {});
      one.world.restart();
      EXPECT_EQ(one.world.hash(), whole.hash_at_end) << "even without the log";
      EXPECT_FALSE(one.world.store->is_comparable());
      one.world.log = log;
    }
    one.world.restart();
    EXPECT_EQ(one.world.hash(), whole.world.hash()) << batches;
    const SavedRecords saved = saved_records(one.world);
    EXPECT_TRUE(saved.compared == records) << batches;
    EXPECT_EQ(saved.acls, 0U);
    one.world.restart();
    EXPECT_EQ(one.world.hash(), whole.world.hash()) << batches;
  }
}

TEST(ZnodeCost, TheEndOfALargeSessionCopiesNoPaths) {
  LargeSession one;
  one.world.keeps_events = false;
  EXPECT_LT(fakes::heap_peak_of([&] { one.world.end(one.owner); }), 500'000U);
}

TEST(ZnodeCost, ALongListHoldsLittleUntilItIsRead) {
  Tree tree;
  for (int i = 0; i < 20; ++i) {
    tree.create(kRoot, "/" + std::to_string(i) + std::string(100'000, 'n'), "", tree.acls().use(kOpen), 0, {});
  }
  const std::int64_t before = fakes::heap_in_use_bytes();
  const ReadResult list = execute_read(tree, Operation::get_children, read_body("/"), Caller({}), 0);
  EXPECT_NE(list.long_body, nullptr);
  EXPECT_LT(fakes::heap_in_use_bytes() - before, 10'000);
}

}  // namespace
}  // namespace quorate::zookeeper::tree::test
