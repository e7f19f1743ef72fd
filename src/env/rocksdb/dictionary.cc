#include "env/rocksdb/dictionary.h"

#include <algorithm>
#include <utility>

#include <zdict.h>

#include "base/assert.h"

namespace quorate::env {
namespace {

constexpr int kDictionaryLevel = 3;
constexpr std::size_t kDictionaryBytes = 110U << 10;
constexpr std::size_t kMaxValueSampleBytes = 3U << 20;
constexpr std::size_t kMinValueSampleBytes = 1U << 20;
/// One in this many values is kept out of the training, and judges its result.
constexpr std::size_t kValuesPerTestValue = 4;

std::size_t stored_bytes_with(ByteView dictionary, const std::vector<ByteView>& values) {
  DictionaryCompressor compressor(dictionary);
  std::size_t bytes = 0;
  for (const ByteView value : values) {
    bytes += compressor.compress(value).value_or(value).size();
  }
  return bytes;
}

}  // namespace

Dictionary::Dictionary(std::string content)
    : content_(std::move(content)), tables_(ZSTD_createDDict(content_.data(), content_.size()), &ZSTD_freeDDict) {
  QUORATE_ASSERT(tables_ != nullptr, "zstd loads a dictionary", content_.size());
}

bool Dictionary::decompress(ByteView frame, std::string& value) const {
  thread_local const std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context(ZSTD_createDCtx(), &ZSTD_freeDCtx);
  QUORATE_ASSERT(context != nullptr, "zstd has memory for a context");
  const std::uint64_t size = ZSTD_getFrameContentSize(frame.data(), frame.size());
  if (size > kMaxDictionaryValueBytes) {
    return false;  // this includes zstd's error codes
  }
  value.resize(size);
  return ZSTD_decompress_usingDDict(context.get(), value.data(), size, frame.data(), frame.size(), tables_.get()) ==
         size;
}

DictionaryCompressor::DictionaryCompressor(ByteView dictionary)
    : context_(ZSTD_createCCtx(), &ZSTD_freeCCtx), frame_(ZSTD_compressBound(kMaxDictionaryValueBytes), '\0') {
  QUORATE_ASSERT(context_ != nullptr, "zstd has memory for a context");
  for (const std::size_t result : {ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_compressionLevel, kDictionaryLevel),
                                   ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_checksumFlag, 1),
                                   ZSTD_CCtx_loadDictionary(context_.get(), dictionary.data(), dictionary.size())}) {
    QUORATE_ASSERT(ZSTD_isError(result) == 0, "zstd accepts its settings", result);
  }
}

std::optional<ByteView> DictionaryCompressor::compress(ByteView value) {
  const std::size_t size = ZSTD_compress2(context_.get(), frame_.data(), frame_.size(), value.data(), value.size());
  if (ZSTD_isError(size) != 0 || size > value.size() / 3 * 2) {
    return std::nullopt;
  }
  return ByteView(frame_.data(), size);
}

void ValueSample::offer(ByteView value) {
  if (!suits_dictionary(value) || random_() % one_in_ != 0) {
    return;
  }
  size_bytes_ += values_.emplace_back(value).size();
  if (size_bytes_ <= kMaxValueSampleBytes) {
    return;
  }
  one_in_ *= 2;
  std::ranges::shuffle(values_, random_);
  while (size_bytes_ > kMaxValueSampleBytes / 2) {
    size_bytes_ -= values_.back().size();
    values_.pop_back();
  }
}

std::string ValueSample::train(ByteView current) const {
  if (size_bytes_ < kMinValueSampleBytes) {
    return {};
  }
  std::vector<ByteView> shuffled(values_.begin(), values_.end());
  std::ranges::shuffle(shuffled, std::minstd_rand());
  std::vector<ByteView> test_values;
  std::string training_values;
  std::vector<std::size_t> sizes;
  for (const ByteView value : shuffled) {
    if (test_values.size() < shuffled.size() / kValuesPerTestValue) {
      test_values.push_back(value);
    } else {
      training_values += value;
      sizes.push_back(value.size());
    }
  }
  const std::size_t plain_bytes = size_bytes_ - training_values.size();
  const std::size_t current_bytes = stored_bytes_with(current, test_values);
  const bool is_incompressible = current_bytes > plain_bytes / 10 * 9;
  const bool is_small_already = current_bytes < plain_bytes / 20;
  if (is_incompressible || is_small_already) {
    return {};
  }
  std::string trained(kDictionaryBytes, '\0');
  const std::size_t size = ZDICT_trainFromBuffer(trained.data(), trained.size(), training_values.data(), sizes.data(),
                                                 static_cast<unsigned>(sizes.size()));
  if (ZDICT_isError(size) != 0) {
    return {};  // too few values, or nothing in common
  }
  trained.resize(size);
  const bool is_clearly_better = stored_bytes_with(trained, test_values) < current_bytes / 10 * 9;
  return is_clearly_better ? trained : std::string();
}

}  // namespace quorate::env
