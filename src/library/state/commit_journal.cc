#include "library/state/commit_journal.h"

#include <algorithm>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "codec/crc32c.h"
#include "codec/reader.h"
#include "codec/writer.h"

namespace quorate::library {
namespace {

constexpr std::size_t kJournalRecordHeadBytes = 8;  // the checksum and the size
constexpr std::size_t kMinJournalBlocks = 16;

Result<Commit> read_base(GroupFiles& files, StateName name) {
  const Result<std::unique_ptr<BlockReader>> file = files.open_state(name);
  QUORATE_TRY(file);
  Result<Metadata> metadata = read_metadata(**file);
  QUORATE_TRY(metadata);
  return Commit{name.index, std::move(*metadata)};
}

Result<std::string> read_journal(GroupFiles& files, StateName base) {
  const Result<std::unique_ptr<env::File>> file = files.open_journal(base, env::OpenMode::existing);
  if (!file && file.error().code == ErrorCode::not_found) {
    return std::string();
  }
  QUORATE_TRY(file);
  const Result<std::uint64_t> size = (*file)->size();
  QUORATE_TRY(size);
  return (*file)->read(0, static_cast<std::size_t>(*size));
}

/// Applies the records of the journal to `commit`, until the next has more commands than `command_index`.
Status replay_journal(GroupFiles& files, StateName base, std::uint64_t command_index, Commit& commit) {
  const Result<std::string> journal = read_journal(files, base);
  QUORATE_TRY(journal);
  for (codec::Reader records(*journal); !records.at_end();) {
    const std::size_t offset = records.offset();
    const std::uint32_t sum = records.u32();
    const ByteView content = records.bytes(records.u32());
    const auto damaged = [&] {
      return fail(ErrorCode::corrupt, "the journal of the state at log index " + std::to_string(base.index.value()) +
                                          " is damaged at byte " + std::to_string(offset));
    };
    codec::Reader in(content);
    const LogIndex index(in.u64());
    const std::uint64_t commands = in.u64();
    if (!records.ok() || codec::crc32c(content) != sum || index <= commit.index) {
      return damaged();
    }
    if (commands > command_index) {
      return {};
    }
    commit.index = index;
    commit.metadata.index = commands;
    commit.metadata.version = in.u32();
    commit.metadata.time_ms = in.u64();
    commit.metadata.sessions.read_changes(in);
    if (!in.finished()) {
      commit.index = LogIndex();  // it is half applied
      return damaged();
    }
  }
  return {};
}

}  // namespace

Result<std::optional<Commit>> find_commit(GroupFiles& files, StateName from, std::uint64_t command_index) {
  const Result<std::vector<LogIndex>> indexes = files.bases_from(from);
  QUORATE_TRY(indexes);
  for (const LogIndex index : *indexes) {
    // Damage after the wanted commit does not matter, such as a record that a crash has torn.
    if (Result<Commit> commit = read_base(files, {from.generation, index})) {
      std::ignore = replay_journal(files, {from.generation, index}, command_index, *commit);
      if (commit->metadata.index == command_index && commit->index >= from.index && !commit->index.is_none()) {
        return std::move(*commit);
      }
    }
  }
  QUORATE_TRY(check_commits(files, from));
  return std::nullopt;
}

Status check_commits(GroupFiles& files, StateName from) {
  const Result<std::vector<LogIndex>> indexes = files.bases_from(from);
  QUORATE_TRY(indexes);
  bool has_manifests_commit = from.index.is_none();
  for (const LogIndex index : *indexes) {
    Result<Commit> commit = read_base(files, {from.generation, index});
    QUORATE_TRY(commit);
    QUORATE_TRY(replay_journal(files, {from.generation, index}, UINT64_MAX, *commit));
    has_manifests_commit |= index <= from.index && from.index <= commit->index;
  }
  if (!has_manifests_commit) {
    return fail(ErrorCode::corrupt, "the saved state is damaged: the commit at log index " +
                                        std::to_string(from.index.value()) + " is missing");
  }
  return {};
}

Status CommitJournal::write(StateName name, const Metadata& metadata) {
  if (base_ && name.index == last_) {
    return {};  // the metadata depends only on the log
  }
  const std::uint64_t max_bytes = std::max<std::uint64_t>(base_bytes_, kMinJournalBlocks * files_.config().block_bytes);
  last_ = name.index;
  return base_ && journal_bytes_ < max_bytes ? append(name.index, metadata) : write_state_file(name, metadata);
}

Status CommitJournal::write_state_file(StateName name, const Metadata& metadata) {
  const Result<std::unique_ptr<BlockWriter>> file = files_.begin_state(name.generation);
  QUORATE_TRY(file);
  (*file)->write(encode_metadata(metadata));
  QUORATE_TRY(files_.finish_state(**file, name));
  base_ = name;
  base_bytes_ = (*file)->size();
  journal_bytes_ = 0;
  return {};
}

Status CommitJournal::append(LogIndex index, const Metadata& metadata) {
  codec::Writer out;
  out.u32(0);
  out.u32(0);
  out.u64(index.value());
  out.u64(metadata.index);
  out.u32(metadata.version);
  out.u64(metadata.time_ms);
  metadata.sessions.write_changes(out);
  const ByteView content = out.view().substr(kJournalRecordHeadBytes);
  out.patch_u32(0, codec::crc32c(content));
  out.patch_u32(4, static_cast<std::uint32_t>(content.size()));
  const Result<std::unique_ptr<env::File>> file =
      files_.open_journal(*base_, journal_bytes_ == 0 ? env::OpenMode::create_new : env::OpenMode::existing);
  QUORATE_TRY(file);
  QUORATE_TRY((*file)->write(journal_bytes_, out.view()));
  journal_bytes_ += out.size();
  return (*file)->sync();
}

}  // namespace quorate::library
