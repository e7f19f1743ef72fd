#include "library/state/record_file.h"

#include <algorithm>
#include <string_view>

#include "codec/crc32c.h"
#include "codec/reader.h"
#include "codec/writer.h"

namespace quorate::library {
namespace {

constexpr std::array<std::string_view, 2> kRecordFileNames{"records.0", "records.1"};
constexpr ByteView kRecordFileMagic = "QREC";
constexpr std::uint8_t kRecordFileFormat = 1;

struct RecordFileContent {
  std::uint64_t flush_number = 0;
  env::RecordBatch records;
};

/// Decodes a record file; nullopt if it is torn or damaged. Ignores trailing bytes left over from a longer version.
Result<std::optional<RecordFileContent>> decode_record_file(ByteView bytes, std::string_view name) {
  codec::Reader file(bytes);
  const ByteView magic = file.bytes(kRecordFileMagic.size());
  const std::uint32_t checksum = file.u32();
  const ByteView body = file.sized_bytes();
  if (!file.ok() || magic != kRecordFileMagic || body.empty()) {
    return std::nullopt;
  }
  if (checksum != codec::crc32c(body)) {
    return std::nullopt;
  }
  codec::Reader in(body);
  const std::uint8_t format = in.u8();
  RecordFileContent content{in.u64(), {}};
  while (!in.at_end()) {
    const ByteView key = in.sized_bytes();
    content.records.put(Buffer::copy_of(key), Buffer::copy_of(in.sized_bytes()));
  }
  if (format != kRecordFileFormat || !in.ok()) {
    return fail(ErrorCode::newer_format,
                "the file '" + std::string(name) + "' has format " + std::to_string(format) +
                    ", which this program cannot read",
                "use a newer binary");
  }
  return content;
}

/// Makes a file with an unreadable block writable again. It stays damaged until the next flush.
Status overwrite_blocks(env::File& file) {
  const Result<std::uint64_t> size = file.size();
  QUORATE_TRY(size);
  const std::uint64_t blocks = (*size + env::kFileBlockBytes - 1) / env::kFileBlockBytes;
  QUORATE_TRY(file.write(0, std::string(static_cast<std::size_t>(blocks * env::kFileBlockBytes), '\0')));
  return file.sync();
}

}  // namespace

Result<std::unique_ptr<RecordFile>> RecordFile::open(env::FileSystem& files, env::Loop& loop, env::Clock& clock,
                                                     env::Entropy& entropy) {
  std::unique_ptr<RecordFile> store(new RecordFile(loop, clock, entropy));
  QUORATE_TRY(store->recover(files));
  return store;
}

Status RecordFile::recover(env::FileSystem& files) {
  const Result<std::vector<std::string>> names = files.list("");
  QUORATE_TRY(names);
  std::optional<RecordFileContent> newest;
  std::size_t newest_file = 0;
  std::optional<std::size_t> unreadable;
  for (std::size_t i = 0; i < files_.size(); ++i) {
    const bool exists = std::ranges::find(*names, kRecordFileNames[i]) != names->end();
    auto file = files.open(kRecordFileNames[i], exists ? env::OpenMode::existing : env::OpenMode::create_new);
    QUORATE_TRY(file);
    files_[i] = std::move(*file);
    QUORATE_TRY(files_[i]->sync());  // the last process may have ended between a write and its sync
    const Result<std::uint64_t> size = files_[i]->size();
    QUORATE_TRY(size);
    const Result<std::string> bytes = files_[i]->read(0, static_cast<std::size_t>(*size));
    if (!bytes && bytes.error().code == ErrorCode::corrupt) {
      unreadable = i;
      continue;
    }
    QUORATE_TRY(bytes);
    auto content =
        bytes->empty() ? std::optional(RecordFileContent()) : decode_record_file(*bytes, kRecordFileNames[i]);
    QUORATE_TRY(content);
    if (*content && (!newest || (*content)->flush_number > newest->flush_number)) {
      newest = std::move(*content);
      newest_file = i;
    }
  }
  if (!newest) {
    return fail(ErrorCode::corrupt, "the files 'records.0' and 'records.1' are both damaged");
  }
  if (unreadable) {
    QUORATE_TRY(overwrite_blocks(*files_.at(*unreadable)));
  }
  if (newest_file == 0) {
    std::swap(files_[0], files_[1]);  // the only good copy is overwritten last
  }
  flush_number_ = newest->flush_number;
  QUORATE_TRY(files.sync_directory(""));
  return write(std::move(newest->records));
}

Status RecordFile::write(env::RecordBatch batch) {
  for (const env::RecordBatch::Op& op : batch.ops) {
    if (op.key.view() >= after_last_key_) {
      after_last_key_ = std::string(op.key.view()) + '\0';
    }
  }
  records_.apply(batch);
  records_.set_flushed(records_.applied());  // this store never rolls back a batch, so `records_` needs no undo data
  return failure_;
}

std::string RecordFile::encode() {
  codec::Writer body;
  body.u8(kRecordFileFormat);
  body.u64(flush_number_);
  if (records_.count() > 0) {
    for (const auto cursor = records_.scan("", after_last_key_); cursor->valid(); cursor->next()) {
      body.sized_bytes(cursor->key());
      body.sized_bytes(cursor->value());
    }
  }
  codec::Writer file;
  file.bytes(kRecordFileMagic);
  file.u32(codec::crc32c(body.view()));
  file.sized_bytes(body.view());
  return file.take();
}

void RecordFile::flush(Callback<Status> done) {
  if (!failure_) {
    done(failure_);  // report the earlier error: a failed write is never retried
    return;
  }
  next_.flushes.push_back(done);
  begin_flush();
}

void RecordFile::begin_flush() {
  if (!running_.flushes.empty() || next_.flushes.empty()) {
    return;
  }
  running_ = std::exchange(next_, {});
  ++flush_number_;
  bytes_ = encode();
  bytes_view_ = bytes_;
  files_[0]->write_durably(0, {&bytes_view_, 1}, Callback<Status>::to<&RecordFile::on_written>(this, 0));
}

void RecordFile::on_written(std::uint64_t file, Status written) {
  if (written && file == 0) {
    files_[1]->write_durably(0, {&bytes_view_, 1}, Callback<Status>::to<&RecordFile::on_written>(this, 1));
    return;
  }
  failure_ = written;
  const std::array ended{std::exchange(running_, {}), written ? Waiting() : std::exchange(next_, {})};
  begin_flush();
  for (const Waiting& waiting : ended) {
    for (const Callback<Status>& done : waiting.flushes) {
      done(written);
    }
    for (const Callback<>& done : waiting.drains) {
      memory_.drain(done);
    }
  }
}

void RecordFile::drain(Callback<> done) {
  if (running_.flushes.empty()) {
    memory_.drain(done);
  } else {
    (next_.flushes.empty() ? running_ : next_).drains.push_back(done);
  }
}

}  // namespace quorate::library
