#pragma once
// A small wrapper around SQLite. Each failure throws, and Quorate then stops the group on this member.

#include <filesystem>
#include <initializer_list>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>

#include <sqlite3.h>

class Database {
 public:
  explicit Database(const std::filesystem::path& file) {
    sqlite3* opened = nullptr;
    const int code = sqlite3_open(file.c_str(), &opened);
    connection_.reset(opened);
    expect(code, SQLITE_OK);
  }

  /// Runs one statement, with `values` for its parameters. Returns the first column, with a newline after each row.
  std::string run(const char* sql, std::initializer_list<std::string_view> values = {}) const {
    sqlite3_stmt* statement = nullptr;
    expect(sqlite3_prepare_v2(connection_.get(), sql, -1, &statement, nullptr), SQLITE_OK);
    const std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> owner(statement, sqlite3_finalize);
    int parameter = 0;
    for (const std::string_view value : values) {
      expect(sqlite3_bind_text64(statement, ++parameter, value.data(), value.size(), SQLITE_STATIC, SQLITE_UTF8),
             SQLITE_OK);
    }
    std::string rows;
    int code = sqlite3_step(statement);
    for (; code == SQLITE_ROW; code = sqlite3_step(statement)) {
      const auto* text = reinterpret_cast<const char*>(sqlite3_column_text(statement, 0));
      rows.append(text, static_cast<std::size_t>(sqlite3_column_bytes(statement, 0))).push_back('\n');
    }
    expect(code, SQLITE_DONE);
    return rows;
  }

 private:
  void expect(int code, int wanted) const {
    if (code != wanted) throw std::runtime_error(std::string("SQLite: ") + sqlite3_errmsg(connection_.get()));
  }

  std::unique_ptr<sqlite3, int (*)(sqlite3*)> connection_{nullptr, sqlite3_close};
};
