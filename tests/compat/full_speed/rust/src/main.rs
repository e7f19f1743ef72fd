// Rust's etcd-client at its highest rate: `full_speed ENDPOINTS SECONDS`. Prints what it counted as one line of JSON.

use std::collections::BTreeMap;
use std::future::Future;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use etcd_client::{Client, Compare, CompareOp, Error, Txn, TxnOp, WatchOptions};
use tokio::task::JoinHandle;

const IN_FLIGHT: usize = 16; // of each kind
const LEASES: usize = 200;

#[derive(Default)]
struct Counts {
    calls: BTreeMap<String, u64>,
    errors: BTreeMap<String, u64>,
}

type Shared = Arc<Mutex<Counts>>;

fn count(counts: &Shared, name: &str, number: u64) {
    *counts.lock().unwrap().calls.entry(name.into()).or_default() += number;
}

fn fail(counts: &Shared, kind: &str, error: impl std::fmt::Display) {
    let text = format!("{kind}: {error}");
    *counts.lock().unwrap().errors.entry(text).or_default() += 1;
}

fn run<F, Fut, T>(counts: &Shared, kind: &'static str, end: Instant, mut call: F) -> JoinHandle<()>
where
    F: FnMut() -> Fut + Send + 'static,
    Fut: Future<Output = Result<T, Error>> + Send,
    T: Send,
{
    let counts = counts.clone();
    tokio::spawn(async move {
        let mut done = 0;
        while Instant::now() < end {
            if let Err(error) = call().await {
                fail(&counts, kind, error);
            }
            done += 1;
        }
        count(&counts, kind, done);
    })
}

async fn watch(mut client: Client, counts: Shared) -> Result<(), Error> {
    let mut events = client.watch("rust/", Some(WatchOptions::new().with_prefix())).await?;
    while let Some(answer) = events.message().await? {
        count(&counts, "event", answer.events().len() as u64);
    }
    Err(Error::WatchError("the stream ended".into()))
}

async fn renew(mut client: Client, counts: Shared) -> Result<(), Error> {
    let id = client.lease_grant(60, None).await?.id();
    let (mut keeper, mut answers) = client.lease_keep_alive(id).await?;
    loop {
        keeper.keep_alive().await?;
        match answers.message().await? {
            Some(answer) if answer.ttl() > 0 => count(&counts, "renewal", 1),
            _ => return Err(Error::LeaseKeepAliveError("the lease expired or the stream ended".into())),
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
}

fn json(counts: &BTreeMap<String, u64>) -> String {
    let clean = |name: &str| name.replace(['"', '\\', '\n'], " ");
    let all: Vec<String> = counts.iter().map(|(name, number)| format!("\"{}\": {number}", clean(name))).collect();
    format!("{{{}}}", all.join(", "))
}

#[tokio::main]
async fn main() -> Result<(), Error> {
    let arguments: Vec<String> = std::env::args().collect();
    let endpoints: Vec<&str> = arguments[1].split(',').collect();
    let end = Instant::now() + Duration::from_secs(arguments[2].parse().expect("seconds"));
    let client = Client::connect(endpoints, None).await?;
    let counts = Shared::default();
    for number in 0..=LEASES {
        let (client, counts) = (client.clone(), counts.clone());
        tokio::spawn(async move {
            let result = if number == 0 { watch(client, counts.clone()).await } else { renew(client, counts.clone()).await };
            if let Err(error) = result {
                fail(&counts, if number == 0 { "watch" } else { "renewal" }, error);
            }
        });
    }
    let mut loops = Vec::new();
    for i in 0..IN_FLIGHT {
        let key = format!("rust/{i}");
        let (kv, name) = (client.kv_client(), key.clone());
        loops.push(run(&counts, "get", end, move || {
            let (mut kv, name) = (kv.clone(), name.clone());
            async move { kv.get(name, None).await }
        }));
        let (kv, name) = (client.kv_client(), key.clone());
        loops.push(run(&counts, "put", end, move || {
            let (mut kv, name) = (kv.clone(), name.clone());
            async move { kv.put(name, "value", None).await }
        }));
        let kv = client.kv_client();
        loops.push(run(&counts, "txn", end, move || {
            let (mut kv, name) = (kv.clone(), key.clone());
            let txn = Txn::new()
                .when([Compare::version(name.clone(), CompareOp::Greater, -1)])
                .and_then([TxnOp::put(name.clone(), "", None), TxnOp::get(name, None)]);
            async move { kv.txn(txn).await }
        }));
    }
    for each in loops {
        each.await.expect("a loop ends by itself");
    }
    let all = counts.lock().unwrap();
    println!("{{\"calls\": {}, \"errors\": {}}}", json(&all.calls), json(&all.errors));
    std::process::exit(0) // closing would report the end of the streams as errors
}
