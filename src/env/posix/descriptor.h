#pragma once
// The file descriptors that a node owns, and how they are kept out of child processes.
//
// O_CLOEXEC is not enough for the library. A child that never calls exec() shares the directory's lock and the sockets,
// so the node could not restart while that child runs. So all owned descriptors are recorded, and the child closes
// them. Thread-safe.

#include <shared_mutex>

namespace quorate::posix {

/// From now on, each child of fork() closes the owned descriptors. It must not use or destroy their owners.
void close_descriptors_in_children();

/// Blocks fork() while the result exists. Hold it from the creation of a socket or lock file until own_descriptor().
[[nodiscard]] std::shared_lock<std::shared_mutex> delay_forks();

/// Records the descriptor as owned, and returns it. A negative number is only returned, and errno is kept.
int own_descriptor(int number);
/// Closes a descriptor that own_descriptor() has recorded. Does nothing for a negative number.
void close_owned_descriptor(int number);

/// An owned file descriptor, closed by the destructor.
class Descriptor {
 public:
  Descriptor() = default;
  explicit Descriptor(int number) : number_(own_descriptor(number)) {}
  ~Descriptor() { close_owned_descriptor(number_); }
  Descriptor(Descriptor&& other) noexcept : number_(other.number_) { other.number_ = -1; }
  Descriptor& operator=(Descriptor&& other) noexcept;
  [[nodiscard]] int get() const { return number_; }
  [[nodiscard]] bool is_open() const { return number_ >= 0; }

 private:
  int number_ = -1;
};

}  // namespace quorate::posix
