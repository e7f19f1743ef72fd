#pragma once
// One forward cursor over several kinds of a range's records, ordered by key without the prefix.
//
// A transactional range stores each kind of record separately. Through this cursor, all records of a user key are
// adjacent. No key appears in two of the underlying cursors. The cursor may be used on a reader thread.

#include <memory>
#include <utility>
#include <vector>

#include "env/record_store.h"
#include "ranges/store/record_format.h"

namespace quorate::ranges {

class MergedCursor final : public env::RecordCursor {
 public:
  explicit MergedCursor(std::vector<std::unique_ptr<env::RecordCursor>> parts) : parts_(std::move(parts)) {}

  [[nodiscard]] bool valid() const override {
    first_ = nullptr;
    for (const auto& part : parts_) {
      if (part->valid() && (first_ == nullptr || order_of(*part) < order_of(*first_))) {
        first_ = part.get();
      }
    }
    return first_ != nullptr;
  }
  [[nodiscard]] ByteView key() const override { return first_->key(); }
  [[nodiscard]] ByteView value() const override { return first_->value(); }
  void next() override { first_->next(); }
  [[nodiscard]] Status status() const override {
    for (const auto& part : parts_) {
      QUORATE_TRY(part->status());
    }
    return {};
  }

 private:
  static ByteView order_of(const env::RecordCursor& part) { return part.key().substr(records::kPrefixBytes); }

  const std::vector<std::unique_ptr<env::RecordCursor>> parts_;
  mutable env::RecordCursor* first_ = nullptr;  ///< the cursor that is positioned on the current record; set by valid()
};

}  // namespace quorate::ranges
