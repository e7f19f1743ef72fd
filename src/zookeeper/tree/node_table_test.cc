#include "zookeeper/tree/node_table.h"

#include <cstring>
#include <functional>

#include <gtest/gtest.h>

namespace quorate::zookeeper::tree {
namespace {

/// Names that collide in libstdc++'s std::hash (MurmurHash64A) for every seed. Each pair of words gives
/// two names: the first word flips the highest bit of the hash state, and the second flips it back.
class EqualHashes {
 public:
  static constexpr std::size_t kPairs = 16;

  static std::string name(std::size_t number) {
    std::string name;
    for (std::size_t pair = 0; pair < kPairs; ++pair) {
      const std::uint64_t highest = static_cast<std::uint64_t>(number >> pair & 1U) << 63U;
      append(name, word_for(pair + 1 + highest));
      append(name, word_for(highest));
    }
    return name;
  }

 private:
  static constexpr std::uint64_t kFactor = 0xC6A4A7935BD1E995ULL;

  /// The word that MurmurHash64A mixes into `mixed`.
  static std::uint64_t word_for(std::uint64_t mixed) {
    std::uint64_t inverse = kFactor;  // the factor's inverse: each step doubles the number of correct bits
    for (int step = 0; step < 5; ++step) {
      inverse *= 2 - kFactor * inverse;
    }
    const std::uint64_t shifted = mixed * inverse;
    return (shifted ^ shifted >> 47U) * inverse;
  }
  static void append(std::string& name, std::uint64_t word) {
    char bytes[sizeof word];
    std::memcpy(bytes, &word, sizeof word);
    name.append(bytes, sizeof word);
  }
};

TEST(node_table, clients_cannot_find_names_that_it_confuses) {
  constexpr std::size_t kNames = std::size_t{1} << EqualHashes::kPairs;  // would take minutes with std::hash
  ASSERT_EQ(std::hash<ByteView>()(EqualHashes::name(0)), std::hash<ByteView>()(EqualHashes::name(kNames - 1)));
  NodeTable table({});
  for (std::size_t i = 0; i < kNames; ++i) {
    const std::string name = EqualHashes::name(i);
    ASSERT_EQ(table.child(kRoot, name), kNoNode);
    table.add(kRoot, name, {}, "");
  }
  EXPECT_NE(table.child(kRoot, EqualHashes::name(1)), table.child(kRoot, EqualHashes::name(2)));
}

}  // namespace
}  // namespace quorate::zookeeper::tree
