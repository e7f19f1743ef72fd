#include "etcd/files/bbolt/writer.h"

#include "base/assert.h"
#include "codec/writer.h"

namespace quorate::etcd::bbolt {
namespace {

constexpr std::size_t kMinChildren = 2;
/// A leaf has at least this many bytes for each byte of padding, unless it is the last of its bucket.
constexpr std::size_t kLeafBytesPerPadding = 32;

void write_page_header(codec::Writer& out, PageId id, std::uint16_t flags, std::size_t count, std::size_t overflow) {
  out.u64(id);
  out.u16(flags);
  out.u16(static_cast<std::uint16_t>(count));
  out.u32(static_cast<std::uint32_t>(overflow));
}

/// True if a leaf should end before an element of `added_bytes`. Otherwise it grows by overflow pages.
bool is_leaf_full(std::size_t leaf_bytes, std::size_t added_bytes) {
  const std::size_t padding = (kPageBytes - leaf_bytes % kPageBytes) % kPageBytes;
  return added_bytes > padding && kLeafBytesPerPadding * padding <= leaf_bytes;
}

}  // namespace

Writer::Writer(Totals totals) : promised_(totals) { write_head(totals); }

void Writer::pad() { out_.append((kPageBytes - out_.size() % kPageBytes) % kPageBytes, '\0'); }

/// Writes the start of the file. Its two meta pages are equal except for the transaction number: bbolt opens the one
/// with the higher number.
void Writer::write_head(Totals totals) {
  for (PageId page = 0; page < kFirstDataPage; ++page) {
    codec::Writer meta;
    meta.u32(kMagic);
    meta.u32(kVersion);
    meta.u32(static_cast<std::uint32_t>(kPageBytes));
    meta.u32(0);  // flags
    meta.u64(totals.root);
    meta.u64(0);  // the root bucket's sequence
    meta.u64(kNoFreelist);
    meta.u64(totals.pages);
    meta.u64(page);  // the transaction id, for which the meta page's own number is used
    QUORATE_ASSERT(meta.size() == kMetaSummedBytes, "a meta page has a fixed size", meta.size());
    meta.u64(meta_checksum(meta.view()));
    codec::Writer header;
    write_page_header(header, page, kMetaPage, 0, 0);
    out_ += header.take() + meta.take();
    pad();
  }
}

std::uint64_t Writer::max_pages(std::uint64_t items, std::uint64_t item_bytes) {
  constexpr std::uint64_t kMinBytesOfLeafPage =
      kPageBytes * kLeafBytesPerPadding / (kLeafBytesPerPadding + 1) - kPageHeaderBytes;
  constexpr std::uint64_t kMinChildrenOfFullBranch =
      (kPageBytes - kPageHeaderBytes) / (kElementBytes + 64) - kMinChildren;
  std::uint64_t level = (item_bytes + items * kElementBytes) / kMinBytesOfLeafPage + 2;
  std::uint64_t pages = level;
  while (level > 1) {
    level = level / kMinChildrenOfFullBranch + 1;
    pages += level;
  }
  return pages;
}

void Writer::add_free_pages(std::uint64_t count) {
  QUORATE_ASSERT(!is_in_bucket_, "free pages follow a bucket", name_);
  next_page_ += count;
  if (!is_measuring()) {
    out_.append(static_cast<std::size_t>(count * kPageBytes), '\0');
  }
}

void Writer::begin_bucket(ByteView name) {
  QUORATE_ASSERT(!is_in_bucket_ && !name.empty() && !buckets_.contains(std::string(name)),
                 "buckets do not overlap, and each comes once", name);
  is_in_bucket_ = true;
  name_ = name;
  last_key_.clear();
}

void Writer::add(ByteView key, ByteView value) {
  QUORATE_ASSERT(is_in_bucket_ && last_key_ < key, "keys rise within a bucket", name_);
  last_key_ = key;
  add_element(0, {.key = std::string(key),
                  .value = std::string(is_measuring() ? ByteView() : value),
                  .value_bytes = value.size()});
}

void Writer::end_bucket() {
  is_in_bucket_ = false;
  const PageId root = end_tree();
  buckets_.emplace(std::move(name_), root);
}

Totals Writer::finish() {
  for (const auto& [name, root] : buckets_) {
    codec::Writer bucket;
    bucket.u64(root);
    bucket.u64(0);  // sequence
    const std::size_t bytes = bucket.size();
    add_element(0, {.key = name, .value = bucket.take(), .value_bytes = bytes, .flags = kBucketElement});
  }
  const PageId root = end_tree();
  const Totals totals{.root = root, .pages = next_page_};
  QUORATE_ASSERT(is_measuring() || promised_ == totals, "both runs write the same", totals.pages);
  return totals;
}

// ---- the tree -------------------------------------------------------------------------------------------------

void Writer::add_element(std::size_t level, Element element) {
  if (level == levels_.size()) {
    levels_.emplace_back();
  }
  const bool is_leaf = level == 0;
  const std::size_t bytes = kElementBytes + element.key.size() + element.value_bytes;
  const std::size_t kept_back = is_leaf ? 0 : kMinChildren;
  // A branch page is written only if at least two children remain for the next branch page.
  const std::size_t count = levels_[level].elements.size();
  const bool is_full = is_leaf ? is_leaf_full(levels_[level].bytes, bytes)
                               : levels_[level].bytes + bytes > kPageBytes && count >= 2 * kMinChildren;
  if (is_full) {
    std::string first_key = levels_[level].elements.front().key;
    const PageId page = write_page(level, count - kept_back);
    add_element(level + 1, {.key = std::move(first_key), .child = page});
  }
  levels_[level].bytes += bytes;
  levels_[level].elements.push_back(std::move(element));
}

/// Writes the first `count` pending elements of this B+tree level as one page, with as many overflow pages as they
/// need.
PageId Writer::write_page(std::size_t level, std::size_t count) {
  Level& filled = levels_[level];
  const PageId id = next_page_;
  std::size_t bytes = kPageHeaderBytes;
  for (std::size_t i = 0; i < count; ++i) {
    bytes += kElementBytes + filled.elements[i].key.size() + filled.elements[i].value_bytes;
  }
  const std::size_t pages = (bytes + kPageBytes - 1) / kPageBytes;
  next_page_ += pages;
  if (!is_measuring()) {
    encode_page(level, count, id, pages);
  }
  filled.elements.erase(filled.elements.begin(), filled.elements.begin() + static_cast<std::ptrdiff_t>(count));
  filled.bytes -= bytes - kPageHeaderBytes;
  return id;
}

void Writer::encode_page(std::size_t level, std::size_t count, PageId id, std::size_t pages) {
  const Level& filled = levels_[level];
  codec::Writer page;
  write_page_header(page, id, level == 0 ? kLeafPage : kBranchPage, count, pages - 1);
  std::size_t position = count * kElementBytes;  // offset of the data, relative to its element
  for (std::size_t i = 0; i < count; ++i) {
    const Element& element = filled.elements[i];
    if (level == 0) {
      page.u32(element.flags);
    }
    page.u32(static_cast<std::uint32_t>(position));
    page.u32(static_cast<std::uint32_t>(element.key.size()));
    if (level == 0) {
      page.u32(static_cast<std::uint32_t>(element.value_bytes));
    } else {
      page.u64(element.child);
    }
    position += element.key.size() + element.value_bytes - kElementBytes;
  }
  out_.reserve(out_.size() + pages * kPageBytes);
  out_ += page.view();
  for (std::size_t i = 0; i < count; ++i) {
    out_.append(filled.elements[i].key).append(filled.elements[i].value);
  }
  pad();
}

PageId Writer::end_tree() {
  if (levels_.empty()) {
    levels_.emplace_back();
  }
  // A level with a single page is the root. Otherwise its last page is added to the level above.
  for (std::size_t level = 0;; ++level) {
    const bool is_root = level + 1 == levels_.size();
    std::string first_key = levels_[level].elements.empty() ? std::string() : levels_[level].elements.front().key;
    const PageId page = write_page(level, levels_[level].elements.size());
    if (is_root) {
      levels_.clear();
      return page;
    }
    add_element(level + 1, {.key = std::move(first_key), .child = page});
  }
}

}  // namespace quorate::etcd::bbolt
