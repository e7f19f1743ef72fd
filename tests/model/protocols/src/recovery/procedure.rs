//! Freezing and releasing the survivors: src/cluster/recovery/recovery_step.h and src/group/quorum_recovery.h.
//!
//! Any number of operators act at once, and each may stop at any time. The survivors' logs are prefixes of one old
//! history. Any two survivors may still be a quorum of the group's old membership.

use stateright::{Model, Property};

use crate::search::{Expect, Search, Tier};

const ONE_HISTORY: &str = "the group continues with one history";
const KEEPS_ENTRIES: &str = "the new history has the entries of all survivors";

const MAX_LENGTH: u8 = 2;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Bug {
    ChoosesBeforeFreeze,
    AcceptsSecondChoice,
    DeliversInAnyOrder,
    CampaignsWithOldLog,
}

#[derive(Clone, Copy, Debug, Hash, PartialEq)]
enum Phase {
    Running,
    Frozen,
    Released,
}

#[derive(Clone, Copy, Debug, Hash, PartialEq)]
struct Survivor {
    phase: Phase,
    /// The number of its entries of the old history.
    length: u8,
    /// The member that has begun the entries after those.
    history: Option<usize>,
}

/// One operator's choice of the source.
#[derive(Clone, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
struct Plan {
    source: usize,
    end: u8,
    has_accepted: Vec<bool>,
}

#[derive(Clone, Debug, Hash, PartialEq)]
struct State {
    survivors: Vec<Survivor>,
    /// Sorted.
    plans: Vec<Plan>,
}

#[derive(Clone, Debug, PartialEq)]
enum Action {
    /// A leader of the old cluster sends it an entry.
    Grow {
        node: usize,
    },
    Freeze {
        node: usize,
    },
    Choose {
        source: usize,
    },
    Release {
        node: usize,
        plan: usize,
    },
    Follow {
        node: usize,
        leader: usize,
    },
    /// An election by the old membership.
    Campaign {
        node: usize,
        voter: usize,
    },
}

#[derive(Debug)]
struct Procedure {
    survivors: usize,
    bug: Option<Bug>,
}

impl Procedure {
    fn has(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    /// `check_recovery()`, for a step with sources.
    fn accepts(&self, own: Survivor, node: usize, plan: &Plan) -> bool {
        let is_frozen =
            own.phase == Phase::Frozen || (own.phase == Phase::Released && self.has(Bug::AcceptsSecondChoice));
        let fits = if node == plan.source { own.length == plan.end } else { own.length <= plan.end };
        is_frozen && fits && own.history.is_none()
    }

    /// None if the action is not possible.
    fn apply(&self, state: &mut State, action: Action) -> Option<()> {
        let require = |condition: bool| condition.then_some(());
        let all = &mut state.survivors;
        match action {
            Action::Grow { node } => {
                require(all[node].phase == Phase::Running && all[node].length < MAX_LENGTH)?;
                all[node].length += 1;
            }
            Action::Freeze { node } => {
                require(all[node].phase == Phase::Running)?;
                all[node].phase = Phase::Frozen;
            }
            Action::Choose { source } => {
                require(all.iter().all(|one| one.phase == Phase::Frozen) || self.has(Bug::ChoosesBeforeFreeze))?;
                let end = all[source].length;
                require(all.iter().all(|one| one.length <= end))?;
                require(state.plans.iter().all(|plan| plan.source != source))?;
                state.plans.push(Plan { source, end, has_accepted: vec![false; self.survivors] });
                state.plans.sort();
            }
            Action::Release { node, plan } => {
                let plan = &mut state.plans[plan];
                require(!plan.has_accepted[..node].contains(&false) || self.has(Bug::DeliversInAnyOrder))?;
                require(self.accepts(all[node], node, plan))?;
                plan.has_accepted[node] = true;
                all[node].phase = Phase::Released;
                all[node].history = (node == plan.source).then_some(node);
            }
            Action::Follow { node, leader } => {
                require(all[node].phase == Phase::Released && all[node].history.is_none())?;
                require(all[leader].history.is_some())?;
                all[node] = all[leader];
            }
            Action::Campaign { node, voter } => {
                let is_old = |one: Survivor| one.phase == Phase::Released && one.history.is_none();
                require(is_old(all[node]) && is_old(all[voter]) && all[node].length >= all[voter].length)?;
                // `QuorumRecovery::allows_campaign()`
                let is_after_end = |plan: &Plan| plan.has_accepted[node] && all[node].length > plan.end;
                require(state.plans.iter().any(is_after_end) || self.has(Bug::CampaignsWithOldLog))?;
                all[node].history = Some(node);
            }
        }
        Some(())
    }
}

impl Model for Procedure {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        let survivor = Survivor { phase: Phase::Running, length: 0, history: None };
        vec![State { survivors: vec![survivor; self.survivors], plans: vec![] }]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        for node in 0..self.survivors {
            actions.extend([Action::Grow { node }, Action::Freeze { node }, Action::Choose { source: node }]);
            actions.extend((0..state.plans.len()).map(|plan| Action::Release { node, plan }));
            for other in (0..self.survivors).filter(|other| *other != node) {
                actions.extend([Action::Follow { node, leader: other }, Action::Campaign { node, voter: other }]);
            }
        }
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        let mut next = state.clone();
        self.apply(&mut next, action).map(|()| next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(ONE_HISTORY, |_, state: &State| {
                let histories = || state.survivors.iter().filter_map(|one| one.history);
                histories().min() == histories().max()
            }),
            Property::always(KEEPS_ENTRIES, |_, state: &State| {
                let has_all = |new: &Survivor| state.survivors.iter().all(|one| one.length <= new.length);
                state.survivors.iter().filter(|one| one.history.is_some()).all(has_all)
            }),
            Property::sometimes("the recovery ends although two operators have chosen", |_, state: &State| {
                state.plans.len() > 1 && state.survivors.iter().all(|one| one.history.is_some())
            }),
        ]
    }
}

pub fn searches() -> Vec<Search> {
    let model = Procedure { survivors: 4, bug: None };
    let mut searches = vec![Search::new("recovery/four-survivors", Tier::Gate, Expect::Clean, model)];
    for (bug, invariant) in [
        (Bug::ChoosesBeforeFreeze, KEEPS_ENTRIES),
        (Bug::AcceptsSecondChoice, ONE_HISTORY),
        (Bug::DeliversInAnyOrder, ONE_HISTORY),
        (Bug::CampaignsWithOldLog, ONE_HISTORY),
    ] {
        let model = Procedure { survivors: 3, bug: Some(bug) };
        searches.push(Search::new(&format!("recovery/bug/{bug:?}"), Tier::Gate, Expect::Violation(invariant), model));
    }
    searches
}
