// The API over a real service and store: what waits for client memory, what passes, and whether charges are true.

#include <gtest/gtest.h>

#include "etcd/api/server/api.h"
#include "etcd/election.pb.h"
#include "etcd/rpc.pb.h"
#include "etcd/service/cluster_for_test.h"
#include "etcd/service/cost/memory_estimate.h"
#include "etcd/store/range_scan.h"
#include "simulator/fakes/heap_in_use_for_test.h"

namespace quorate::etcd {
namespace {

/// Counts the bytes of its responses, and keeps none.
struct CountingCall final : rpc::Call {
  explicit CountingCall(const rpc::Method& the_method) : called(the_method) {}
  const rpc::Method& method() const override { return called; }
  std::string_view metadata(std::string_view) const override { return {}; }
  Instant deadline() const override { return Instant::max(); }
  void send(std::span<const Buffer> parts) override {
    for (const Buffer& part : parts) {
      add_part(part);
    }
  }
  void begin_message(std::size_t) override {}
  void add_part(Buffer part) override { bytes += part.size(); }
  std::size_t unsent_bytes() const override { return 0; }
  void pause_messages() override {}
  void resume_messages() override {}
  void finish(rpc::Code the_code, std::string_view) override { code = the_code; }

  const rpc::Method& called;
  std::size_t bytes = 0;
  std::optional<rpc::Code> code;
};

class BackPressureTest : public ::testing::Test {
 protected:
  using Account = rpc::ClientMemory::Account;
  static constexpr std::size_t kLarge = 100'000;
  static constexpr std::size_t kMaxPendingBytes = 10 * kLarge;

  BackPressureTest() {
    memory.set_max_write_bytes(kMaxPendingBytes / 4);
    cluster.elect(1);
    cluster.wait_for_catch_up(1);
  }
  void run() { cluster.pass(std::chrono::milliseconds(100)); }
  void fill(int count, std::size_t value_bytes) {
    for (int i = 0; i < count; ++i) {
      cluster.put(1, "k" + std::to_string(i), std::string(value_bytes, 'v'));
      cluster.pass(std::chrono::milliseconds(1));
    }
  }
  CountingCall& call(const std::string& method, Buffer request) {
    CountingCall& made = calls.emplace_back(*api.find("/etcdserverpb." + method));
    api.on_call(made);
    api.on_message(made, std::move(request));
    return made;
  }
  CountingCall& range(const wire::RangeRequest& request) { return call("KV/Range", encode_request(request)); }
  CountingCall& put(const wire::PutRequest& request) { return call("KV/Put", encode_request(request)); }
  static Buffer watch_request(const std::string& key, const std::string& end = {}) {
    etcdserverpb::WatchRequest request;
    request.mutable_create_request()->set_key(key);
    request.mutable_create_request()->set_range_end(end);
    return Buffer::adopt(request.SerializeAsString());
  }
  static void expect_true_charge(std::uint64_t charged, std::uint64_t allocated) {
    if (fakes::kMeasuresHeap) {
      EXPECT_NEAR(static_cast<double>(charged) / static_cast<double>(allocated), 1, 0.2)
          << charged << " for " << allocated;
    }
  }

  test::Cluster cluster{1, KvConfig{{.max_pending_bytes = kMaxPendingBytes}}};
  rpc::ClientMemory memory{64U << 20, cluster.loop, cluster.loop, [](std::string_view, std::size_t) {}};
  admission::Admission admission{cluster.loop, cluster.loop, &memory};
  std::deque<CountingCall> calls;
  std::vector<service::OperatorCall::Done> checks;
  const service::OperatorCall check{.needs_root = false,
                                    .serve = [this](const Buffer&, auto done) { checks.push_back(std::move(done)); }};
  Api api{{.operator_calls = {{"check", check}}, .client_memory = &memory, .admission = &admission},
          *cluster[1].service,
          cluster.loop,
          cluster.loop};
};

TEST_F(BackPressureTest, LargeResponsesWaitAndSmallOnesPass) {
  fill(20, kLarge);
  const CountingCall& large_watch = call("Watch/Watch", watch_request("k3"));
  const CountingCall& small_watch = call("Watch/Watch", watch_request("small"));
  const CountingCall& admitted = range({.key = "k0"});  // waits for its ReadIndex
  rpc::ClientMemory::Charge others(&memory, Account::responses);
  others.set(memory.limit_bytes());
  const CountingCall& list = range({.key = "k", .range_end = "l"});
  const CountingCall& swap = put({.key = "k1", .prev_kv = true});
  CountingCall& cancelled = put({.key = "k2", .prev_kv = true});
  put({.key = "k3", .value = std::string(kLarge, 'w')});
  put({.key = "small", .value = std::string(1000, 'w')});
  const CountingCall& probe = range({.key = "health"});
  cluster.pass(std::chrono::seconds(10));
  EXPECT_EQ(probe.code, rpc::Code::ok);
  EXPECT_GT(small_watch.bytes, 1000U);
  for (const CountingCall* waiting : {&large_watch, &admitted, &list, &swap}) {
    EXPECT_LT(waiting->bytes, 100U) << waiting->called.path;
  }
  api.on_call_gone(cancelled);
  others.set(0);
  run();
  for (const CountingCall* served : {&large_watch, &admitted, &list, &swap}) {
    EXPECT_GT(served->bytes, kLarge) << served->called.path;
  }
  EXPECT_GT(cluster[1].store->record_bytes("k2"), kLarge);
  EXPECT_EQ(memory.bytes(), memory.bytes(Account::kept));
}

TEST_F(BackPressureTest, AReadThatIsSmallForTheOverdraftPassesThoseThatWait) {
  fill(1, 5 * kLarge);
  cluster.put(1, "small", std::string(5000, 'v'));
  run();
  rpc::ClientMemory::Charge stalled(&memory, Account::responses);
  stalled.set(memory.share_bytes(Account::responses));
  const CountingCall& large = range({.key = "k0"});
  const CountingCall& small = range({.key = "small"});
  run();
  const CountingCall& swap = put({.key = "small", .prev_kv = true});
  run();
  EXPECT_EQ(large.bytes, 0U);
  EXPECT_GT(small.bytes, 5000U);
  EXPECT_GT(swap.bytes, 5000U);
  stalled.set(0);
  run();
}

TEST_F(BackPressureTest, AnOperatorsCallKeepsItsGrantAfterItsClientHasLeft) {
  const Buffer request = Buffer::adopt(service::encode_operator_request("check", {}));
  for (int i = 0; i < 2000; ++i) {
    CountingCall& made = calls.emplace_back(*api.find(service::kInspectMethod));
    api.on_call(made);
    api.on_message(made, request);
    api.on_call_gone(made);
  }
  EXPECT_GT(checks.size(), 100U);
  EXPECT_LT(checks.size(), 1000U);
}

TEST_F(BackPressureTest, TheCopiesOfACampaignCountEvenAfterItsClientHasLeft) {
  v3electionpb::CampaignRequest request;
  request.set_name("election");
  request.set_lease(1);
  request.set_value(std::string(kLarge, 'v'));
  CountingCall& campaign = calls.emplace_back(*api.find("/v3electionpb.Election/Campaign"));
  api.on_call(campaign);
  api.on_message(campaign, Buffer::adopt(request.SerializeAsString()));
  EXPECT_GT(memory.bytes(Account::kept), kLarge);
  api.on_call_gone(campaign);
  EXPECT_GT(memory.bytes(Account::kept), 2 * kLarge);
  run();
  EXPECT_LT(memory.bytes(Account::kept), kLarge);
}

TEST_F(BackPressureTest, ABurstOfWritesWaitsForTheService) {
  for (int i = 0; i < 40; ++i) {
    put({.key = "k", .value = std::string(kLarge, 'v')});
  }
  api.on_call_gone(calls[5]);
  run();
  EXPECT_EQ(std::ranges::count(calls, std::optional(rpc::Code::ok), &CountingCall::code), 39);
}

TEST_F(BackPressureTest, ASortWaitsForItsMemoryAndFailsOnlyIfItCannotFit) {
  fill(20, kLarge);
  wire::RangeRequest request{.key = "k", .range_end = "l", .sort_target = wire::RangeRequest::by_value};
  rpc::ClientMemory::Charge others(&memory, Account::reserved);
  others.set(memory.limit_bytes());
  const CountingCall& sort = range(request);
  const std::string long_end(kLarge, 'l');
  request.range_end = long_end;
  const CountingCall& large_request = range(request);
  run();
  EXPECT_EQ(sort.bytes, 0U);
  EXPECT_EQ(large_request.code, rpc::Code::ok) << "it may itself hold the memory";
  others.set(0);
  run();
  EXPECT_EQ(sort.code, rpc::Code::ok);
  memory.set_limit_bytes(20 * kLarge);
  const CountingCall& too_large = range(request);
  run();
  EXPECT_EQ(too_large.code, rpc::Code::resource_exhausted);
  EXPECT_EQ(memory.bytes(), 0U);
}

TEST_F(BackPressureTest, WatchersAreChargedWhatTheyAllocate) {
  int number = 0;
  for (const std::size_t key_bytes : {10U, 70U, 1000U}) {
    for (const int per_stream : {1, 1000}) {
      for (const bool is_range : {false, true}) {
        SCOPED_TRACE(::testing::Message() << key_bytes << " " << per_stream << " " << is_range);
        const std::uint64_t charged = memory.bytes();
        const std::uint64_t allocated = fakes::heap_in_use_bytes();
        for (int i = 0; i < 1000; ++i) {
          const std::string key = std::string(key_bytes, 'k') + std::to_string(++number);
          const Buffer request = watch_request(key, is_range ? key + "z" : "");
          if (i % per_stream == 0) {
            call("Watch/Watch", request);
          } else {
            api.on_message(calls.back(), request);
          }
        }
        expect_true_charge(memory.bytes() - charged, fakes::heap_in_use_bytes() - allocated);
      }
    }
  }
}

TEST_F(BackPressureTest, ScansAreChargedWhatTheyAllocate) {
  fill(10'000, 200);
  // A store without recent records, which a scan would share.
  cluster[1].give_to_engine();
  const auto store = store::make_store(GroupId(1), *cluster[1].records, {}, *cluster[1].service);
  ASSERT_TRUE(store->recover(group::kFirstGeneration).has_value());
  for (const auto target : {wire::RangeRequest::by_key, wire::RangeRequest::by_create, wire::RangeRequest::by_value}) {
    SCOPED_TRACE(target);
    const wire::RangeRequest request{.key = "k", .range_end = "l", .sort_target = target};
    const std::uint64_t before = fakes::heap_in_use_bytes();
    const std::shared_ptr<store::IncrementalScan> scan = store->scan(encode_request(request));
    std::uint64_t held = 0;
    std::uint64_t peak = 0;
    for (group::Work work{500}; scan->prepare(work, {}) != group::WorkStatus::done; work = {500}) {
      run();
      held = std::max(held, scan->held_bytes());
      peak = std::max<std::uint64_t>(peak, fakes::heap_in_use_bytes());
    }
    MemoryEstimate estimate(*store);
    estimate.add(request);
    expect_true_charge(held, peak - before);
    expect_true_charge(estimate.scan_bytes(), peak - before);
  }
}

}  // namespace
}  // namespace quorate::etcd
