#pragma once
// An on-disk state machine: a SQLite database. A command is SQL, and takes effect entirely or not at all. The reply is
// "ok" or "error" on a line of its own, followed by the rows or the message.
//
// One transaction is always open, and only commit() ends it. So after a crash the files have the state of the last
// commit, and Quorate applies the later commands again.
//
// The database has a write-ahead log (WAL), and only a checkpoint changes its main file. While no checkpoint runs, the
// WAL only grows. So the main file and the beginning of the WAL are a frozen view.

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <quorate/state_machine.h>

#include "connection.h"

class Database {
 public:
  /// Each query has a connection of its own, which sees the last commit.
  static constexpr bool concurrent_reads = true;

  explicit Database(const quorate::Path& directory)
      : file_(directory / "main.db"), writer_(file_, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE) {
    writer_.run(
        "PRAGMA journal_mode = WAL; PRAGMA journal_size_limit = 4000000;"
        "PRAGMA synchronous = FULL;"  // at a lower level, a power loss can undo a commit
        "CREATE TABLE IF NOT EXISTS quorate_commit(only INTEGER PRIMARY KEY, step INTEGER);");
    writer_.expect(sqlite3_wal_checkpoint_v2(writer_.handle(), "main", SQLITE_CHECKPOINT_TRUNCATE, nullptr, nullptr),
                   SQLITE_OK);
    const auto on_commit = [](void* frames, sqlite3*, const char*, int count) {
      *static_cast<int*>(frames) = count;
      return SQLITE_OK;
    };
    sqlite3_wal_hook(writer_.handle(), on_commit, &wal_frames_);  // this also ends the automatic checkpoints
    writer_.run("BEGIN");
  }

  static std::string check(std::string_view command) {
    return command.find('\0') == std::string_view::npos ? "" : "SQL must not contain a zero byte";
  }

  std::string apply(quorate::Step step, std::string_view command) {
    Command next{step, std::string(command)};
    try {
      std::string rows = execute(next);
      uncommitted_.push_back(std::move(next));
      return "ok\n" + rows;
    } catch (const SqlError& error) {
      undo();
      return std::string("error\n") + error.what() + "\n";
    }
  }

  void commit(std::uint64_t index) {
    writer_.run("REPLACE INTO quorate_commit VALUES(0, " + std::to_string(index) + "); COMMIT");
    uncommitted_.clear();
    checkpoint();
    writer_.run("BEGIN");
  }

  std::uint64_t committed() { return std::stoull(writer_.run("SELECT coalesce(max(step), 0) FROM quorate_commit")); }

  quorate::FrozenView freeze() {
    quorate::FrozenView view{{{file_, std::filesystem::file_size(file_), main_file_reader()}}, [this] { release(); }};
    if (wal_frames_ > 0) {
      const std::uint64_t frame_bytes = 24 + std::stoull(writer_.run("PRAGMA page_size"));
      view.files.push_back({file_.string() + "-wal", 32 + static_cast<std::uint64_t>(wal_frames_) * frame_bytes});
    }
    ++views_;
    return view;
  }

  /// Runs beside apply(), on any thread. Throws if the SQL is wrong, or if it writes.
  [[nodiscard]] std::string query(const std::string& sql) const {
    Connection reader(file_, SQLITE_OPEN_READONLY);
    reader.run("BEGIN");
    return reader.run_for_client(sql, unix_ms(std::chrono::system_clock::now()), std::random_device()());
  }

  /// For `simulate`: equal states need not have equal files.
  [[nodiscard]] std::string digest() const {
    std::string content = writer_.run("SELECT sql FROM sqlite_schema ORDER BY name");
    std::istringstream tables(writer_.run(
        R"(SELECT printf('SELECT * FROM "%w"', name) FROM sqlite_schema
           WHERE type = 'table' AND name != 'quorate_commit' ORDER BY name)"));
    for (std::string select; std::getline(tables, select);) content += writer_.run(select);
    return content;
  }

 private:
  static constexpr int kCheckpointFrames = 32;
  static constexpr int kLargeWalFrames = 1000;

  struct Command {
    quorate::Step step;
    std::string sql;
  };

  static std::int64_t unix_ms(std::chrono::system_clock::time_point time) {
    return std::chrono::duration_cast<std::chrono::milliseconds>(time.time_since_epoch()).count();
  }

  std::string execute(const Command& command) {
    writer_.run("SAVEPOINT command");
    std::string rows = writer_.run_for_client(command.sql, unix_ms(command.step.time), command.step.random);
    writer_.run("RELEASE command");
    return rows;
  }

  void undo() {
    if (sqlite3_get_autocommit(writer_.handle()) == 0) {
      writer_.run("ROLLBACK TO command; RELEASE command");
      return;
    }
    // A statement such as INSERT OR ROLLBACK has ended the whole transaction, with the commands before it.
    writer_.run("BEGIN");
    for (const Command& command : uncommitted_) execute(command);
  }

  /// Call it between two transactions.
  void checkpoint() {
    if (views_ > 0 || wal_frames_ < kCheckpointFrames) return;
    const int mode = wal_frames_ < kLargeWalFrames ? SQLITE_CHECKPOINT_PASSIVE : SQLITE_CHECKPOINT_TRUNCATE;
    int frames = 0;
    int copied = -1;
    sqlite3_busy_timeout(writer_.handle(), 0);  // a running query may keep it from copying all frames
    const int code = sqlite3_wal_checkpoint_v2(writer_.handle(), "main", mode, &frames, &copied);
    sqlite3_busy_timeout(writer_.handle(), Connection::kBusyTimeoutMs);
    if (code != SQLITE_BUSY) writer_.expect(code, SQLITE_OK);
    if (frames >= 0 && copied == frames) wal_frames_ = 0;
  }

  /// Gives the WAL's space back at once, because a full disk may refuse the command that would lead to a commit.
  void release() {
    if (--views_ > 0 || !uncommitted_.empty()) return;
    writer_.run("COMMIT");
    checkpoint();
    writer_.run("BEGIN");
  }

  /// Reads through SQLite. Closing a descriptor that the library has opened would drop this process's locks on the
  /// file.
  [[nodiscard]] std::function<void(std::uint64_t, char*, std::size_t)> main_file_reader() const {
    const auto connection = std::make_shared<Connection>(file_, SQLITE_OPEN_READONLY);
    sqlite3_file* file = nullptr;
    connection->expect(sqlite3_file_control(connection->handle(), "main", SQLITE_FCNTL_FILE_POINTER, &file), SQLITE_OK);
    return [connection, file](std::uint64_t offset, char* into, std::size_t size) {
      const int code = file->pMethods->xRead(file, into, static_cast<int>(size), static_cast<sqlite3_int64>(offset));
      if (code != SQLITE_OK) throw std::runtime_error(sqlite3_errstr(code));
    };
  }

  const quorate::Path file_;
  mutable Connection writer_;
  std::vector<Command> uncommitted_;
  int wal_frames_ = 0;  ///< the committed frames of the WAL; 0 if the main file has everything
  int views_ = 0;
};
