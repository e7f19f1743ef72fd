// Runs the database in simulated clusters, under all faults: sqlite_test [RUNS]

#include <iostream>
#include <string>

#include <quorate/simulate.h>

#include "database.h"

std::string next_command(quorate::Random& random) {
  const std::string id = std::to_string(random.between(1, 30));
  switch (random.between(1, 8)) {
    case 1: return "CREATE TABLE IF NOT EXISTS t(id INTEGER PRIMARY KEY, value, at DEFAULT CURRENT_TIMESTAMP)";
    case 2: return "INSERT OR ROLLBACK INTO t(id, value) VALUES(" + id + ", random())";
    case 3: return "UPDATE t SET value = hex(randomblob(8)), at = julianday('now') WHERE id = " + id + " RETURNING *";
    case 4: return "DELETE FROM t WHERE id = " + id + "; SELECT count(*) FROM t";
    case 5: return "REPLACE INTO t(id) VALUES(" + id + "); SELECT last_insert_rowid(); not SQL";
    case 6: return random.chance(1, 2) ? "COMMIT" : "CREATE TEMP TABLE t(id); DELETE FROM quorate_commit";
    default: return "REPLACE INTO t(id, value) VALUES(" + id + ", 'text') RETURNING at";
  }
}

int main(int count, char** words) {
  quorate::SimulateOptions<Database> options;
  options.runs = count > 1 ? static_cast<std::uint32_t>(std::stoul(words[1])) : 6;
  options.read = [](const Database& database, quorate::Random&) {
    const bool has_table = !database.query("SELECT 1 FROM sqlite_schema WHERE name = 't'").empty();
    return has_table ? database.query("SELECT * FROM t") : "";
  };
  const std::string failure = quorate::simulate<Database>(next_command, options);
  std::cerr << failure;
  return failure.empty() ? 0 : 1;
}
