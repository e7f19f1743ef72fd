//! One exhaustive search of a model, and the outcome that it must have.
//!
//! A model states each promise as an `always` property. It states as a `sometimes` property each
//! situation that a search must reach, so that a model in which nothing happens does not pass.

use std::fmt::Debug;
use std::hash::Hash;

use stateright::{Checker, Expectation, HasDiscoveries, Model, Path};

/// When a search runs.
#[derive(Clone, Copy, PartialEq)]
pub enum Tier {
    /// In `./dev verify`. All such searches together take less than a minute.
    Gate,
    /// Only in `./dev verify --all`.
    Slow,
}

#[derive(Clone, Copy)]
pub enum Expect {
    /// No invariant is violated, and every `sometimes` property is reached.
    Clean,
    /// The invariant with this name is violated. For a model with a design bug switched on.
    Violation(&'static str),
}

pub struct Outcome {
    /// Distinct states that were visited.
    pub states: usize,
    /// How the result differs from the expected one. Empty if the search has passed.
    pub problems: Vec<String>,
    /// The shortest path to each violation, as text.
    pub counterexamples: Vec<String>,
}

pub struct Search {
    /// `model/case`, such as `rollback/two-changes`.
    pub name: String,
    /// The bounds and the switch, for the report.
    pub bounds: String,
    pub tier: Tier,
    pub expect: Expect,
    pub run: Box<dyn FnOnce() -> Outcome>,
}

impl Search {
    /// The model's `Debug` form is printed as its bounds, so it should hold the bounds and the switch only.
    pub fn new<M>(name: &str, tier: Tier, expect: Expect, model: M) -> Search
    where
        M: Model + Debug + Send + Sync + 'static,
        M::State: Clone + Debug + Hash + PartialEq + Send + Sync,
        M::Action: Clone + Debug + PartialEq + Send + Sync,
    {
        Search {
            name: name.into(),
            bounds: format!("{model:?}"),
            tier,
            expect,
            run: Box::new(move || check(model, expect)),
        }
    }
}

/// Breadth first and on one thread, so that counterexamples are shortest and counts are reproducible.
fn check<M>(model: M, expect: Expect) -> Outcome
where
    M: Model + Send + Sync + 'static,
    M::State: Clone + Debug + Hash + PartialEq + Send + Sync,
    M::Action: Clone + Debug + PartialEq + Send + Sync,
{
    let properties = model.properties();
    let finish = match expect {
        Expect::Clean => HasDiscoveries::AnyFailures,
        Expect::Violation(name) => HasDiscoveries::AllOf([name].into()),
    };
    let checker = model.checker().finish_when(finish).spawn_bfs().join();
    let mut found = checker.discoveries();
    let mut outcome = Outcome { states: checker.unique_state_count(), problems: vec![], counterexamples: vec![] };

    if let Expect::Violation(name) = expect {
        match found.remove(name) {
            Some(path) => outcome.counterexamples.push(describe(name, path)),
            None => outcome.problems.push(format!("\"{name}\" holds, but this design bug must violate it")),
        }
        return outcome;
    }
    let (examples, invariants): (Vec<_>, Vec<_>) =
        properties.iter().partition(|p| p.expectation == Expectation::Sometimes);
    for invariant in invariants {
        if let Some(path) = found.remove(invariant.name) {
            outcome.problems.push(format!("\"{}\" is violated", invariant.name));
            outcome.counterexamples.push(describe(invariant.name, path));
        }
    }
    // A violation ends the search early, so what it has not reached means nothing.
    if outcome.problems.is_empty() {
        let missed = examples.iter().filter(|example| !found.contains_key(example.name));
        outcome.problems.extend(missed.map(|example| format!("\"{}\" is never reached", example.name)));
    }
    outcome
}

/// Each action on a line, followed by the state that it leads to.
fn describe<State: Debug, Action: Debug>(invariant: &str, path: Path<State, Action>) -> String {
    let mut text = format!("  counterexample to \"{invariant}\":\n");
    for (step, (state, action)) in path.into_vec().into_iter().enumerate() {
        text += &format!("        {state:?}\n");
        if let Some(action) = action {
            text += &format!("    {:2}. {action:?}\n", step + 1);
        }
    }
    text
}
