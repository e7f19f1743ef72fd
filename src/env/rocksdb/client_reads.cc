#include "env/rocksdb/client_reads.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <iterator>
#include <utility>

#include "env/rocksdb/options.h"
#include "env/rocksdb/slices.h"

namespace quorate::env {
namespace {

/// The maximum number of concurrent disk reads for clients.
constexpr std::size_t kClientReaders = 4;

/// A read of many records. Each client reader thread reads a part, so that their waits for the disk overlap.
struct SharedRead {
  std::vector<Buffer> keys;
  std::array<Result<RecordValues>, kClientReaders> parts;
  std::atomic<std::size_t> parts_left = kClientReaders;

  [[nodiscard]] std::span<const Buffer> keys_of(std::size_t part) const {
    return {keys.data() + keys.size() * part / parts.size(), keys.data() + keys.size() * (part + 1) / parts.size()};
  }
  [[nodiscard]] Result<RecordValues> join() {
    RecordValues all;
    all.reserve(keys.size());
    for (Result<RecordValues>& part : parts) {
      QUORATE_TRY(part);
      std::ranges::move(*part, std::back_inserter(all));
    }
    return all;
  }
};

}  // namespace

posix::WorkerThread& ClientReads::next_client_reader() {
  if (client_readers_.size() < kClientReaders) {
    client_readers_.push_back(std::make_unique<posix::WorkerThread>("engine-client"));
  }
  return *client_readers_[client_pages_++ % kClientReaders];
}

void ClientReads::read_page(std::shared_ptr<RecordCursor> cursor, std::size_t max_bytes,
                            Callback<Result<RecordPage>> done) {
  next_client_reader().add([this, cursor = std::move(cursor), max_bytes, done, alive = alive_] {
    hooks_.post([this, done, alive, page = env::read_page(*cursor, max_bytes)]() mutable {
      if (!*alive) {
        return;
      }
      if (!page && hooks_.failed) {
        hooks_.failed(page.error());
      }
      done(std::move(page));
    });
  });
}

void ClientReads::read_values(std::vector<Buffer> keys, Callback<Result<RecordValues>> done) {
  const auto read = std::make_shared<SharedRead>();
  read->keys = std::move(keys);
  for (std::size_t part = 0; part < kClientReaders; ++part) {
    next_client_reader().add([this, read, part, done, alive = alive_] {
      read->parts[part] = read_records(read->keys_of(part));
      if (--read->parts_left > 0) {
        return;
      }
      hooks_.post([this, done, alive, values = read->join()]() mutable {
        if (!*alive) {
          return;
        }
        if (!values && hooks_.failed) {
          hooks_.failed(values.error());
        }
        done(std::move(values));
      });
    });
  }
}

/// Reads the records of `keys`. Starts with an iterator, because the keys are often adjacent. If that needs too many
/// seeks, switches to point lookups: a seek reads one block per level, a point lookup only one block.
Result<RecordValues> ClientReads::read_records(std::span<const Buffer> keys) const {
  constexpr std::size_t kRecordsPerSeek = 4;
  constexpr std::size_t kFreeSeeks = 2;
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  ValueCodec::Decoder decoder(codec_);
  const std::unique_ptr<rocksdb::Iterator> at(db_.NewIterator(options));
  RecordValues values;
  const auto add = [&](const rocksdb::Slice& stored) -> Status {
    const Result<ByteView> value = decoder.decode(view_of(stored));
    QUORATE_TRY(value);
    values.push_back(Buffer::copy_of(*value));
    return {};
  };
  auto key = keys.begin();
  const auto is_found = [&] { return at->Valid() && view_of(at->key()) == key->view(); };
  for (std::size_t seeks = 0; key != keys.end() && seeks < kFreeSeeks + values.size() / kRecordsPerSeek; ++key) {
    if (at->Valid()) {
      at->Next();
    }
    if (!is_found()) {
      at->Seek(slice_of(key->view()));
      ++seeks;
    }
    if (!is_found()) {
      break;
    }
    QUORATE_TRY(add(at->value()));
  }
  rocksdb::Status status = at->status();
  options.fill_cache = true;  // a block has hundreds of small records or blob references, and later reads need the rest
  for (; key != keys.end() && status.ok(); ++key) {
    rocksdb::PinnableSlice value;
    status = db_.Get(options, db_.DefaultColumnFamily(), slice_of(key->view()), &value);
    if (status.ok()) {
      QUORATE_TRY(add(value));
    } else if (status.IsNotFound()) {
      status = rocksdb::Status::OK();
    }
  }
  if (!status.ok()) {
    return std::unexpected(engine_error("read", status));
  }
  return values;
}

void ClientReads::add_threads_to(std::vector<posix::WorkerThread*>& threads) const {
  for (const auto& thread : client_readers_) {
    threads.push_back(thread.get());
  }
}

}  // namespace quorate::env
