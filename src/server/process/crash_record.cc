#include "server/process/crash_record.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mman.h>
#include <unistd.h>

namespace quorate::server {

CrashRecord::CrashRecord(const NodeResources& resources, EventLog& log)
    : path_(resources.directory->path() + "/applying"), loop_(*resources.loop) {
  constexpr std::uint64_t kCrashesForError = 3;
  constexpr ssize_t kBytes = sizeof(Content);
  const posix::Descriptor file(::open(path_.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
  Content content;
  const bool has_crashed = ::pread(file.get(), &content, kBytes, 0) == kBytes;
  if (!has_crashed || content.cluster != resources.directory->cluster()) {
    content = {};
    content.cluster = resources.directory->cluster();
  }
  if (const group::EntryPlace entry = std::exchange(content.current, {}).suspect(); !entry.index.is_none()) {
    content.crashes = std::exchange(content.previous, entry) == entry ? content.crashes + 1 : 1;
    log.write(content.crashes < kCrashesForError ? Level::warn : Level::error,
              "the previous process ended while it was applying a log entry",
              {{"entry", fmt::format("{:x}/{}/{}", content.cluster.value(), entry.group.value(), entry.index.value())},
               {"times", std::to_string(content.crashes)},
               {"next",
                "no action is needed unless this member keeps crashing at this entry; then see "
                "docs/operating/disaster-recovery.md#an-entry-that-cannot-be-applied"}});
  }
  if (::pwrite(file.get(), &content, kBytes, 0) == kBytes && has_crashed) {
    void* const address = ::mmap(nullptr, kBytes, PROT_READ | PROT_WRITE, MAP_SHARED, file.get(), 0);
    mapped_ = address == MAP_FAILED ? nullptr : static_cast<Content*>(address);
  }
  group::g_current_entry = mapped_ == nullptr ? &in_memory_ : &mapped_->current;
}

CrashRecord::~CrashRecord() {
  group::g_current_entry = nullptr;
  if (mapped_ != nullptr) {
    ::munmap(mapped_, sizeof(Content));
  }
  ::unlink(path_.c_str());
}

void CrashRecord::end_later() { timer_.arm(loop_.now() + std::chrono::minutes(2)); }

void CrashRecord::on_timer(std::uint64_t) {
  if (group::g_current_entry->suspect().index.is_none()) {
    group::g_current_entry = &in_memory_;
  } else {
    end_later();
  }
}

}  // namespace quorate::server
