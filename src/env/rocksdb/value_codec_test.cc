// Tests the training and the failures of dictionaries. store_test.cc tests their use.

#include "env/rocksdb/value_codec.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>

#include <gtest/gtest.h>

#include "env/rocksdb/dictionary.h"
#include "env/rocksdb/options.h"

namespace quorate::env {
namespace {

std::string noise_of(unsigned seed, std::size_t size) {
  std::mt19937 random(seed);
  std::string bytes(size, '\0');
  std::ranges::generate(bytes, [&] { return static_cast<char>(random()); });
  return bytes;
}

std::string object_of(unsigned kind, unsigned number) {
  return noise_of(kind, 1500) + noise_of(1000 + number, 500) + std::string(2000, ' ');
}

ValueSample sample_of(const std::function<std::string(unsigned)>& value_of) {
  ValueSample sample;
  for (unsigned number = 0; number < 300; ++number) {
    sample.offer(value_of(number));
  }
  return sample;
}

ValueSample sample_of_kind(unsigned kind) { return sample_of(std::bind_front(object_of, kind)); }

TEST(ValueSample, GivesADictionaryOnlyIfThatIsClearlyBetter) {
  const std::string first = sample_of_kind(1).train({});
  EXPECT_FALSE(first.empty());
  EXPECT_TRUE(sample_of_kind(1).train(first).empty());
  EXPECT_FALSE(sample_of_kind(2).train(first).empty());
  EXPECT_TRUE(sample_of([](unsigned number) { return object_of(number, number); }).train({}).empty());
  EXPECT_TRUE(sample_of([](unsigned number) { return noise_of(number, 4000); }).train({}).empty());
  EXPECT_TRUE(sample_of([](unsigned) { return std::string(4000, 'x'); }).train({}).empty());
}

/// The values "1" and "2" have a dictionary each.
class TwoDictionaries : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(::mkdtemp(path_.data()), nullptr);
    reopen();
    for (const unsigned kind : {1U, 2U}) {
      ASSERT_TRUE(codec_->add_dictionary(*db_, sample_of_kind(kind).train({})).has_value());
      ASSERT_TRUE(db_->Put({}, std::to_string(kind), object_of(kind, 999)).ok());
      ASSERT_TRUE(flush_memtables(*db_).has_value());
    }
  }
  void TearDown() override {
    db_.reset();
    std::filesystem::remove_all(path_);
  }
  void reopen() {
    db_.reset();
    codec_ = std::make_shared<ValueCodec>();
    rocksdb::Options options = make_rocksdb_options({.lose_unflushed_on_close = true});
    options.compaction_filter_factory = codec_;
    db_ = open_database(options, path_, DatabaseAccess::read_write).value();
    ASSERT_TRUE(codec_->load(*db_).has_value());
  }
  Result<RecordPage> read_all() { return read_page(*codec_->scan(*db_, "", "9"), SIZE_MAX); }

  std::string path_ = "/tmp/quorate-codec-XXXXXX";
  std::shared_ptr<ValueCodec> codec_;
  std::unique_ptr<rocksdb::DB> db_;
};

TEST_F(TwoDictionaries, RemainIfARenewalMissesAValue) {
  const auto rewrite_nothing = [] { return Status(); };
  EXPECT_FALSE(codec_->renew(*db_, rewrite_nothing, [] { return true; }).has_value());
  reopen();
  EXPECT_EQ(codec_->dictionary_count(), 2U);
  EXPECT_TRUE(read_all().value().bytes == "1" + object_of(1, 999) + "2" + object_of(2, 999));
}

TEST_F(TwoDictionaries, AWrongDictionaryOrADamagedFrameIsCorruption) {
  std::string stored;
  ASSERT_TRUE(db_->Get({}, "1", &stored).ok());
  for (const std::size_t offset : {16U, 17U, 20U, 300U}) {  // the other dictionary, an unknown one, the frame
    std::string damaged = stored;
    damaged.at(offset) ^= 3;
    ASSERT_TRUE(db_->Put({}, "1", damaged).ok());
    const Result<RecordPage> page = read_all();
    ASSERT_FALSE(page.has_value()) << offset;
    EXPECT_EQ(page.error().code, ErrorCode::corrupt);
  }
}

}  // namespace
}  // namespace quorate::env
