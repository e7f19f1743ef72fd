#include "backup/storage/repository.h"

#include <gtest/gtest.h>

#include "backup/memory_store_for_test.h"

namespace quorate::backup {
namespace {

/// A repository in memory, with access to the stored bytes.
struct SealedStore {
  explicit SealedStore(const std::string& key) {
    auto memory = std::make_unique<MemoryStore>();
    objects = &memory->objects;
    sealed = seal_objects(std::move(memory), key);
  }

  std::map<std::string, std::string>* objects = nullptr;
  StorePointer sealed;
};

std::string key_of(char letter) { return std::string(32, letter); }

TEST(RepositoryTest, AnObjectIsReadAsItWasWrittenAndAKeyHidesIt) {
  for (const std::string& key : {std::string(), key_of('k')}) {
    const SealedStore store(key);
    ASSERT_TRUE(store.sealed->put("log/a", "a secret"));
    EXPECT_EQ(store.sealed->get("log/a"), "a secret");
    EXPECT_EQ(store.objects->at("log/a").contains("a secret"), key.empty());
  }
}

TEST(RepositoryTest, EachChangedByteAndEachTruncationIsDamage) {
  const SealedStore store(key_of('k'));
  ASSERT_TRUE(store.sealed->put("log/a", "bytes"));
  const std::string intact = store.objects->at("log/a");
  for (std::size_t at = 0; at < intact.size(); ++at) {
    std::string changed = intact;
    changed[at] ^= 1;
    for (const std::string& damaged : {changed, intact.substr(0, at)}) {
      store.objects->at("log/a") = damaged;
      const Result<std::string> read = store.sealed->get("log/a");
      EXPECT_TRUE(!read && read.error().code == ErrorCode::corrupt) << at;
    }
  }
}

TEST(RepositoryTest, AnObjectIsBoundToItsName) {
  const SealedStore store("");
  ASSERT_TRUE(store.sealed->put("log/a", "bytes"));
  (*store.objects)["log/b"] = store.objects->at("log/a");
  EXPECT_EQ(store.sealed->get("log/b").error().text, "log/b is a copy of another object");
}

TEST(RepositoryTest, AnotherKeyIsNoDamage) {
  const auto read_with = [](const std::string& written_with, const std::string& key) {
    const SealedStore writer(written_with);
    const SealedStore reader(key);
    EXPECT_TRUE(writer.sealed->put("log/a", "bytes"));
    *reader.objects = *writer.objects;
    const Error error = reader.sealed->get("log/a").error();
    EXPECT_FALSE(is_damage(error));
    return error.text;
  };
  EXPECT_EQ(read_with(key_of('k'), ""), "log/a is encrypted; add --encryption-key-file");
  EXPECT_TRUE(read_with("", key_of('k')).starts_with("log/a is not encrypted"));
  EXPECT_TRUE(read_with(key_of('k'), key_of('j')).starts_with("log/a is encrypted with another key"));
}

}  // namespace
}  // namespace quorate::backup
