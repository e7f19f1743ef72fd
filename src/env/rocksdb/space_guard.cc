#include "env/rocksdb/space_guard.h"

#include <string>
#include <utility>

#include <rocksdb/file_system.h>

#include "env/rocksdb/read_guard.h"

namespace quorate::env {
namespace {

class GuardedFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  GuardedFile(std::unique_ptr<rocksdb::FSWritableFile> file, std::string path, std::uint64_t min_free_bytes)
      : FSWritableFileOwnerWrapper(std::move(file)), path_(std::move(path)), min_free_bytes_(min_free_bytes) {}

  using FSWritableFileOwnerWrapper::Append;
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    std::uint64_t free_bytes = 0;
    if (GetIOPriority() == rocksdb::Env::IO_LOW &&  // only compactions have this priority
        rocksdb::Env::Default()->GetFreeSpace(path_, &free_bytes).ok() && free_bytes < min_free_bytes_ + data.size()) {
      return rocksdb::IOStatus::NoSpace("the remaining space is kept for flushes", path_);
    }
    return FSWritableFileOwnerWrapper::Append(data, options, debug);
  }

 private:
  const std::string path_;
  const std::uint64_t min_free_bytes_;
};

class GuardedFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  GuardedFileSystem(std::uint64_t min_free_bytes, const posix::InodeWait& inodes)
      : FileSystemWrapper(read_guard()->GetFileSystem()), min_free_bytes_(min_free_bytes), inodes_(inodes) {}

  [[nodiscard]] const char* Name() const override { return "GuardedFileSystem"; }
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status;
    do {
      status = FileSystemWrapper::NewWritableFile(path, options, file, debug);
    } while (status.IsNoSpace() && inodes_.wait());
    if (status.ok() && (path.ends_with(".sst") || path.ends_with(".blob"))) {
      *file = std::make_unique<GuardedFile>(std::move(*file), path, min_free_bytes_);
    }
    return status;
  }

 private:
  const std::uint64_t min_free_bytes_;
  const posix::InodeWait& inodes_;
};

}  // namespace

std::unique_ptr<rocksdb::Env> make_space_guard(std::uint64_t min_free_bytes, const posix::InodeWait& inodes) {
  return rocksdb::NewCompositeEnv(std::make_shared<GuardedFileSystem>(min_free_bytes, inodes));
}

}  // namespace quorate::env
