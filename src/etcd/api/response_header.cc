#include "etcd/api/response_header.h"

#include <algorithm>

#include "base/assert.h"
#include "codec/field_writer.h"
#include "codec/varint.h"
#include "etcd/wire/field_numbers.h"

namespace quorate::etcd {
namespace {

constexpr char kHeaderTag = 0x0A;    // field 1, bytes
constexpr char kRevisionTag = 0x18;  // ResponseHeader.revision, varint
constexpr char kTermTag = 0x20;      // ResponseHeader.raft_term, varint
constexpr std::size_t kMaxHeaderBytes = 2 + 4 * (1 + codec::kMaxVarintBytes);

}  // namespace

char* BufferArena::reserve(std::size_t size) {
  if (block_ == nullptr || size_ - used_ < size) {
    size_ = std::max(size, kBlockBytes);
    block_ = std::make_shared_for_overwrite<char[]>(size_);
    used_ = 0;
  }
  return block_.get() + used_;
}

Buffer BufferArena::commit(const char* end) {
  const char* begin = block_.get() + used_;
  const auto size = static_cast<std::size_t>(end - begin);
  QUORATE_ASSERT(size <= size_ - used_, "a part fits into its reserved space", size, size_, used_);
  used_ += size;
  return Buffer::share(block_, ByteView(begin, size));
}

Headers::Headers(ClusterId cluster, NodeId member)
    : identity_(codec::FieldWriter()
                    .number_if_set(wire::numbers::ResponseHeader::kClusterId, cluster.value())
                    .number_if_set(wire::numbers::ResponseHeader::kMemberId, member.value())
                    .take()) {}

const Buffer& Headers::header(std::int64_t revision, Term term) {
  if (is_set_ && revision == revision_ && term == term_) {
    return header_;
  }
  char* begin = arena_.reserve(kMaxHeaderBytes);
  char* to = std::copy(identity_.begin(), identity_.end(), begin + 2);
  if (revision != 0) {
    *to++ = kRevisionTag;
    to = codec::store_varint(to, static_cast<std::uint64_t>(revision));
  }
  if (!term.is_none()) {
    *to++ = kTermTag;
    to = codec::store_varint(to, term.value());
  }
  begin[0] = kHeaderTag;
  begin[1] = static_cast<char>(to - begin - 2);  // at most 44 bytes, so the length is one byte
  header_ = arena_.commit(to);
  revision_ = revision;
  term_ = term;
  is_set_ = true;
  return header_;
}

}  // namespace quorate::etcd
