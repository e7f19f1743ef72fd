#include "env/rocksdb/read_guard.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include <rocksdb/file_system.h>

#include "env/posix/input/input_file.h"

namespace quorate::env {
namespace {

/// RocksDB's status does not have the errno value. So a failed read is repeated here, which also keeps a single passing
/// error from counting as damage.
rocksdb::IOStatus classify_read(rocksdb::IOStatus status, const std::string& path, std::uint64_t offset,
                                std::size_t size) {
  if (!status.IsIOError()) {
    return status;
  }
  const Result<posix::InputFile> file = posix::InputFile::open(path);
  if (!file) {
    return status;
  }
  const Result<std::string> bytes = file->read(offset, size);
  if (bytes || bytes.error().code != ErrorCode::corrupt) {
    return status;
  }
  return rocksdb::IOStatus::Corruption("a block at or after offset " + std::to_string(offset) + " is unreadable",
                                       bytes.error().text);
}

class ClassifyingRandomAccessFile final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  ClassifyingRandomAccessFile(std::unique_ptr<rocksdb::FSRandomAccessFile> file, std::string path)
      : FSRandomAccessFileOwnerWrapper(std::move(file)), path_(std::move(path)) {}

  rocksdb::IOStatus Read(std::uint64_t offset, std::size_t size, const rocksdb::IOOptions& options,
                         rocksdb::Slice* result, char* scratch, rocksdb::IODebugContext* debug) const override {
    return classify_read(target()->Read(offset, size, options, result, scratch, debug), path_, offset, size);
  }
  rocksdb::IOStatus MultiRead(rocksdb::FSReadRequest* requests, std::size_t count, const rocksdb::IOOptions& options,
                              rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->MultiRead(requests, count, options, debug);
    for (rocksdb::FSReadRequest& request : std::span(requests, count)) {
      request.status = classify_read(request.status, path_, request.offset, request.len);
    }
    return status;
  }

 private:
  const std::string path_;
};

class ClassifyingSequentialFile final : public rocksdb::FSSequentialFileOwnerWrapper {
 public:
  ClassifyingSequentialFile(std::unique_ptr<rocksdb::FSSequentialFile> file, std::string path)
      : FSSequentialFileOwnerWrapper(std::move(file)), path_(std::move(path)) {}

  rocksdb::IOStatus Read(std::size_t size, const rocksdb::IOOptions& options, rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = classify_read(target()->Read(size, options, result, scratch, debug), path_, at_, size);
    at_ += result->size();
    return status;
  }
  rocksdb::IOStatus Skip(std::uint64_t size) override {
    at_ += size;
    return target()->Skip(size);
  }

 private:
  const std::string path_;
  std::uint64_t at_ = 0;
};

class ClassifyingFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  ClassifyingFileSystem() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}

  [[nodiscard]] const char* Name() const override { return "ClassifyingFileSystem"; }
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->NewRandomAccessFile(path, options, file, debug);
    if (status.ok()) {
      *file = std::make_unique<ClassifyingRandomAccessFile>(std::move(*file), path);
    }
    return status;
  }
  rocksdb::IOStatus NewSequentialFile(const std::string& path, const rocksdb::FileOptions& options,
                                      std::unique_ptr<rocksdb::FSSequentialFile>* file,
                                      rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->NewSequentialFile(path, options, file, debug);
    if (status.ok()) {
      *file = std::make_unique<ClassifyingSequentialFile>(std::move(*file), path);
    }
    return status;
  }
};

}  // namespace

rocksdb::Env* read_guard() {
  static rocksdb::Env* const guard = rocksdb::NewCompositeEnv(std::make_shared<ClassifyingFileSystem>()).release();
  return guard;
}

}  // namespace quorate::env
