// Reads random fields from random bytes. The fields that were read must give the same bytes when they are written
// again. The first half of the input chooses the types.

#include "zookeeper/tree/jute.h"

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "target.h"

namespace quorate::fuzz::jute {

void run(ByteView input) {
  const std::string_view types = input.substr(0, input.size() / 2);
  const std::string_view bytes = input.substr(input.size() / 2);
  zookeeper::tree::JuteReader in(bytes);
  for (const char type : types) {
    const std::size_t before = in.remaining();
    zookeeper::tree::JuteWriter field;
    switch (static_cast<unsigned char>(type) % 4) {
      case 0: field.int32(in.int32()); break;
      case 1: field.int64(in.int64()); break;
      case 2: field.buffer(in.buffer()); break;
      default: {
        const std::size_t count = in.count(1);
        QUORATE_ASSERT(count <= in.remaining(), "the elements fit", count, in.remaining());
        if (count == 0) {
          continue;  // null or empty
        }
        field.count(count);
      }
    }
    if (!in.ok()) {
      QUORATE_ASSERT(in.remaining() == 0 && in.int64() == 0, "nothing is read after a failure");
      return;
    }
    QUORATE_ASSERT(field.view() == bytes.substr(bytes.size() - before, field.size()), "the same bytes", before);
  }
}

Seeds seeds() { return {std::string("\2\0\1\3\0\0\0\0\1a", 10)}; }

const Target kTarget("jute", seeds, run);

}  // namespace quorate::fuzz::jute
