// Gives the same bytes to our request reader and to protobuf. Both must accept or refuse them, and find the same value
// in every field. The first byte selects the message.

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "codec/field_writer.h"
#include "etcd/wire/same_for_test.h"
#include "target.h"

namespace quorate::fuzz::etcd_request {

using namespace codec;       // NOLINT(google-build-using-namespace)
using namespace etcd::wire;  // NOLINT(google-build-using-namespace)

namespace pb = etcdserverpb;

template <class Ours, class Theirs>
void compare(std::string_view bytes) {
  Ours ours;
  Theirs theirs;
  const bool we_accept = read_request(bytes, ours);
  const bool they_accept = theirs.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
  // We refuse nesting beyond 64 levels, protobuf beyond 100. Each level of such a message takes two bytes.
  const bool may_be_deep = bytes.size() >= 2 * kMaxMessageDepth;
  QUORATE_ASSERT(we_accept == they_accept || (they_accept && may_be_deep), "both accept the bytes or both refuse them",
                 we_accept, they_accept);
  QUORATE_ASSERT(!we_accept || etcd::wire::test::same(ours, theirs), "both find the same values", bytes.size());
}

void run(ByteView input) {
  const ByteView bytes = input.substr(1);
  switch (tag_of(input) % 8) {
    case 0: compare<RangeRequest, pb::RangeRequest>(bytes); break;
    case 1: compare<PutRequest, pb::PutRequest>(bytes); break;
    case 2: compare<DeleteRangeRequest, pb::DeleteRangeRequest>(bytes); break;
    case 3: compare<CompactionRequest, pb::CompactionRequest>(bytes); break;
    case 4: compare<LeaseGrantRequest, pb::LeaseGrantRequest>(bytes); break;
    case 5: compare<LeaseRevokeRequest, pb::LeaseRevokeRequest>(bytes); break;
    case 6: compare<AlarmRequest, pb::AlarmRequest>(bytes); break;
    default: compare<TxnRequest, pb::TxnRequest>(bytes); break;
  }
}

Seeds seeds() {
  const Buffer put = encode_request(PutRequest{.key = "key", .value = "value", .lease = 7});
  const std::string operation = FieldWriter().bytes(2, put.view()).take();
  const std::string compare = FieldWriter().number(2, 1).bytes(3, "key").number(5, 9).take();
  return {tagged(0, encode_request(RangeRequest{.key = "a", .range_end = "z", .limit = 3}).view()),
          tagged(1, put.view()),
          tagged(7, FieldWriter().bytes(1, compare).bytes(2, operation).bytes(3, operation).take())};
}

const Target kTarget("etcd_request", seeds, run);

}  // namespace quorate::fuzz::etcd_request
