#pragma once
// Receives the records of a state that is built from other data, such as a backup.

#include "base/bytes.h"
#include "base/result.h"

namespace quorate::group {

class RecordSink {
 public:
  virtual ~RecordSink() = default;
  [[nodiscard]] virtual Status put(Buffer key, Buffer value) = 0;
};

}  // namespace quorate::group
