#include "wal/entry_window.h"

#include <map>
#include <random>

#include <gtest/gtest.h>

namespace quorate::wal {
namespace {

TEST(EntryWindow, HoldsWhatWasPutIntoIt) {
  std::mt19937_64 random(1);
  EntryWindow window;
  std::map<std::uint64_t, std::uint64_t> serials;  // by index
  const auto forget = [&serials](const EntrySlot& slot) {
    std::erase_if(serials, [&slot](const auto& entry) { return entry.second == slot.serial; });
  };
  std::uint64_t next = 100;
  for (std::uint64_t serial = 1; serial <= 20'000; ++serial) {
    const std::uint64_t index = random() % 20 == 0 ? next - random() % 90 : next += 1 + random() % 8 / 7;
    window.at(LogIndex(index)).serial = serial;
    serials[index] = serial;
    if (random() % 50 == 0) {
      next -= random() % 60;
      window.truncate_from(LogIndex(next), forget);
      EXPECT_TRUE(serials.empty() || serials.rbegin()->first < next);
    } else if (random() % 50 == 0) {
      const std::uint64_t last = next - random() % 100;
      window.discard_up_to(LogIndex(last), forget);
      EXPECT_TRUE(serials.empty() || serials.begin()->first > last);
    }
    ASSERT_EQ(window.empty(), serials.empty());
    if (!serials.empty()) {
      ASSERT_EQ(window.first(), LogIndex(serials.begin()->first));
      ASSERT_EQ(window.end(), LogIndex(serials.rbegin()->first + 1));
    }
    for (std::uint64_t at = next - 100; at < next + 2; ++at) {
      const EntrySlot* slot = window.find(LogIndex(at));
      ASSERT_EQ(slot != nullptr, serials.contains(at)) << at;
      ASSERT_TRUE(slot == nullptr || slot->serial == serials[at]) << at;
    }
  }
}

TEST(EntryWindow, ASlotStaysAtItsAddress) {
  EntryWindow window;
  EntrySlot& slot = window.at(LogIndex(1000));
  slot.serial = 1;
  for (std::uint64_t i = 1; i < 1000; ++i) {
    window.at(LogIndex(1000 + i)).serial = 1;
    window.at(LogIndex(1000 - i)).serial = 1;
  }
  window.discard_up_to(LogIndex(999), [](const EntrySlot&) {});
  EXPECT_EQ(window.find(LogIndex(1000)), &slot);
}

}  // namespace
}  // namespace quorate::wal
