#include "ranges/transactions/latches.h"

#include <gtest/gtest.h>

namespace quorate::ranges {
namespace {

TEST(Latches, AReadWaitsOnlyForEarlierCommitsThatItMaySee) {
  const RangeId range(7);
  Latches latches;
  const auto get_waits = [&](ByteView key, mvcc::Timestamp ts) {
    const mvcc::Operation get = mvcc::Get{{Buffer::copy_of("a"), Buffer::copy_of(key)}, {ts}};
    return latches.blocker_of(range, read_set_of(get), latches.last());
  };
  const auto scan_waits = [&](ByteView from, ByteView to, Latches::Id last) {
    const mvcc::Operation scan = mvcc::Scan{Buffer::copy_of(from), Buffer::copy_of(to), {100}};
    return latches.blocker_of(range, read_set_of(scan), last);
  };
  const Latches::Id first = latches.take(range, {Buffer::copy_of("m"), Buffer::copy_of("k")});
  const Latches::Id second = latches.take(range, {Buffer::copy_of("k")});
  static_cast<void>(latches.take(RangeId(8), {Buffer::copy_of("z")}));
  EXPECT_EQ(get_waits("m", 1), first) << "its timestamp is not chosen yet";
  latches.set_commit_ts(first, 50);
  EXPECT_EQ(get_waits("m", 49), 0U);
  EXPECT_EQ(get_waits("m", 50), first);
  EXPECT_EQ(get_waits("k", 49), second);
  EXPECT_EQ(get_waits("l", 50), 0U);
  EXPECT_EQ(scan_waits("l", "m", latches.last()), 0U);
  EXPECT_EQ(scan_waits("l", "n", latches.last()), first);
  EXPECT_EQ(scan_waits("l", "", latches.last()), first);
  EXPECT_EQ(scan_waits("n", "", latches.last()), 0U);

  latches.release(first);
  EXPECT_EQ(scan_waits("", "", second), second);
  EXPECT_EQ(scan_waits("", "", first), 0U) << "a commit that began after the read cannot starve it";
}

TEST(Latches, NoteEveryReadThatACommitCouldChange) {
  const Buffer key = Buffer::copy_of("k");
  Latches latches;
  const auto read_ts_after = [&](const mvcc::Operation& operation) {
    latches.note(read_set_of(operation));
    return latches.read_ts(key.view());
  };
  EXPECT_EQ(read_ts_after(mvcc::Get{{key}, {20}}), 20U);
  EXPECT_EQ(read_ts_after(mvcc::Get{{key}, {10}}), 20U);
  EXPECT_EQ(read_ts_after(mvcc::Get{{key}, {mvcc::kLatest}}), 20U);
  EXPECT_EQ(read_ts_after(mvcc::PessimisticLock{.keys = {{key}}, .start_ts = 5, .for_update_ts = 30}), 30U);
  EXPECT_EQ(read_ts_after(mvcc::Prewrite{.mutations = {{mvcc::Mutation::Kind::check_absent, key}}, .start_ts = 40}),
            40U);
  EXPECT_EQ(latches.read_ts("other"), 0U);
}

}  // namespace
}  // namespace quorate::ranges
