#pragma once
// An allocator for millions of small blocks. malloc would add 8 bytes to each and round up to a multiple of 16.
//
// Invariants:
//   1. A block never moves. All blocks of a page have the same size.
//   2. An empty page is freed, so that its memory can be reused for other block sizes.
// Owned by the node table.

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

namespace quorate::zookeeper::tree {

class BlockPool {
 public:
  /// The location of a block. A handle takes less memory than a pointer plus a size.
  struct Handle {
    std::uint32_t page = 0;
    std::uint16_t unit = 0;
    friend bool operator==(const Handle&, const Handle&) = default;
  };

  BlockPool() : pages_(1) {}

  /// Allocates a block of `size` bytes. `size` must be at least 1.
  [[nodiscard]] Handle take(std::size_t size);
  void deallocate(Handle handle);
  /// True if the block can be reused for `size` bytes, because take(size) would pick the same size class. Always false
  /// for large blocks.
  [[nodiscard]] bool fits(Handle handle, std::size_t size) const;
  [[nodiscard]] char* at(Handle handle) const { return pages_[handle.page].bytes.get() + handle.unit * kUnitBytes; }
  /// The size of all pages.
  [[nodiscard]] std::uint64_t size_bytes() const { return size_bytes_; }
  /// Includes the table of pages, and the allocator's overhead for each.
  [[nodiscard]] std::uint64_t memory_bytes() const { return size_bytes_ + pages_.size() * sizeof(Page) + pages() * 16; }
  [[nodiscard]] std::size_t pages() const { return pages_.size() - 1 - free_numbers_.size(); }

 private:
  static constexpr std::size_t kUnitBytes = 4;
  static constexpr std::size_t kPageBytes = 32U << 10;
  static constexpr std::size_t kLargestBytes = 2048;  ///< each larger block gets its own page
  static constexpr std::uint16_t kNoUnit = UINT16_MAX;
  static constexpr std::uint32_t kNoPage = 0;

  struct Page {
    std::unique_ptr<char[]> bytes;
    std::uint32_t size_bytes = 0;
    std::uint32_t next = kNoPage;  ///< the next page with free space for blocks of this size
    std::uint32_t previous = kNoPage;
    std::uint16_t block_units = 0;  ///< the block size in units; 0: the page holds one large block
    std::uint16_t blocks = 0;
    std::uint16_t free = kNoUnit;  ///< head of the free list; a free block stores the offset of the next
    std::uint16_t unused = 0;      ///< the units from here on have never been allocated
  };

  [[nodiscard]] static std::uint16_t units_for(std::size_t size);
  [[nodiscard]] std::uint32_t add_page(std::size_t bytes);
  void free_page(std::uint32_t number);
  [[nodiscard]] static bool has_room(const Page& page);
  void enter(std::uint32_t number);
  void leave(std::uint32_t number);

  std::vector<Page> pages_;  ///< index 0 is unused
  std::vector<std::uint32_t> free_numbers_;
  std::uint64_t size_bytes_ = 0;
  /// The first page with free space, indexed by block size in units.
  std::array<std::uint32_t, kLargestBytes / kUnitBytes + 1> with_room_{};
};

}  // namespace quorate::zookeeper::tree
