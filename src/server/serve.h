#pragma once
// A server's `main`: parses the command line, runs a node with the program's products, and returns the exit code.

#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/config/flag_parser.h"
#include "server/product.h"

namespace quorate::server {

using OwnedProducts = std::vector<std::unique_ptr<Product>>;

[[nodiscard]] std::vector<Product*> pointers_to(const OwnedProducts& products);

struct Program {
  /// The product that owns the membership must come first. If there is none, the node manages the membership.
  std::vector<Product*> products;
  /// Makes new products of the same kinds, to parse settings without changing the running ones. Any thread calls it.
  std::function<OwnedProducts()> make_products;
  std::string_view variable_prefix;           ///< with "ETCD_", the variable ETCD_DATA_DIR sets --data-dir
  std::string_view data_suffix = ".quorate";  ///< the default --data-dir is "<name><data_suffix>"
  std::string_view help_head{};               ///< the lines of --help before the flags
  std::string_view help_foot{};
  std::string_view commit = "unknown";  ///< of the program's sources
};

/// The flags of the server and of all products. They write to `options`, which must outlive them.
[[nodiscard]] Flags flags_of_program(const Program& program, ServerOptions& options);

/// Validates the parsed options and fills in defaults. ErrorCode::not_found: a host name does not resolve.
[[nodiscard]] Status complete_settings(const Program& program, ServerOptions& options, EventLog& log);

/// Warns of unknown variables and keys, and of flags that the configuration file overrides.
void log_ignored_settings(const ParsedFlags& parsed, const Program& program, EventLog& log);

/// Runs the server and returns its exit code: 0 after a graceful stop, 1 if the node cannot continue, 2 for invalid
/// flags. With --check it only reports, and returns 0 if a start could proceed. On failure, one line on stderr gives
/// the cause and the remedy.
[[nodiscard]] int serve_main(const Program& program, std::span<const std::string> arguments);

[[nodiscard]] std::string version_text();  ///< "quorate 0.2.0"
[[nodiscard]] std::string version_number();

}  // namespace quorate::server
