//! Transactions of TiKV's client for Rust. The accounts are bank/0000 to bank/0999, with a range for each hundred.
//!
//!     rust-bank HOST:PORT...

use std::time::Duration;

use tikv_client::{CheckLevel, Result, Transaction, TransactionClient, TransactionOptions};

const ACCOUNTS: usize = 1000;
const OPENING_BALANCE: i64 = 1000;
const CLIENTS: usize = 6;
const TRANSFERS: usize = 100; // of each client

fn key(account: usize) -> String {
    format!("bank/{account:04}")
}

fn number(value: &[u8]) -> i64 {
    String::from_utf8_lossy(value).parse().expect("a balance")
}

async fn begin(client: &TransactionClient, options: TransactionOptions) -> Result<Transaction> {
    client.begin_with_options(options.drop_check(CheckLevel::None)).await
}

/// All balances at one timestamp. Their sum must be right.
async fn audit(client: &TransactionClient) -> Result<Vec<i64>> {
    let mut snapshot = client.snapshot(client.current_timestamp().await?, TransactionOptions::new_optimistic());
    let pairs = snapshot.scan(key(0)..key(ACCOUNTS), 2 * ACCOUNTS as u32).await?;
    let balances: Vec<i64> = pairs.map(|pair| number(pair.value())).collect();
    assert_eq!((balances.len(), balances.iter().sum()), (ACCOUNTS, ACCOUNTS as i64 * OPENING_BALANCE));
    Ok(balances)
}

async fn transfer(txn: &mut Transaction, from: usize, to: usize) -> Result<()> {
    for (account, change) in [(from, -1), (to, 1)] {
        let before = number(&txn.get_for_update(key(account)).await?.expect("an account"));
        txn.put(key(account), (before + change).to_string()).await?;
    }
    txn.commit().await.map(drop)
}

/// Transfers between eight accounts in four ranges, so they conflict and deadlock. Returns the acknowledged ones.
async fn work(client: TransactionClient, seed: usize) -> Result<Vec<(usize, usize)>> {
    let account = |index: usize| index % 8 / 2 * 100 + index % 2;
    let mut done = Vec::new();
    for turn in 0..TRANSFERS {
        let from = turn * 5 + seed;
        let (options, to) = match (turn / 8 + seed) % 6 {
            0 => (TransactionOptions::default(), from + 1 + turn % 7),
            1 => (TransactionOptions::new_optimistic(), from + 1 + turn % 7),
            2 => (TransactionOptions::default().try_one_pc(), from ^ 1),
            3 => (TransactionOptions::new_optimistic().try_one_pc(), from ^ 1),
            4 => (TransactionOptions::default().use_async_commit(), from + 1 + turn % 7),
            _ => (TransactionOptions::new_optimistic().use_async_commit().try_one_pc(), from + 1 + turn % 7), // SurrealDB's default
        };
        let mut txn = begin(&client, options).await?;
        match transfer(&mut txn, account(from), account(to)).await {
            Ok(()) => done.push((account(from), account(to))),
            Err(error) => {
                let text = format!("{error:?}");
                let contention = ["conflict: Some", "deadlock: Some", "txn_not_found: Some", "ResolveLockError"];
                assert!(contention.iter().any(|kind| text.contains(kind)), "{text}");
                txn.rollback().await?;
            }
        }
    }
    Ok(done)
}

async fn check_transfers(client: &TransactionClient) -> Result<()> {
    let mut txn = begin(client, TransactionOptions::new_optimistic()).await?;
    for account in 0..ACCOUNTS {
        txn.insert(key(account), OPENING_BALANCE.to_string()).await?;
    }
    txn.commit().await?;

    let workers: Vec<_> = (0..CLIENTS).map(|seed| tokio::spawn(work(client.clone(), seed))).collect();
    let (mut snapshots, mut acknowledged, mut wanted) = (0, 0, vec![OPENING_BALANCE; ACCOUNTS]);
    while !workers.iter().all(|worker| worker.is_finished()) {
        snapshots += audit(client).await.is_ok() as usize; // the client gives up after ten locks
    }
    for worker in workers {
        for (from, to) in worker.await?? {
            wanted[from] -= 1;
            wanted[to] += 1;
            acknowledged += 1;
        }
    }
    assert_eq!(audit(client).await?, wanted);
    assert!(snapshots > 0 && acknowledged >= TRANSFERS, "too few to prove anything: {snapshots}, {acknowledged}");
    println!("  {snapshots} snapshots have the same sum, and the balances show exactly the {acknowledged} acknowledged transfers");
    Ok(())
}

/// This client lists a key that it only checks as a secondary key. The commit must not be lost for lack of its lock.
async fn check_async_commit(client: &TransactionClient) -> Result<()> {
    let mut wanted = audit(client).await?;
    let mut txn = begin(client, TransactionOptions::new_optimistic().use_async_commit()).await?;
    txn.put("async".to_owned(), "committed").await?;
    txn.insert("bank/0500-checked".to_owned(), "").await?;
    txn.delete("bank/0500-checked".to_owned()).await?;
    transfer(&mut txn, 500, 600).await?;
    wanted[500] -= 1;
    wanted[600] += 1;
    assert_eq!(audit(client).await?, wanted);
    println!("  an async commit with a key that is only checked is visible at once");
    Ok(())
}

/// The client falls back to two phases by itself.
async fn check_one_phase_over_two_ranges(client: &TransactionClient) -> Result<()> {
    let mut wanted = audit(client).await?;
    transfer(&mut begin(client, TransactionOptions::new_optimistic().try_one_pc()).await?, 700, 800).await?;
    wanted[700] -= 1;
    wanted[800] += 1;
    assert_eq!(audit(client).await?, wanted);
    Ok(())
}

/// A commit fails at its primary, and nobody rolls it back. The lock of its other key must not stay for ever.
async fn check_lock_without_primary(client: &TransactionClient) -> Result<()> {
    let mut loser = begin(client, TransactionOptions::new_optimistic()).await?;
    transfer(&mut begin(client, TransactionOptions::default()).await?, 900, 901).await?;
    let before = audit(client).await?;
    transfer(&mut loser, 900, 400).await.expect_err("a write conflict");
    for _ in 0..300 {
        if let Ok(balances) = audit(client).await {
            assert_eq!(balances, before);
            println!("  a lock without a primary is removed");
            return Ok(());
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    audit(client).await.map(drop)
}

async fn check_safe_point(client: &TransactionClient) -> Result<()> {
    let (old, before) = (client.current_timestamp().await?, audit(client).await?);
    client.gc(client.current_timestamp().await?).await?;
    let error = loop {
        match client.snapshot(old.clone(), TransactionOptions::new_optimistic()).get(key(0)).await {
            Ok(value) => assert_eq!(number(&value.expect("an account")), before[0]),
            Err(error) => break error,
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    };
    assert!(format!("{error:?}").contains("safe point"), "{error:?}");
    assert_eq!(audit(client).await?, before);
    println!("  after gc(), a read below the safe point ends in an error");
    Ok(())
}

#[tokio::main]
async fn main() -> Result<()> {
    let client = TransactionClient::new(std::env::args().skip(1).collect()).await?;
    check_transfers(&client).await?;
    check_async_commit(&client).await?;
    check_one_phase_over_two_ranges(&client).await?;
    check_lock_without_primary(&client).await?;
    check_safe_point(&client).await
}
