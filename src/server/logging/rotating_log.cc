#include "server/logging/rotating_log.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <vector>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#include "base/utc_text.h"

namespace quorate::server {
namespace {

namespace fs = std::filesystem;

constexpr std::uint64_t kMegabyte = 1U << 20;
constexpr std::string_view kZipped = ".gz";
constexpr std::size_t kTimeSize = std::string_view("2026-01-31T12-00-00.000").size();

/// The time in the name of a rotated file, as etcd writes it: without colons and without a zone.
std::string time_text(std::chrono::system_clock::time_point at, bool is_local) {
  if (is_local) {
    const std::time_t unix_seconds = std::chrono::system_clock::to_time_t(at);
    std::tm local{};
    ::localtime_r(&unix_seconds, &local);
    at += std::chrono::seconds(local.tm_gmtoff);
  }
  std::string text = utc_text(std::chrono::floor<std::chrono::milliseconds>(at)).substr(0, kTimeSize);
  std::ranges::replace(text, ':', '-');
  return text;
}

/// The name of a rotated file: the time is inserted before the extension.
fs::path backup_of(const fs::path& path, std::string_view time) {
  return path.parent_path() / (path.stem().string() + "-" + std::string(time) + path.extension().string());
}

struct Backup {
  fs::path path;
  std::string time;
  bool is_zipped = false;
};

/// The rotated files of a log, newest first.
std::vector<Backup> find_backups(const fs::path& path) {
  std::vector<Backup> found;
  std::error_code ignored;
  const fs::path directory = path.has_parent_path() ? path.parent_path() : fs::path(".");
  const std::string prefix = path.stem().string() + "-";
  for (const fs::directory_entry& entry : fs::directory_iterator(directory, ignored)) {
    std::string name = entry.path().filename().string();
    const bool is_zipped = name.ends_with(kZipped);
    name.resize(name.size() - (is_zipped ? kZipped.size() : 0));
    const std::size_t size = prefix.size() + kTimeSize + path.extension().string().size();
    const bool has_same_name =
        name.size() == size && name.starts_with(prefix) && name.ends_with(path.extension().string());
    if (has_same_name && name[prefix.size() + 10] == 'T') {
      found.push_back({entry.path(), name.substr(prefix.size(), kTimeSize), is_zipped});
    }
  }
  std::ranges::sort(found, std::ranges::greater{}, &Backup::time);
  return found;
}

/// Replaces the file with its compressed form. On failure, the original is kept.
void compress(const fs::path& path) {
  const std::string target = path.string() + std::string(kZipped);
  std::ifstream in(path, std::ios::binary);
  const gzFile out = ::gzopen(target.c_str(), "wb");
  bool is_written = in.is_open() && out != nullptr;
  std::vector<char> block(64U << 10);
  while (is_written && in) {
    in.read(block.data(), static_cast<std::streamsize>(block.size()));
    const auto size = static_cast<unsigned>(in.gcount());
    is_written = size == 0 || ::gzwrite(out, block.data(), size) == static_cast<int>(size);
  }
  is_written = is_written && in.eof();
  const bool is_closed = out != nullptr && ::gzclose(out) == Z_OK;
  std::error_code ignored;
  fs::remove(is_written && is_closed ? path : fs::path(target), ignored);
}

void clean_up(const fs::path& path, const LogRotation& rotation) {
  const std::string oldest =
      time_text(std::chrono::system_clock::now() - std::chrono::days(rotation.max_age_days), rotation.has_local_time);
  std::uint32_t kept = 0;
  for (const Backup& backup : find_backups(path)) {
    const bool is_surplus = rotation.max_backups > 0 && kept >= rotation.max_backups;
    const bool is_old = rotation.max_age_days > 0 && backup.time < oldest;
    if (is_surplus || is_old) {
      std::error_code ignored;
      fs::remove(backup.path, ignored);
      continue;
    }
    ++kept;
    if (rotation.compresses && !backup.is_zipped) {
      compress(backup.path);
    }
  }
}

/// A signal concerns the whole process, and the logs have different owners.
struct OpenLogs {
  std::mutex mutex;
  std::vector<std::weak_ptr<RotatingLog>> logs;
};

OpenLogs& open_logs() {
  static OpenLogs all;
  return all;
}

}  // namespace

Result<std::shared_ptr<RotatingLog>> RotatingLog::open(const std::string& path, const LogRotation& rotation) {
  return start(std::make_shared<RotatingLog>(path, rotation));
}

Result<std::shared_ptr<RotatingLog>> RotatingLog::open(const std::string& path) {
  return start(std::make_shared<RotatingLog>(path, std::nullopt));
}

Result<std::shared_ptr<RotatingLog>> RotatingLog::start(std::shared_ptr<RotatingLog> log) {
  QUORATE_TRY(log->open_file());
  const std::scoped_lock lock(open_logs().mutex);
  std::erase_if(open_logs().logs, [](const std::weak_ptr<RotatingLog>& one) { return one.expired(); });
  open_logs().logs.push_back(log);
  return log;
}

Status RotatingLog::reopen_all() {
  std::unique_lock listing(open_logs().mutex);
  const std::vector<std::weak_ptr<RotatingLog>> logs = open_logs().logs;
  listing.unlock();
  Status all;
  for (const std::weak_ptr<RotatingLog>& listed : logs) {
    if (const std::shared_ptr<RotatingLog> log = listed.lock()) {
      const std::scoped_lock lock(log->mutex_);
      const Status followed = log->follow_path();
      all = all ? followed : all;
    }
  }
  return all;
}

void RotatingLog::drain() {
  if (worker_) {
    worker_->drain();
  }
}

Status RotatingLog::open_file() {
  std::error_code ignored;
  if (const fs::path directory = fs::path(path_).parent_path(); !directory.empty()) {
    fs::create_directories(directory, ignored);
  }
  const mode_t mode = rotation_ ? 0600 : 0666;  // as in etcd
  posix::Descriptor opened(::open(path_.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, mode));
  struct stat about{};
  if (!opened.is_open() || ::fstat(opened.get(), &about) != 0) {
    return fail(ErrorCode::io, "cannot open log file '" + path_ + "': " + std::strerror(errno));
  }
  file_ = std::move(opened);
  file_id_ = {about.st_dev, about.st_ino};
  size_ = static_cast<std::uint64_t>(about.st_size);
  ends_within_line_ = ends_within_line_ && size_ > 0;
  return {};
}

/// Notices that another program has moved, deleted or truncated the file.
Status RotatingLog::follow_path() {
  struct stat about{};
  if (::stat(path_.c_str(), &about) != 0 || std::pair(about.st_dev, about.st_ino) != file_id_) {
    return open_file();
  }
  if (S_ISREG(about.st_mode) && std::cmp_less(about.st_size, size_)) {
    size_ = static_cast<std::uint64_t>(about.st_size);
    ends_within_line_ = false;
  }
  return {};
}

void RotatingLog::rotate() {
  const std::string backup =
      backup_of(path_, time_text(std::chrono::system_clock::now(), rotation_->has_local_time)).string();
  // If someone has moved or deleted the file, it must not keep growing unseen.
  const bool is_path_free = ::rename(path_.c_str(), backup.c_str()) == 0 || errno == ENOENT;
  if (!is_path_free || !open_file()) {
    size_ = 0;  // rotation failed; retry once the file has grown by the size limit again
    return;
  }
  if (!worker_) {
    worker_.emplace("log-rotation");
  }
  worker_->add([path = path_, rotation = *rotation_] { clean_up(path, rotation); });
}

void RotatingLog::sink_it_(const spdlog::details::log_msg& line) {
  if (const Status followed = follow_path(); !followed) {
    if (struct stat old{}; ::fstat(file_.get(), &old) != 0 || old.st_nlink == 0) {
      spdlog::throw_spdlog_ex(followed.error().text);
    }
  }
  const std::string text =
      (ends_within_line_ ? "\n" : "") + std::string(line.payload.data(), line.payload.size()) + "\n";
  if (rotation_ && size_ > 0 && size_ + text.size() > rotation_->max_megabytes * kMegabyte) {
    rotate();
  }
  for (std::size_t done = 0; done < text.size();) {
    const ssize_t written = ::write(file_.get(), text.data() + done, text.size() - done);
    if (written < 0 && errno != EINTR) {
      const int error = errno;
      spdlog::throw_spdlog_ex("cannot write to log file '" + path_ + "'", error);
    }
    if (written > 0) {
      done += static_cast<std::size_t>(written);
      size_ += static_cast<std::size_t>(written);
      ends_within_line_ = text[done - 1] != '\n';
    }
  }
}

}  // namespace quorate::server
