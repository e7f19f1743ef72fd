#pragma once
// A zstd dictionary, and the sample of values from which it is trained (docs/internals/design/storage.md#dictionaries).
//
// A Dictionary is immutable, and any thread may use it. Used in this folder only.

#include <cstdint>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include <zstd.h>

#include "base/bytes.h"

namespace quorate::env {

/// Smaller values compress well enough with their neighbors in a block. Larger ones gain little from a dictionary, and
/// the loop may have to decompress them.
inline constexpr std::size_t kMinDictionaryValueBytes = 2U << 10;
inline constexpr std::size_t kMaxDictionaryValueBytes = 128U << 10;

[[nodiscard]] inline bool suits_dictionary(ByteView value) {
  return value.size() >= kMinDictionaryValueBytes && value.size() <= kMaxDictionaryValueBytes;
}

class Dictionary {
 public:
  /// `content` is a result of ValueSample::train(), or empty.
  explicit Dictionary(std::string content);

  [[nodiscard]] ByteView content() const { return content_; }
  /// Replaces `value`. Returns false if the frame is damaged, or was made with another dictionary.
  [[nodiscard]] bool decompress(ByteView frame, std::string& value) const;

 private:
  const std::string content_;
  const std::unique_ptr<ZSTD_DDict, decltype(&ZSTD_freeDDict)> tables_;
};

/// Takes about 1 MB, so it exists only during a flush or a compaction. Single-threaded.
class DictionaryCompressor {
 public:
  explicit DictionaryCompressor(ByteView dictionary);

  /// Returns a frame that is valid until the next call, or nullopt if that would save too little.
  [[nodiscard]] std::optional<ByteView> compress(ByteView value);

 private:
  const std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> context_;
  std::string frame_;
};

/// A uniform sample, of at most 3 MiB, of any number of values. Single-threaded.
class ValueSample {
 public:
  void offer(ByteView value);
  /// Returns a dictionary that is clearly better than `current`, which may be empty. If there is none, returns an empty
  /// string. Takes a fraction of a second.
  [[nodiscard]] std::string train(ByteView current) const;

 private:
  std::vector<std::string> values_;
  std::size_t size_bytes_ = 0;
  std::uint64_t one_in_ = 1;  ///< one in this many offered values is kept
  std::minstd_rand random_;
};

}  // namespace quorate::env
