#pragma once
// A file system that lets the recovery code read a stopped node's files without changing anything on disk.
//
// Recovery repairs as it reads: it writes headers, and creates and deletes files. Here these operations succeed but are
// discarded. Reads return the contents on disk. Used on one thread.

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "env/files.h"

namespace quorate::server {

class DryRunFileSystem final : public env::FileSystem {
 public:
  /// `files` must outlive this object and the files that it opens.
  explicit DryRunFileSystem(env::FileSystem& files) : files_(files) {}

  [[nodiscard]] Result<std::vector<std::string>> list(std::string_view directory) override {
    return files_.list(directory);
  }
  [[nodiscard]] Result<std::unique_ptr<env::File>> open(std::string_view path, env::OpenMode mode) override;
  [[nodiscard]] Status make_directory(std::string_view) override { return {}; }
  [[nodiscard]] Status rename(std::string_view, std::string_view) override { return {}; }
  [[nodiscard]] Status remove(std::string_view) override { return {}; }
  [[nodiscard]] Status sync_directory(std::string_view) override { return {}; }
  void prepare_async(std::string, std::uint64_t, Callback<Status>) override {}  // never completes

 private:
  env::FileSystem& files_;
};

}  // namespace quorate::server
