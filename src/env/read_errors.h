#pragma once
// Tells an unreadable block from the other reasons why a read of a file can fail.
//
// A device reports a bad sector as an error of the read. So do file systems and device mappers that keep checksums,
// for a wrong one. Both are damage, like a wrong checksum in our own formats. A failed write or sync is not.

#include <cerrno>

#include "base/result.h"

namespace quorate::env {

/// The code for a read of an open file that has failed with the errno value `number`: ErrorCode::corrupt if the stored
/// bytes are unreadable, and ErrorCode::io otherwise.
[[nodiscard]] constexpr ErrorCode code_of_failed_read(int number) {
  switch (number) {
    case EIO:
    case ENODATA:  // the block layer's medium error
    case EILSEQ:   // the block layer's integrity error
    case EBADMSG:  // ext4, XFS and F2FS: a wrong checksum
    case EUCLEAN:  // the same: a damaged structure
      return ErrorCode::corrupt;
    default: return ErrorCode::io;
  }
}

}  // namespace quorate::env
