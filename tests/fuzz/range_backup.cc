// Parses arbitrary bytes as a file written by `quorate range backup`.
//
// Input: frames, each a one-byte kind followed by its content. The target computes their checksums.

#include "codec/crc32c.h"
#include "codec/field_writer.h"
#include "codec/writer.h"
#include "range/backup_file.h"
#include "ranges/admin/messages.h"
#include "target.h"

namespace quorate::fuzz::range_backup {

bool is_accepted(ByteView frames) {
  codec::Writer file;
  file.bytes("quorate-ranges 1\n");
  std::uint32_t checksum = 0;
  for (const Buffer& frame : split(frames)) {
    checksum = codec::crc32c(frame.view(), checksum);
    file.bytes(frame.view().substr(0, 1));
    file.u32(static_cast<std::uint32_t>(frame.size() - 1));
    file.u32(checksum);
    file.bytes(frame.view().substr(1));
  }
  return range_cli::read_backup(write_file("backup", file.view()), {}).has_value();
}

void run(ByteView input) { (void)is_accepted(input); }

Seeds seeds() {
  const std::vector<ranges::Pair> pairs{{Buffer::copy_of("k"), Buffer::copy_of("v")}};
  const std::string frames = join({"T" + codec::FieldWriter().number(1, 9).take(),
                                   "R" + codec::FieldWriter().bytes(1, "a").take(), "P" + ranges::encode_pairs(pairs),
                                   "E" + codec::FieldWriter().number(1, 1).number(2, 1).number(3, 2).take()});
  QUORATE_ASSERT(is_accepted(frames), "the target writes today's format");
  return {frames};
}

const Target kTarget("range_backup", seeds, run);

}  // namespace quorate::fuzz::range_backup
