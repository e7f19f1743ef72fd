"""Transfers between accounts in 100 ranges under faults, and a backup of them under load."""

import itertools

from processes import wait_until
from range_faults import Faults, Operator
from ranges import Bank, RangeCluster, TxnNode, figures_of
from repository import Repository
from under_faults import conclude

RANGES = 100
FLAGS = ["--range-dead-after=20s", "--tikv-txn-retention=10s"]  # so old versions are removed meanwhile


class BankOperator(Operator):
    """Splits between accounts, and keeps the number of ranges near 100."""

    def order(self, one):
        order = super().order(one)
        if order[0] == "move":
            return order
        return ("merge", one["id"]) if len(self.voters) > RANGES else ("split", Bank.key(self.random.randrange(Bank.ACCOUNTS)).decode())


def judge(bank):
    counts = figures_of(bank.finish())
    print("  {snapshots:.0f} snapshots have the same sum, and no transfer is lost: {acknowledged:.0f} acknowledged ({pessimistic:.0f} "
          "pessimistic, {one_phase:.0f} in one phase, {async:.0f} by async commit), "
          "{unknown:.0f} unknown; {deadlocks:.0f} deadlocks, {failures:.0f} other failures"
          .format(**counts), flush=True)
    assert min(counts["snapshots"], counts["pessimistic"], counts["one_phase"], counts["async"]) >= 3, "too few to prove anything"


def check_restored(directory, repository):
    cluster = RangeCluster(directory, 3, FLAGS, TxnNode)
    try:
        repository.restore(cluster)
        changed = Bank.audit(cluster.start())
        print(f"  a backup under load has the same sum in a new cluster of 3 nodes; {changed:.0f} accounts in it have had transfers")
        assert changed, "the backup is from before all transfers"
    finally:
        cluster.kill_all()


def check_bank(directory, options):
    """client-go: transfers with all kinds of commit over 100 ranges, and a restored backup of them."""
    repository = Repository(directory / "repository")
    with Faults(directory, 4 if options.quick else 5, FLAGS, options.seed, TxnNode) as faults:
        cluster = faults.cluster.start()
        Bank.split(cluster, RANGES)
        if options.quick:
            faults.turns = itertools.cycle([faults.kill_one, faults.cut_power_of_all])
        with Bank(cluster) as bank:
            with BankOperator(cluster, options.seed) as operator:
                faults.inject(0 if options.quick else options.seconds, least=2 if options.quick else len(faults.kinds))
                repository.create(cluster)
                wait_until(lambda: all(operator.seen.values()), "a split, a merge and a move")
            judge(bank)
        conclude(faults, operator)
    check_restored(directory / "restored", repository)
