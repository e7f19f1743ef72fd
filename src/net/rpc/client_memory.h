#pragma once
// The memory that the clients of a node hold, as requests and as answers that they have not read, over all ports.
//
// Invariant: after each call of count() the sum is within the limit. The largest holders are cut off for that. So a
// client that holds at most 7/8 of the limit, divided by the number of connections, is served during any flood.
// Owned by the daemon, on the loop. It outlives the listeners.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::rpc {

class ClientMemory {
 public:
  /// A connection, or a large answer that is not yet in the queue of its connection.
  class Holder {
   public:
    virtual ~Holder() = default;
    [[nodiscard]] virtual std::string_view remote() const = 0;
    /// The bytes held now. They must be 0, and counted, before the holder is destroyed.
    [[nodiscard]] virtual std::size_t held_bytes() const = 0;
    /// Frees the memory by the end of the loop iteration. held_bytes() is 0 from now on.
    virtual void cut_off() = 0;

   private:
    friend class ClientMemory;
    std::size_t bytes_ = 0;
    std::size_t index_ = 0;  ///< its place in holders_, if `bytes_` is not 0
  };
  /// Gets the address of a client that is cut off, and the bytes that it held.
  using Report = std::function<void(std::string_view remote, std::size_t bytes)>;

  ClientMemory(std::size_t limit_bytes, Report report) : limit_bytes_(limit_bytes), report_(std::move(report)) {}

  /// Counts what `holder` holds now. May cut off any holder, also this one.
  void count(Holder& holder);

  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] std::size_t limit_bytes() const { return limit_bytes_; }
  [[nodiscard]] std::uint64_t cut_off_count() const { return cut_off_count_; }

 private:
  void set(Holder& holder, std::size_t bytes);

  const std::size_t limit_bytes_;
  const Report report_;
  std::vector<Holder*> holders_;  ///< those that hold anything
  std::size_t bytes_ = 0;
  std::uint64_t cut_off_count_ = 0;
};

}  // namespace quorate::rpc
