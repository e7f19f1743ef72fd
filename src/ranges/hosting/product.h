#pragma once
// The raw and the transactional key space as products of the server. They run beside etcd's API, and are enabled by
// --tikv-raw-listen and --tikv-txn-listen.

#include <memory>

#include "server/product.h"

namespace quorate::ranges {

/// The products for the raw and the transactional key space. Add both, in this order: `raw` registers all their flags.
struct RangesProducts {
  std::unique_ptr<server::Product> raw;
  std::unique_ptr<server::Product> transactional;
};

[[nodiscard]] RangesProducts make_ranges_products();

}  // namespace quorate::ranges
