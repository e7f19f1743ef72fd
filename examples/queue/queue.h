#pragma once
// An on-disk state machine: a work queue in SQLite.
//
//   add TEXT    adds a job. The reply is its id.
//   take        leases the oldest free job. The reply is its id and text, or empty. The job is free again after 30 s.
//   finish ID   removes a job. The reply is its id, or empty if there is no such job.
//
// One transaction is always open, and only commit() ends it. So after a crash the file has the state of the last
// commit, and Quorate applies the later commands again.

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include <quorate/state_machine.h>

#include "database.h"

class Queue {
 public:
  explicit Queue(const quorate::Path& directory) : file_(directory / "queue.db"), database_(file_) {
    database_.run("PRAGMA synchronous = EXTRA");  // at a lower level, a power loss can undo a commit
    database_.run("BEGIN");
    database_.run("CREATE TABLE IF NOT EXISTS jobs(id INTEGER PRIMARY KEY, text TEXT, free_at_ms INTEGER)");
    database_.run("CREATE TABLE IF NOT EXISTS committed(only INTEGER PRIMARY KEY, step INTEGER)");
  }

  static std::string check(std::string_view command) {
    const std::string_view verb = verb_of(command);
    return verb == "add " || verb == "finish " || verb == "take" ? "" : "the commands are add TEXT, take and finish ID";
  }

  std::string apply(quorate::Step step, std::string_view command) {
    const std::string_view verb = verb_of(command);
    const std::string_view rest = command.substr(verb.size());
    if (verb == "add ")
      return database_.run("INSERT INTO jobs VALUES(?, ?, 0) RETURNING id", {std::to_string(step.index), rest});
    if (verb == "finish ") return database_.run("DELETE FROM jobs WHERE id = ? RETURNING id", {rest});
    // Use the step's time: SQLite's own clock would differ between the members.
    const auto now = std::chrono::duration_cast<std::chrono::milliseconds>(step.time.time_since_epoch());
    return database_.run(
        "UPDATE jobs SET free_at_ms = ?1 + 30000 WHERE id = (SELECT min(id) FROM jobs WHERE free_at_ms <= ?1) "
        "RETURNING id || ' ' || text",
        {std::to_string(now.count())});
  }

  void commit(std::uint64_t index) {
    database_.run("REPLACE INTO committed VALUES(0, ?)", {std::to_string(index)});
    database_.run("COMMIT");
    database_.run("BEGIN");
  }
  std::uint64_t committed() { return std::stoull(database_.run("SELECT coalesce(max(step), 0) FROM committed")); }
  void copy_to(const quorate::Path& directory) { std::filesystem::copy_file(file_, directory / file_.filename()); }

  /// For `simulate`: equal states need not have equal files.
  std::string digest() const {
    return database_.run("SELECT id || ' ' || free_at_ms || ' ' || text FROM jobs ORDER BY id");
  }

  /// A line for each job, with its id and text.
  std::string jobs() const { return database_.run("SELECT id || ' ' || text FROM jobs ORDER BY id"); }

 private:
  /// The first word, with the space after it.
  static std::string_view verb_of(std::string_view command) {
    const std::size_t space = command.find(' ');
    return space == std::string_view::npos ? command : command.substr(0, space + 1);
  }

  quorate::Path file_;
  Database database_;
};
