#include "env/posix/descriptor.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include <pthread.h>
#include <unistd.h>

namespace quorate::posix {
namespace {

struct OwnedDescriptors {
  std::shared_mutex forks;  ///< fork() holds it exclusively
  std::mutex mutex;         ///< guards `is_owned`; taken only while `forks` is held
  std::vector<bool> is_owned;

  void set(int number, bool value) {
    const auto at = static_cast<std::size_t>(number);
    const std::lock_guard lock(mutex);
    is_owned.resize(std::max(is_owned.size(), at + 1));
    is_owned[at] = value;
  }
};

/// Never destroyed, because a static object may own descriptors.
OwnedDescriptors& owned_descriptors() {
  static auto* const owned = new OwnedDescriptors();
  return *owned;
}

void close_all_in_child() {
  OwnedDescriptors& owned = owned_descriptors();
  for (std::size_t number = 0; number < owned.is_owned.size(); ++number) {
    if (owned.is_owned[number]) {
      ::close(static_cast<int>(number));
    }
  }
  owned.is_owned.clear();
  std::construct_at(&owned.forks);  // unlock() would fail, because this thread has a new id in the child
}

}  // namespace

void close_descriptors_in_children() {
  [[maybe_unused]] static const int once = ::pthread_atfork(
      [] { owned_descriptors().forks.lock(); }, [] { owned_descriptors().forks.unlock(); }, close_all_in_child);
}

// A thread may hold this twice: glibc admits further readers while a writer waits.
std::shared_lock<std::shared_mutex> delay_forks() { return std::shared_lock(owned_descriptors().forks); }

int own_descriptor(int number) {
  if (number >= 0) {
    const auto no_fork = delay_forks();
    owned_descriptors().set(number, true);
  }
  return number;
}

void close_owned_descriptor(int number) {
  if (number >= 0) {
    const auto no_fork = delay_forks();
    owned_descriptors().set(number, false);
    ::close(number);
  }
}

Descriptor& Descriptor::operator=(Descriptor&& other) noexcept {
  std::swap(number_, other.number_);
  return *this;
}

}  // namespace quorate::posix
