#pragma once
// A connection to SQLite. It runs the SQL of clients so that the result is the same on every member.

#include <algorithm>
#include <array>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <random>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <sqlite3.h>

/// An error in a statement, which every member would get. Other exceptions are local, such as a full disk.
struct SqlError : std::runtime_error {
  using std::runtime_error::runtime_error;
};

class Connection {
 public:
  static constexpr int kBusyTimeoutMs = 10'000;

  Connection(const std::filesystem::path& file, int flags) {
    sqlite3* opened = nullptr;
    const int code = sqlite3_open_v2(file.c_str(), &opened, flags, clock_vfs());
    handle_.reset(opened);
    expect(code, SQLITE_OK);
    sqlite3_busy_timeout(opened, kBusyTimeoutMs);
    sqlite3_set_authorizer(opened, authorize, this);
    sqlite3_create_function(opened, "random", 0, SQLITE_UTF8, this, sql_random, nullptr, nullptr);
    sqlite3_create_function(opened, "randomblob", 1, SQLITE_UTF8, this, sql_randomblob, nullptr, nullptr);
    // These depend on the connection, the process or the layout of the file.
    const auto refuse = [](sqlite3_context* call, int, sqlite3_value**) {
      sqlite3_result_error(call, "not replicated", -1);
    };
    for (const auto& [name, arguments] :
         {std::pair("changes", 0), {"total_changes", 0}, {"fts3_tokenizer", 1}, {"fts3_tokenizer", 2}}) {
      sqlite3_create_function(opened, name, arguments, SQLITE_UTF8, nullptr, refuse, nullptr, nullptr);
    }
    std::array<const char*, 3> kept_modules{"json_each", "json_tree", nullptr};
    sqlite3_drop_modules(opened, kept_modules.data());
    // After the largest rowid, SQLite would choose random ones, or report a full disk.
    const auto on_row = [](void* is_too_large, int, const char*, const char*, sqlite3_int64 rowid) {
      *static_cast<bool*>(is_too_large) |= rowid > kMaxRowid;
    };
    sqlite3_update_hook(opened, on_row, &is_rowid_too_large_);
  }
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  [[nodiscard]] sqlite3* handle() const { return handle_.get(); }

  /// Runs the program's own statements. Returns a line for each row, with '|' between the columns.
  std::string run(const std::string& sql) {
    is_for_client_ = is_rowid_too_large_ = false;
    return run_all(sql);
  }

  /// Like run(), for a client's statements. They get this time and this seed, and cannot leave the transaction.
  std::string run_for_client(const std::string& sql, std::int64_t unix_ms, std::uint64_t seed) {
    is_for_client_ = true;
    now_ms = unix_ms;
    random_.seed(seed);
    sqlite3_set_last_insert_rowid(handle(), 0);
    return run_all(sql);
  }

  void expect(int code, int wanted) const {
    if (is_rowid_too_large_) throw SqlError("a rowid must not exceed " + std::to_string(kMaxRowid));
    if (code == wanted) return;
    const std::string message = sqlite3_errmsg(handle());
    for (const int same_everywhere : {SQLITE_ERROR, SQLITE_CONSTRAINT, SQLITE_AUTH, SQLITE_MISMATCH, SQLITE_TOOBIG}) {
      if (code == same_everywhere) throw SqlError(message);
    }
    throw std::runtime_error("SQLite: " + message);
  }

 private:
  static constexpr sqlite3_int64 kMaxRowid = sqlite3_int64{1} << 62;

  std::string run_all(const std::string& sql) const {
    std::string rows;
    for (const char* rest = sql.c_str(); *rest != '\0';) {
      sqlite3_stmt* statement = nullptr;
      expect(sqlite3_prepare_v2(handle(), rest, -1, &statement, &rest), SQLITE_OK);
      const std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> owner(statement, sqlite3_finalize);
      int code = statement == nullptr ? SQLITE_DONE : sqlite3_step(statement);  // null for a comment
      for (; code == SQLITE_ROW; code = sqlite3_step(statement)) {
        for (int column = 0; column < sqlite3_column_count(statement); ++column) {
          const auto* text = reinterpret_cast<const char*>(sqlite3_column_text(statement, column));
          if (text != nullptr) rows.append(text, static_cast<std::size_t>(sqlite3_column_bytes(statement, column)));
          rows += '|';
        }
        rows.back() = '\n';
      }
      expect(code, SQLITE_DONE);
    }
    return rows;
  }

  /// Denies clients whatever belongs to one connection or one member, and so would not be replicated.
  static int authorize(void* self, int action, const char* first, const char* second, const char* schema, const char*) {
    const auto is = [](const char* text, const char* name) { return sqlite3_stricmp(text, name) == 0; };
    const bool writes_internals =
        is(first, "sqlite_sequence") ? !is(second, "name") : sqlite3_strnicmp(first, "sqlite_stat", 11) == 0;
    bool is_local = is(first, "quorate_commit") || is(second, "quorate_commit");
    switch (action) {
      case SQLITE_TRANSACTION:
      case SQLITE_SAVEPOINT:
      case SQLITE_ATTACH:
      case SQLITE_DETACH:
      case SQLITE_ANALYZE:
      case SQLITE_PRAGMA: is_local = true; break;
      case SQLITE_INSERT: is_local = is_local || writes_internals || is(schema, "temp"); break;
      case SQLITE_UPDATE: is_local = is_local || writes_internals; break;
      default: break;
    }
    return static_cast<Connection*>(self)->is_for_client_ && is_local ? SQLITE_DENY : SQLITE_OK;
  }

  static void sql_random(sqlite3_context* call, int, sqlite3_value**) {
    sqlite3_result_int64(call,
                         static_cast<sqlite3_int64>(static_cast<Connection*>(sqlite3_user_data(call))->random_()));
  }

  static void sql_randomblob(sqlite3_context* call, int, sqlite3_value** arguments) {
    const sqlite3_int64 size = std::max<sqlite3_int64>(1, sqlite3_value_int64(arguments[0]));
    if (size > 100'000'000) return sqlite3_result_error_toobig(call);
    std::vector<std::uint64_t> words(static_cast<std::size_t>(size + 7) / 8);
    for (std::uint64_t& word : words) word = static_cast<Connection*>(sqlite3_user_data(call))->random_();
    sqlite3_result_blob(call, words.data(), static_cast<int>(size), SQLITE_TRANSIENT);
  }

  /// SQLite's usual file system, except that 'now' is `now_ms`.
  static const char* clock_vfs() {
    static sqlite3_vfs vfs = *sqlite3_vfs_find(nullptr);
    static const char* const name = [] {
      vfs.zName = "quorate";
      vfs.xCurrentTimeInt64 = [](sqlite3_vfs*, sqlite3_int64* julian_ms) {
        *julian_ms = now_ms + 210'866'760'000'000;
        return SQLITE_OK;
      };
      sqlite3_vfs_register(&vfs, 0);
      return vfs.zName;
    }();
    return name;
  }

  static inline thread_local std::int64_t now_ms = 0;
  std::unique_ptr<sqlite3, int (*)(sqlite3*)> handle_{nullptr, sqlite3_close};
  std::mt19937_64 random_;
  bool is_for_client_ = false;
  bool is_rowid_too_large_ = false;
};
