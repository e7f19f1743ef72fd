//! Runs the searches of the protocol models. See docs/internals/models.md.
//!
//!   protocol-models [--all] [--show] [PREFIX...]
//!
//! Without arguments it runs the searches of the gate. `--all` adds the slow ones. A prefix selects
//! searches of either tier by name. `--show` also prints the counterexamples that were expected.

mod erasure;
mod forgetful_disks;
mod recovery;
mod search;

use std::process::ExitCode;
use std::time::Instant;

use search::{Expect, Search, Tier};

/// Each model is a module with a function `searches`.
fn all_searches() -> Vec<Search> {
    let models: &[fn() -> Vec<Search>] = &[forgetful_disks::searches, erasure::searches, recovery::searches];
    models.iter().flat_map(|searches| searches()).collect()
}

/// Runs one search and prints its result. True if it has the expected outcome.
fn run(search: Search, show: bool) -> bool {
    let start = Instant::now();
    let outcome = (search.run)();
    let passed = outcome.problems.is_empty();
    let result = match search.expect {
        _ if !passed => format!("FAILED: {}", outcome.problems.join("; ")),
        Expect::Clean => "clean".into(),
        Expect::Violation(name) => format!("violates \"{name}\", as it must"),
    };
    println!("{}: {result} ({} states, {:.1} s)", search.name, outcome.states, start.elapsed().as_secs_f64());
    if show || !passed {
        println!("  {}", search.bounds);
        outcome.counterexamples.iter().for_each(|text| print!("{text}"));
    }
    passed
}

fn main() -> ExitCode {
    let (flags, prefixes): (Vec<String>, Vec<String>) =
        std::env::args().skip(1).partition(|word| word.starts_with('-'));
    if let Some(unknown) = flags.iter().find(|flag| *flag != "--all" && *flag != "--show") {
        eprintln!("unknown flag {unknown}; usage: protocol-models [--all] [--show] [PREFIX...]");
        return ExitCode::from(2);
    }
    let has = |flag: &str| flags.iter().any(|given| given == flag);
    let mut searches = all_searches();
    if prefixes.is_empty() {
        searches.retain(|search| has("--all") || search.tier == Tier::Gate);
    } else {
        searches.retain(|search| prefixes.iter().any(|prefix| search.name.starts_with(prefix)));
    }
    if searches.is_empty() {
        eprintln!("no search matches");
        return ExitCode::from(2);
    }
    let failures = searches.into_iter().map(|search| run(search, has("--show"))).filter(|passed| !passed).count();
    ExitCode::from(u8::from(failures > 0))
}
