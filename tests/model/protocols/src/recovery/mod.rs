//! The recovery of a lost quorum. src/cluster/recovery/README.md describes the two models.

mod choice;
mod procedure;

use crate::search::Search;

pub fn searches() -> Vec<Search> {
    [choice::searches, procedure::searches].iter().flat_map(|searches| searches()).collect()
}
