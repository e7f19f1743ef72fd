#pragma once
// Creates or replaces a file atomically and durably: writes a temporary file beside it, syncs that, renames it, and
// syncs the directory.
//
// Invariants:
//   1. Also after a crash, the path has either the old file or the complete new one.
//   2. The temporary file is always a new one. A link, FIFO or file with its name is deleted, and never opened.
//   3. Only a crash leaves the temporary file behind.
// Blocking. Owned by its caller, on one thread at a time. Only one writer at a time may use a temporary name.

#include <optional>
#include <string>
#include <string_view>

#include <sys/types.h>

#include "base/bytes.h"
#include "base/result.h"
#include "env/posix/descriptor.h"

namespace quorate::posix {

struct FileOwner {
  uid_t user = 0;
  gid_t group = 0;
};

struct ReplaceOptions {
  std::string suffix = ".new";       ///< appended to the path, for the temporary file
  mode_t mode = 0600;                ///< the umask applies
  std::optional<FileOwner> owner{};  ///< nullopt: this process
  /// The open directory of the file, which must outlive the replacement. If it is set, only the last component of the
  /// path is resolved, and the others appear only in errors.
  const Descriptor* directory = nullptr;
  bool syncs = true;  ///< if false, invariant 1 does not hold after a power loss
};

class FileReplacement {
 public:
  /// Creates the empty temporary file.
  [[nodiscard]] static Result<FileReplacement> begin(const std::string& path, const ReplaceOptions& options = {});
  /// Deletes the temporary file, unless commit() has renamed it.
  ~FileReplacement();
  FileReplacement(FileReplacement&&) noexcept = default;

  [[nodiscard]] Status append(ByteView bytes);
  /// Gives the file its final name. It must be the last call. If only the sync of the directory fails, the path has the
  /// new file, but may lose it in a power loss.
  [[nodiscard]] Status commit();

  /// The temporary file, open for writing.
  [[nodiscard]] int descriptor() const { return file_.get(); }
  [[nodiscard]] std::string temporary_path() const { return path_ + suffix_; }

 private:
  FileReplacement(const std::string& path, const ReplaceOptions& options);
  [[nodiscard]] bool rename_to_path() const;
  /// The error for errno.
  [[nodiscard]] std::unexpected<Error> cannot(std::string_view verb) const;

  std::string path_;
  std::string suffix_;
  int directory_;  ///< may be AT_FDCWD
  bool syncs_;
  std::string name_;            ///< relative to `directory_`
  std::string temporary_name_;  ///< likewise
  Descriptor file_;             ///< open while the temporary file exists
};

/// A FileReplacement whose whole content is known.
[[nodiscard]] Status replace_file(const std::string& path, ByteView content, const ReplaceOptions& options = {});

/// Makes the entries of a directory durable.
[[nodiscard]] Status sync_directory(const std::string& directory);

}  // namespace quorate::posix
