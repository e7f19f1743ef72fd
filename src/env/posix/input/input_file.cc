#include "env/posix/input/input_file.h"

#include <algorithm>
#include <cerrno>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "env/posix/system_error.h"

namespace quorate::posix {

Result<InputFile> InputFile::open(const std::string& path) {
  return open_at(AT_FDCWD, path, path, /*follows_link=*/true);
}

Result<InputFile> InputFile::open_in(const Descriptor& folder, const std::string& name, const std::string& path) {
  return open_at(folder.get(), name, path, /*follows_link=*/false);
}

Result<InputFile> InputFile::open_at(int folder, const std::string& name, const std::string& path, bool follows_link) {
  struct stat about{};
  const auto check = [&](bool is_known) -> Status {
    if (const int number = errno; !is_known) {
      return std::unexpected(system_error("open '" + path + "'", number));
    }
    return S_ISREG(about.st_mode) ? Status() : fail(ErrorCode::corrupt, "'" + path + "' is not a regular file");
  };
  // Look before opening, which can start a device. Look again afterwards, because the file may have been replaced.
  const int stat_flags = follows_link ? 0 : AT_SYMLINK_NOFOLLOW;
  QUORATE_TRY(check(::fstatat(folder, name.c_str(), &about, stat_flags) == 0));
  InputFile file;
  file.path_ = path;
  const int flags = O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC | (follows_link ? 0 : O_NOFOLLOW);
  file.descriptor_ = Descriptor(::openat(folder, name.c_str(), flags));
  QUORATE_TRY(check(file.descriptor_.is_open() && ::fstat(file.descriptor_.get(), &about) == 0));
  file.size_bytes_ = static_cast<std::uint64_t>(about.st_size);
  return file;
}

Result<std::string> InputFile::read_all(const Result<InputFile>& file, std::uint64_t max_bytes) {
  QUORATE_TRY(file);
  if (file->size_bytes_ > max_bytes) {
    return fail(ErrorCode::corrupt, "'" + file->path_ + "' has " + std::to_string(file->size_bytes_) +
                                        " bytes; the limit is " + std::to_string(max_bytes));
  }
  return file->read(0, file->size_bytes_);
}

Result<std::string> InputFile::read(std::uint64_t offset, std::uint64_t size) const {
  std::string bytes(static_cast<std::size_t>(std::min(size, size_bytes_ - std::min(offset, size_bytes_))), '\0');
  for (std::size_t done = 0; done < bytes.size();) {
    const ssize_t got =
        ::pread(descriptor_.get(), &bytes[done], bytes.size() - done, static_cast<off_t>(offset + done));
    if (const int number = errno; got < 0 && number != EINTR) {
      return std::unexpected(read_error(path_, number));
    }
    if (got == 0) {
      return fail(ErrorCode::corrupt, "'" + path_ + "' became shorter while it was read");
    }
    done += static_cast<std::size_t>(std::max<ssize_t>(got, 0));
  }
  return bytes;
}

}  // namespace quorate::posix
