#include "env/posix/file_replacement.h"

#include <cerrno>
#include <cstdio>

#include <fcntl.h>
#include <unistd.h>

#include "env/posix/system_error.h"

namespace quorate::posix {
namespace {

/// The index at which the last component of `path` begins.
std::size_t start_of_file_name(std::string_view path) {
  const std::size_t slash = path.rfind('/');
  return slash == std::string_view::npos ? 0 : slash + 1;
}

}  // namespace

FileReplacement::FileReplacement(const std::string& path, const ReplaceOptions& options)
    : path_(path),
      suffix_(options.suffix),
      directory_(options.directory == nullptr ? AT_FDCWD : options.directory->get()),
      syncs_(options.syncs),
      name_(options.directory == nullptr ? path : path.substr(start_of_file_name(path))),
      temporary_name_(name_ + suffix_) {}

Result<FileReplacement> FileReplacement::begin(const std::string& path, const ReplaceOptions& options) {
  FileReplacement made(path, options);
  const char* const name = made.temporary_name_.c_str();
  ::unlinkat(made.directory_, name, 0);
  // O_EXCL also refuses a link that somebody has created since.
  made.file_ = Descriptor(::openat(made.directory_, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, options.mode));
  if (!made.file_.is_open() && errno == EEXIST) {
    return std::unexpected(system_error("create '" + made.temporary_path() + "'", EEXIST));
  }
  if (!made.file_.is_open()) {
    return made.cannot("create");
  }
  if (options.owner && ::fchown(made.descriptor(), options.owner->user, options.owner->group) != 0) {
    return made.cannot("set the owner of");
  }
  return made;
}

FileReplacement::~FileReplacement() {
  if (file_.is_open()) {
    ::unlinkat(directory_, temporary_name_.c_str(), 0);
  }
}

Status FileReplacement::append(ByteView bytes) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(file_.get(), bytes.data(), bytes.size());
    if (written < 0 && errno != EINTR) {
      return cannot("write");
    }
    bytes.remove_prefix(written < 0 ? 0 : static_cast<std::size_t>(written));
  }
  return {};
}

Status FileReplacement::commit() {
  if ((syncs_ && ::fsync(file_.get()) != 0) || !rename_to_path()) {
    return cannot("write");
  }
  file_ = Descriptor();
  if (!syncs_) {
    return {};
  }
  if (directory_ != AT_FDCWD) {
    return ::fsync(directory_) == 0 ? Status() : cannot("sync the directory of");
  }
  const std::size_t start = start_of_file_name(path_);
  return sync_directory(start == 0 ? "." : path_.substr(0, start));
}

/// Uses rename() where it can, because the crash tests intercept that call and select by its paths.
bool FileReplacement::rename_to_path() const {
  if (directory_ == AT_FDCWD) {
    return std::rename(temporary_name_.c_str(), name_.c_str()) == 0;
  }
  return ::renameat(directory_, temporary_name_.c_str(), directory_, name_.c_str()) == 0;
}

std::unexpected<Error> FileReplacement::cannot(std::string_view verb) const {
  const int number = errno;
  return std::unexpected(system_error(std::string(verb) + " '" + path_ + "'", number));
}

Status replace_file(const std::string& path, ByteView content, const ReplaceOptions& options) {
  Result<FileReplacement> file = FileReplacement::begin(path, options);
  QUORATE_TRY(file);
  QUORATE_TRY(file->append(content));
  return file->commit();
}

Status sync_directory(const std::string& directory) {
  const Descriptor opened(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!opened.is_open() || ::fsync(opened.get()) != 0) {
    const int number = errno;
    return std::unexpected(system_error("sync '" + directory + "'", number));
  }
  return {};
}

}  // namespace quorate::posix
