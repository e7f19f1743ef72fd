//! The bounds of each search, and the invariant that each switch must violate.

use super::state::Budget;
use super::Bug::{self, *};
use super::Fault::{self, *};
use super::{Group, HEALS, KEEPS_COMMITS, KEEPS_WRITES, ONE_SERVES};
use crate::search::Tier::{self, Gate, Slow};
use crate::search::{Expect, Search};

/// Three voters, two changes of voters and two elections.
fn group(faults: &'static [Fault], count: u8) -> Group {
    let budget = Budget { elections: 2, writes: 0, changes: 2, faults: count };
    Group { members: 3, voters: 3, budget, faults, may_start_unaware: false, bugs: &[] }
}

impl Group {
    fn with_learner(self) -> Group {
        Group { members: self.voters + 1, ..self }
    }
    fn with(self, elections: u8, writes: u8, changes: u8) -> Group {
        Group { budget: Budget { elections, writes, changes, ..self.budget }, ..self }
    }
}

fn clean(name: &str, tier: Tier, group: Group) -> Search {
    Search::new(name, tier, Expect::Clean, group)
}

fn broken(name: &str, invariant: &'static str, bugs: &'static [Bug], group: Group) -> Search {
    Search::new(name, Gate, Expect::Violation(invariant), Group { bugs, ..group })
}

#[rustfmt::skip]
pub fn searches() -> Vec<Search> {
    let (one, two, all) = (group(&[Rollback], 1), group(&[Rollback], 2), group(&[Rollback], 3));
    let unaware = |group| Group { may_start_unaware: true, ..group };
    let (last_write, entries, frames) = (group(&[DamagedLastWrite], 1), group(&[LostEntries], 1), group(&[LostFrames], 1));
    let any_damage = group(&[DamagedLastWrite, LostEntries, LostFrames], 2);
    vec![
        clean("rollback/one-disk", Gate, one),
        clean("rollback/two-voters", Gate, Group { voters: 2, ..one }),
        clean("rollback/all-disks", Gate, all.with(1, 1, 0)),
        clean("rollback/two-disks", Slow, two.with(1, 0, 2)),
        clean("rollback/four-members", Slow, one.with_learner().with(1, 0, 2)),
        clean("rollback/three-elections", Slow, one.with(3, 0, 1)),
        broken("rollback/bug/waits-for-latest-voters", KEEPS_WRITES, &[WaitsForLatestVoters], one),
        broken("rollback/bug/waits-for-majority", KEEPS_WRITES, &[WaitsForMajority], one),
        broken("rollback/bug/votes-in-full", KEEPS_WRITES, &[VotesInFull], one),
        broken("rollback/bug/outdated-voters", KEEPS_WRITES, &[SupportsOutdatedVoters], Group { voters: 2, ..one }),
        broken("rollback/bug/no-unanimous-election", HEALS, &[NoUnanimousElection], two),
        broken("rollback/premise/hidden-voter", KEEPS_WRITES, &[PromisesHiddenVoter], one),
        broken("rollback/premise/no-witness", KEEPS_WRITES, &[PromisesWithoutWitness], unaware(one)),

        clean("fork/one-change", Gate, unaware(one.with(2, 0, 1))),
        clean("fork/two-changes", Slow, unaware(one)),
        clean("fork/two-disks", Slow, unaware(two.with(2, 0, 1))),
        broken("fork/bug/overwrites-commit", KEEPS_COMMITS, &[OverwritesCommit], unaware(one)),
        broken("fork/bug/disjoint-voters", ONE_SERVES, &[IgnoresDisjointFork], unaware(Group { voters: 1, ..one })),
        broken("fork/bug/serves-if-unclear", ONE_SERVES, &[ServesIfUnclear], unaware(one)),

        clean("damage/last-write", Slow, last_write),
        clean("damage/lost-entries", Gate, entries),
        clean("damage/lost-frames", Gate, frames),
        clean("damage/two-disks", Slow, any_damage.with(1, 0, 2)),
        clean("damage/four-members", Slow, group(&[LostEntries, LostFrames], 1).with_learner()),
        broken("damage/bug/tail-asks-nobody", KEEPS_WRITES, &[TailAsksNobody], last_write),
        broken("damage/bug/forgets-log-end", KEEPS_WRITES, &[ForgetsLogEnd], entries),
        broken("damage/bug/votes-without-promises", KEEPS_WRITES, &[VotesWithoutPromises], frames),
        broken("damage/bug/acknowledges-without-promises", KEEPS_WRITES, &[AcknowledgesWithoutPromises], frames),
        broken("damage/bug/asks-no-terms", KEEPS_WRITES, &[AsksNoTerms], frames.with(2, 1, 2)),
        broken("damage/bug/asks-latest-voters", KEEPS_WRITES, &[AsksLatestVoters], frames),
    ]
}
