// Tests the state machines and the reader against a plain map: random commands and reads, with splits, merges, crashes
// and snapshots.

#include <algorithm>
#include <iterator>
#include <map>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "ranges/store/world_for_test.h"

namespace quorate::ranges {
namespace {

std::string text_of_pairs(const std::vector<Pair>& pairs) {
  std::string text;
  for (const Pair& pair : pairs) {
    text.append(pair.key.view()).append("=").append(pair.value.view()).append("/" + std::to_string(pair.ttl_s) + " ");
  }
  return text;
}

class RangeModelRun {
 public:
  explicit RangeModelRun(std::uint64_t seed) : world_(seed, 40) {}

  void step() {
    const RangeId range = world_.some_range();
    const std::uint64_t choice = between(0, 99);
    if (choice < 35) {
      write(range);
    } else if (choice < 65) {
      read(range);
    } else if (choice < 80) {
      world_.collect(range, LogIndex(between(1, world_.state_machine(range).applied().value())));
    } else if (choice < 84) {
      split(range);
    } else if (choice < 92) {
      merges += world_.merge_step(range, 0, 400) ? 1U : 0U;
    } else if (choice < 96) {
      world_.unix_ms += static_cast<std::int64_t>(between(0, 1500));
      measure(range);
    } else if (choice < 98) {
      world_.send_snapshot(range);
    } else {
      world_.crash();
      waiting_.clear();
    }
  }

  void finish() {
    world_.loop.pass(std::chrono::seconds(1));
    EXPECT_TRUE(waiting_.empty());
  }

  std::uint64_t merges = 0;

 private:
  struct Stored {
    std::string value;
    std::int64_t expiry_ms = 0;
  };

  std::uint64_t between(std::uint64_t min, std::uint64_t max) { return world_.random.between(min, max); }
  const RangeState& state_of(RangeId range) { return world_.state_machine(range).state(); }
  Buffer some_key(RangeId range) {
    const std::string key = std::to_string(between(10, 49));
    return state_of(range).descriptor.contains(key) ? bytes_of(key) : some_key(range);
  }
  Pair some_pair(RangeId range) {
    return {some_key(range), bytes_of(std::string(between(0, 2), static_cast<char>(between('a', 'c')))),
            between(0, 2) == 0 ? between(1, 3) : 0};
  }

  /// The pairs that a read of these keys should see now.
  std::vector<Pair> live(ByteView from, ByteView to, const Descriptor& range) {
    std::vector<Pair> pairs;
    for (const auto& [key, stored] : model_) {
      const std::int64_t left_ms = stored.expiry_ms - world_.unix_ms;
      if (key >= from && (to.empty() || key < to) && range.contains(key) && (stored.expiry_ms == 0 || left_ms > 0)) {
        pairs.push_back({bytes_of(key), bytes_of(stored.value),
                         stored.expiry_ms == 0 ? 0 : static_cast<std::uint64_t>(left_ms + 999) / 1000});
      }
    }
    return pairs;
  }
  std::vector<Pair> live(const Buffer& key) { return live(key.view(), std::string(key.view()) + '\0', {}); }
  void remember(const Pair& pair) {
    const auto ttl_ms = static_cast<std::int64_t>(pair.ttl_s * 1000);
    model_[std::string(pair.key.view())] = {std::string(pair.value.view()), ttl_ms == 0 ? 0 : world_.unix_ms + ttl_ms};
  }

  void write(RangeId range) {
    const Pair pair = some_pair(range);
    const std::uint64_t choice = between(0, 11);
    if (state_of(range).is_sealed()) {
      EXPECT_EQ(world_.apply(range, Put{{pair}}).code, ReplyCode::sealed);
    } else if (choice == 0) {
      Request stale = world_.request(range, Put{{pair}});
      --stale.version;
      EXPECT_EQ(world_.apply(stale).code, ReplyCode::version_mismatch);
    } else if (choice == 1) {
      EXPECT_EQ(world_.apply(range, Erase{{pair.key}}).code, ReplyCode::done);
      model_.erase(std::string(pair.key.view()));
    } else if (choice == 2) {
      const Buffer to = between(0, 4) == 0 ? Buffer() : some_key(range);
      EXPECT_EQ(world_.apply(range, EraseRange{pair.key, to}).code, ReplyCode::done);
      for (const Pair& erased : live(pair.key.view(), to.view(), state_of(range).descriptor)) {
        model_.erase(std::string(erased.key.view()));
      }
    } else if (choice < 6) {
      swap(range, pair);
    } else {
      const Put put{{pair, some_pair(range), some_pair(range)}};
      EXPECT_EQ(world_.apply(range, put).code, ReplyCode::done);
      std::ranges::for_each(put.pairs, [this](const Pair& one) { remember(one); });
    }
  }

  void swap(RangeId range, const Pair& pair) {
    const std::optional<Buffer> expected = between(0, 1) == 0 ? std::nullopt : std::optional(some_pair(range).value);
    const std::vector<Pair> former = live(pair.key);
    const bool holds = former.empty() ? !expected : expected == former[0].value;
    const Reply reply = world_.apply(range, CompareAndSwap{pair, expected});
    EXPECT_EQ(reply.code, holds ? ReplyCode::done : ReplyCode::mismatch);
    EXPECT_EQ(text_of_pairs(reply.pairs), text_of_pairs(former));
    if (holds) {
      remember(pair);
    }
  }

  /// The reply may come after later steps, and must show the pairs as they are now.
  void read(RangeId range) {
    Operation operation;
    std::vector<Pair> wanted;
    if (between(0, 1) == 0) {
      Get get;
      for (std::uint64_t i = between(1, 5); i > 0; --i) {
        std::ranges::copy(live(get.keys.emplace_back(some_key(range))), std::back_inserter(wanted));
      }
      operation = get;
    } else {
      Scan scan{some_key(range), between(0, 1) == 0 ? Buffer() : some_key(range),
                static_cast<std::uint32_t>(between(0, 12)), between(0, 1) == 0, between(0, 3) == 0};
      scan.from = scan.is_backward && between(0, 1) == 0 ? Buffer() : scan.from;
      wanted = live(scan.from.view(), scan.to.view(), state_of(range).descriptor);
      if (scan.is_backward) {
        std::ranges::reverse(wanted);
      }
      wanted.resize(std::min<std::size_t>(wanted.size(), scan.limit));
      for (Pair& pair : wanted) {
        pair.value = scan.keys_only ? Buffer() : pair.value;
      }
      operation = scan;
    }
    waiting_[++reads_] = state_of(range).is_sealed() ? "sealed" : text_of_pairs(wanted);
    world_.reader->read(world_.state_machine(range),
                        decode_request(encode_request(world_.request(range, operation))).value(),
                        Callback<Reply&&>::to<&RangeModelRun::on_read>(this, reads_));
  }
  void on_read(std::uint64_t number, Reply&& reply) {
    EXPECT_TRUE(reply.code == ReplyCode::done || reply.code == ReplyCode::sealed);
    EXPECT_EQ(reply.code == ReplyCode::sealed ? "sealed" : text_of_pairs(reply.pairs), waiting_.at(number));
    waiting_.erase(number);
  }

  void measure(RangeId range) {
    const Measurement found = world_.measure(range, 1000);
    std::uint64_t size_bytes = 0;
    for (const Pair& pair : live({}, {}, state_of(range).descriptor)) {
      size_bytes += pair.key.size() + pair.value.size();
    }
    EXPECT_EQ(found.measured.size_bytes, size_bytes);
    for (std::uint64_t i = between(0, 3); i > 0; --i) {
      write(range);
    }
    if (world_.apply(range, found.measured).code != ReplyCode::done) {
      return;
    }
    EXPECT_EQ(world_.apply(range, found.measured).code, ReplyCode::mismatch);
    for (const Pair& pair : live({}, {}, state_of(range).descriptor)) {
      const std::int64_t expiry_s = (model_.at(std::string(pair.key.view())).expiry_ms + 999) / 1000;
      EXPECT_EQ(earlier_expiry(expiry_s, state_of(range).next_expiry_s), state_of(range).next_expiry_s);
    }
  }

  void split(RangeId range) {
    Split split{{some_key(range), some_key(range)}, RangeId(next_id_)};
    split.keys.resize(split.keys[0].view() < split.keys[1].view() ? 2 : 1);
    next_id_ += 2;
    const RangeState before = state_of(range);
    const bool is_at_start = split.keys[0].view() == before.descriptor.start || split.keys[0].view() == "10";
    if (!is_at_start) {
      ReplyCode wanted = ReplyCode::done;
      if (before.is_sealed()) {
        wanted = ReplyCode::sealed;
      } else if (before.is_reserved()) {
        wanted = ReplyCode::busy;
      }
      EXPECT_EQ(world_.apply(range, split).code, wanted);
    }
  }

  RangeWorld world_;
  std::map<std::string, Stored> model_;
  std::map<std::uint64_t, std::string> waiting_;  ///< the expected replies to the reads in progress
  std::uint64_t reads_ = 0;
  std::uint64_t next_id_ = 2;
};

TEST(RangeModel, MachinesAndReaderBehaveLikeAMap) {
  std::uint64_t merges = 0;
  for (std::uint64_t seed = 1; seed <= 15 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    RangeModelRun run(seed);
    for (int step = 0; step < 600 && !HasFailure(); ++step) {
      run.step();
    }
    run.finish();
    merges += run.merges;
  }
  EXPECT_GT(merges, 5U);
}

}  // namespace
}  // namespace quorate::ranges
