//! Moves, splits, merges and erasure, beside rollbacks and the removal of members.
//! docs/internals/models.md#erasure describes the three models.

mod proof;
mod removal;
mod torn;

use crate::search::Search;

pub fn searches() -> Vec<Search> {
    [proof::searches, removal::searches, torn::searches].iter().flat_map(|searches| searches()).collect()
}
