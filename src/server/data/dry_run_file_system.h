#pragma once
// Reads a stopped node's files through the code that recovers them, without changing anything on the disk.
//
// Recovery repairs while it reads: it writes headers, makes files and deletes others. Here all of that is accepted and
// forgotten. Existing files are read as they are. Used by stopped_directory.cc; blocking, one thread.

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "env/files.h"

namespace quorate::server {

class DryRunFileSystem final : public env::FileSystem {
 public:
  /// `files` outlives the object and what it opened.
  explicit DryRunFileSystem(env::FileSystem& files) : files_(files) {}

  [[nodiscard]] Result<std::vector<std::string>> list(std::string_view directory) override {
    return files_.list(directory);
  }
  [[nodiscard]] Result<std::unique_ptr<env::File>> open(std::string_view path, env::OpenMode mode) override;
  [[nodiscard]] Status make_directory(std::string_view) override { return {}; }
  [[nodiscard]] Status rename(std::string_view, std::string_view) override { return {}; }
  [[nodiscard]] Status remove(std::string_view) override { return {}; }
  [[nodiscard]] Status sync_directory(std::string_view) override { return {}; }
  void prepare_async(std::string, std::uint64_t, Callback<Status>) override {}  // nothing waits for it: no loop runs

 private:
  env::FileSystem& files_;
};

}  // namespace quorate::server
