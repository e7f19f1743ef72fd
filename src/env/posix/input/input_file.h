#pragma once
// A file from outside, such as a backup or a file to import. It is opened for reading.
//
// Invariant: it is a regular file, and no read goes beyond the size that it had when it was opened. So a FIFO, a
// device or a file in /proc can neither block a reader nor feed it for ever. Errors name the path. Blocking.

#include <cstdint>
#include <string>
#include <utility>

#include "base/result.h"
#include "env/posix/descriptor.h"

namespace quorate::posix {

class InputFile {
 public:
  /// Follows symbolic links. ErrorCode::corrupt: it is not a regular file.
  [[nodiscard]] static Result<InputFile> open(const std::string& path);
  /// Opens the entry `name` of `folder`, which must not be a symbolic link either. `path` is for errors.
  [[nodiscard]] static Result<InputFile> open_in(const Descriptor& folder, const std::string& name,
                                                 const std::string& path);
  /// ErrorCode::corrupt: the file has more than `max_bytes`.
  [[nodiscard]] static Result<std::string> read_all(const Result<InputFile>& file, std::uint64_t max_bytes);

  [[nodiscard]] std::uint64_t size_bytes() const { return size_bytes_; }
  /// Returns fewer bytes at the end of the file.
  [[nodiscard]] Result<std::string> read(std::uint64_t offset, std::uint64_t size) const;
  [[nodiscard]] Descriptor release() && { return std::move(descriptor_); }

 private:
  InputFile() = default;
  [[nodiscard]] static Result<InputFile> open_at(int folder, const std::string& name, const std::string& path,
                                                 bool follows_link);

  std::string path_;
  Descriptor descriptor_;
  std::uint64_t size_bytes_ = 0;
};

}  // namespace quorate::posix
