#pragma once
// The `main` of a server: parses the command line, runs a node with the program's products, and returns the exit code.

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/product.h"

namespace quorate::server {

struct Program {
  /// A product that keeps the cluster's members must be the first. Without one, the node keeps them itself.
  std::vector<Product*> products;
  std::string_view variable_prefix;           ///< "ETCD_": ETCD_DATA_DIR is --data-dir
  std::string_view data_suffix = ".quorate";  ///< without --data-dir, the data are in "<name><data_suffix>"
  std::string_view help_head{};               ///< the lines of --help before the flags
  std::string_view help_foot{};
};

/// The flags of the server and of all products. They set `options`, which must outlive them.
[[nodiscard]] Flags flags_of_program(const Program& program, ServerOptions& options);

/// Exit codes: 0: orderly stop. 1: the node cannot continue; one line on stderr says why and what to do. 2: wrong
/// flags.
[[nodiscard]] int serve_main(const Program& program, std::span<const std::string> arguments);

[[nodiscard]] std::string version_text();  ///< "quorate 0.2.0"
[[nodiscard]] std::string version_number();

}  // namespace quorate::server
