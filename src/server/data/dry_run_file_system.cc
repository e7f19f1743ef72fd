#include "server/data/dry_run_file_system.h"

#include <algorithm>
#include <utility>

namespace quorate::server {
namespace {

class DryRunFile final : public env::File {
 public:
  /// If `file` is null, the file does not exist on disk.
  explicit DryRunFile(std::unique_ptr<env::File> file) : file_(std::move(file)) {}

  void write_durably(std::uint64_t, std::span<const ByteView>, Callback<Status>) override {}
  void read_async(std::uint64_t offset, std::size_t size, Callback<Result<Buffer>> done) override {
    if (file_ != nullptr) {
      file_->read_async(offset, size, done);
    }
  }
  [[nodiscard]] Result<std::string> read(std::uint64_t offset, std::size_t size) override {
    return file_ == nullptr ? Result<std::string>("") : file_->read(offset, size);
  }
  [[nodiscard]] Status write(std::uint64_t offset, ByteView bytes) override {
    new_size_ = std::max(new_size_, offset + bytes.size());
    return {};
  }
  [[nodiscard]] Status sync() override { return {}; }
  [[nodiscard]] Result<std::uint64_t> size() const override { return file_ == nullptr ? new_size_ : file_->size(); }

 private:
  const std::unique_ptr<env::File> file_;
  std::uint64_t new_size_ = 0;
};

}  // namespace

Result<std::unique_ptr<env::File>> DryRunFileSystem::open(std::string_view path, env::OpenMode mode) {
  if (mode == env::OpenMode::create_new) {
    return std::make_unique<DryRunFile>(nullptr);
  }
  Result<std::unique_ptr<env::File>> file = files_.open(path, mode);
  return file ? Result<std::unique_ptr<env::File>>(std::make_unique<DryRunFile>(std::move(*file)))
              : std::unexpected(file.error());
}

}  // namespace quorate::server
