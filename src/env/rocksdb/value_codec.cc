#include "env/rocksdb/value_codec.h"

#include <algorithm>
#include <utility>

#include "codec/reader.h"
#include "codec/writer.h"
#include "env/posix/entropy.h"
#include "env/rocksdb/cursors.h"
#include "env/rocksdb/dictionary.h"
#include "env/rocksdb/options.h"

namespace quorate::env {
namespace {

/// The dictionaries have the lowest key. With the highest, their file would overlap all later revisions.
constexpr ByteView kDictionariesKey = "";
constexpr ByteView kFirstRecordKey("\0", 1);
constexpr std::size_t kValueMarkerBytes = 16;
constexpr std::size_t kValueHeaderBytes = kValueMarkerBytes + sizeof(std::uint32_t);

class DecodingCursor final : public RecordCursor {
 public:
  DecodingCursor(ValueCodec::Decoder decoder, std::unique_ptr<RecordCursor> stored)
      : decoder_(std::move(decoder)), stored_(std::move(stored)) {}

  [[nodiscard]] bool valid() const override {
    if (!value_ || !stored_->valid()) {
      return false;
    }
    if (!std::exchange(is_decoded_, true)) {
      value_ = decoder_.decode(stored_->value());
    }
    return value_.has_value();
  }
  [[nodiscard]] ByteView key() const override { return stored_->key(); }
  [[nodiscard]] ByteView value() const override { return valid() ? *value_ : ByteView(); }
  void next() override {
    is_decoded_ = false;
    stored_->next();
  }
  [[nodiscard]] Status status() const override {
    QUORATE_TRY(value_);
    return stored_->status();
  }
  [[nodiscard]] bool is_cached() override { return stored_->is_cached(); }
  void jump_to(const Selection::Interval& interval) override {
    is_decoded_ = false;
    stored_->jump_to(interval);
  }

 private:
  mutable ValueCodec::Decoder decoder_;
  const std::unique_ptr<RecordCursor> stored_;
  mutable bool is_decoded_ = false;
  mutable Result<ByteView> value_;  ///< an error ends the cursor
};

Status visit_stored_values(rocksdb::DB& db, const std::function<bool()>& may_continue,
                           const std::function<Status(ByteView)>& visit) {
  const std::unique_ptr<RecordCursor> cursor = open_scan(db, kFirstRecordKey, std::nullopt);
  for (; cursor->valid(); cursor->next()) {
    if (!may_continue()) {
      return fail(ErrorCode::busy, "the record store is closing");
    }
    QUORATE_TRY(visit(cursor->value()));
  }
  return cursor->status();
}

}  // namespace

/// The dictionaries form a list, so a pointer to one keeps all newer ones in memory too.
struct ValueCodec::Link {
  Link(std::uint32_t its_number, std::string content) : number(its_number), dictionary(std::move(content)) {}

  const std::uint32_t number;
  const Dictionary dictionary;
  std::shared_ptr<Link> newer;
};

/// Converts the values of one flush or compaction to the newest dictionary.
class ValueCodec::Encoder final : public rocksdb::CompactionFilter {
 public:
  explicit Encoder(const ValueCodec& codec)
      : codec_(codec), decoder_(codec), newest_(codec.newest()), compressor_(newest_->dictionary.content()) {}

  bool Filter(int, const rocksdb::Slice& key, const rocksdb::Slice& stored, std::string* replacement,
              bool* is_replaced) const override {
    *is_replaced = key.ToStringView() != kDictionariesKey && convert(stored.ToStringView(), *replacement);
    return false;  // true would erase the record
  }
  [[nodiscard]] const char* Name() const override { return "ValueEncoder"; }

 private:
  /// Returns false if the value stays as it is.
  bool convert(ByteView stored, std::string& replacement) const {
    const std::optional<std::uint32_t> number = codec_.dictionary_of(stored);
    if (number == newest_->number) {
      return false;
    }
    const Result<ByteView> value = decoder_.decode(stored);
    if (!value) {
      return false;  // an erased value may outlast its dictionary; the next read reports a live one
    }
    if (const std::optional<ByteView> frame = compress(*value)) {
      codec::Writer writer;
      writer.bytes(codec_.marker_);
      writer.u32(newest_->number);
      writer.bytes(*frame);
      replacement = writer.take();
      return true;
    }
    if (number) {
      replacement = *value;
    }
    return number.has_value();
  }

  std::optional<ByteView> compress(ByteView value) const {
    if (newest_->dictionary.content().empty() || !suits_dictionary(value)) {
      return std::nullopt;
    }
    return compressor_.compress(value);
  }

  const ValueCodec& codec_;
  mutable Decoder decoder_;
  const std::shared_ptr<const Link> newest_;
  mutable DictionaryCompressor compressor_;
};

Result<ByteView> ValueCodec::Decoder::decode(ByteView stored) {
  const std::optional<std::uint32_t> number = codec_.dictionary_of(stored);
  if (!number) {
    return stored;
  }
  const Link* const link = codec_.find(*oldest_, *number);
  if (link == nullptr || !link->dictionary.decompress(stored.substr(kValueHeaderBytes), value_)) {
    return fail(ErrorCode::corrupt,
                "the record store cannot decompress a value with dictionary " + std::to_string(*number));
  }
  return ByteView(value_);
}

ValueCodec::ValueCodec() : oldest_(std::make_shared<Link>(0, "")), newest_(oldest_) {
  posix::SystemEntropy entropy;
  codec::Writer marker;
  while (marker.size() < kValueMarkerBytes) {
    marker.u64(entropy.next());
  }
  marker_ = marker.take();
}

Status ValueCodec::load(rocksdb::DB& db) {
  std::string record;
  if (const rocksdb::Status status = db.Get(rocksdb::ReadOptions(), kDictionariesKey, &record); !status.ok()) {
    return status.IsNotFound() ? Status() : std::unexpected(engine_error("read its dictionaries", status));
  }
  codec::Reader reader(record);
  marker_ = reader.bytes(kValueMarkerBytes);
  while (reader.ok() && !reader.at_end()) {
    const std::uint32_t number = reader.u32();
    append(std::make_shared<Link>(number, std::string(reader.sized_bytes())));
  }
  if (!reader.ok()) {
    return fail(ErrorCode::corrupt, "the record store cannot read its dictionaries");
  }
  return {};
}

/// Durably replaces the stored dictionaries by the list `kept`, which may be null, and `last`.
Status ValueCodec::save(rocksdb::DB& db, const Link* kept, const Link& last) const {
  codec::Writer record;
  const auto write = [&record](const Link& link) {
    record.u32(link.number);
    record.sized_bytes(link.dictionary.content());
  };
  record.bytes(marker_);
  for (; kept != nullptr; kept = kept->newer.get()) {
    if (!kept->dictionary.content().empty()) {
      write(*kept);
    }
  }
  write(last);
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  if (const rocksdb::Status status = db.Put(options, kDictionariesKey, record.view()); !status.ok()) {
    return std::unexpected(engine_error("write its dictionaries", status));
  }
  return flush_memtables(db);
}

std::unique_ptr<RecordCursor> ValueCodec::scan(rocksdb::DB& db, ByteView from, ByteView to) const {
  Decoder decoder(*this);  // before the cursor: invariant 3
  return std::make_unique<DecodingCursor>(std::move(decoder), open_scan(db, std::max(from, kFirstRecordKey), to));
}

std::unique_ptr<RecordCursor> ValueCodec::select(rocksdb::DB& db, Selection selection) const {
  Decoder decoder(*this);
  return std::make_unique<DecodingCursor>(std::move(decoder), open_selection(db, std::move(selection)));
}

std::size_t ValueCodec::dictionary_count() const {
  const std::lock_guard lock(mutex_);
  std::size_t count = 0;
  for (const Link* link = oldest_.get(); link != nullptr; link = link->newer.get()) {
    count += link->dictionary.content().empty() ? 0 : 1;
  }
  return count;
}

std::string ValueCodec::newest_dictionary() const { return std::string(newest()->dictionary.content()); }

Status ValueCodec::add_dictionary(rocksdb::DB& db, std::string content) {
  auto link = std::make_shared<Link>(newest()->number + 1, std::move(content));
  QUORATE_TRY(save(db, oldest().get(), *link));
  append(std::move(link));
  set_min_blob_size(db);
  return {};
}

Status ValueCodec::renew(rocksdb::DB& db, const std::function<Status()>& rewrite_tables,
                         const std::function<bool()>& may_continue) {
  Decoder decoder(*this);
  ValueSample sample;
  const auto add_to_sample = [&](ByteView stored) -> Status {
    const Result<ByteView> value = decoder.decode(stored);
    QUORATE_TRY(value);
    sample.offer(*value);
    return {};
  };
  QUORATE_TRY(visit_stored_values(db, may_continue, add_to_sample));
  QUORATE_TRY(add_dictionary(db, sample.train({})));
  QUORATE_TRY(flush_memtables(db));  // waits for a flush that still uses the previous dictionary

  is_renewing_ = true;
  const Status rewritten = rewrite_tables();
  is_renewing_ = false;
  QUORATE_TRY(rewritten);

  const std::shared_ptr<Link> kept = newest();
  const auto check_converted = [&](ByteView stored) -> Status {
    if (dictionary_of(stored).value_or(kept->number) != kept->number) {
      return fail(ErrorCode::busy, "a value of the record store still needs an old dictionary", "try again");
    }
    return {};
  };
  QUORATE_TRY(visit_stored_values(db, may_continue, check_converted));
  // The scan did not see erased values. No crash brings them back after this write, because their erasures precede it.
  QUORATE_TRY(save(db, nullptr, *kept));
  const std::lock_guard lock(mutex_);
  oldest_ = kept;
  return {};
}

void ValueCodec::set_min_blob_size(rocksdb::DB& db) const {
  const std::uint64_t bytes = newest()->dictionary.content().empty() ? kMinBlobBytes : kMinBlobBytesWithDictionary;
  if (db.GetOptions().min_blob_size != bytes) {
    static_cast<void>(db.SetOptions({{"min_blob_size", std::to_string(bytes)}}));  // any size is correct
  }
}

bool ValueCodec::ShouldFilterTableFileCreation(rocksdb::TableFileCreationReason reason) const {
  if (reason == rocksdb::TableFileCreationReason::kFlush) {
    return !newest()->dictionary.content().empty();
  }
  return reason == rocksdb::TableFileCreationReason::kCompaction && is_renewing_;
}

std::unique_ptr<rocksdb::CompactionFilter> ValueCodec::CreateCompactionFilter(
    const rocksdb::CompactionFilter::Context& context) {
  // An automatic compaction could last until the next renewal, and then add values with an erased dictionary.
  if (context.reason == rocksdb::TableFileCreationReason::kCompaction && !context.is_manual_compaction) {
    return nullptr;
  }
  return std::make_unique<Encoder>(*this);
}

std::shared_ptr<ValueCodec::Link> ValueCodec::oldest() const {
  const std::lock_guard lock(mutex_);
  return oldest_;
}

std::shared_ptr<ValueCodec::Link> ValueCodec::newest() const {
  const std::lock_guard lock(mutex_);
  return newest_;
}

const ValueCodec::Link* ValueCodec::find(const Link& from, std::uint32_t number) const {
  const std::lock_guard lock(mutex_);
  const Link* link = &from;
  while (link != nullptr && link->number != number) {
    link = link->newer.get();
  }
  return link;
}

std::optional<std::uint32_t> ValueCodec::dictionary_of(ByteView stored) const {
  if (stored.size() < kValueHeaderBytes || !stored.starts_with(marker_)) {
    return std::nullopt;
  }
  return codec::Reader(stored.substr(kValueMarkerBytes)).u32();
}

void ValueCodec::append(std::shared_ptr<Link> link) {
  const std::lock_guard lock(mutex_);
  newest_->newer = link;
  newest_ = std::move(link);
}

}  // namespace quorate::env
