"""Draws sequences of an operator's steps and mishaps, and compares the cloud with a ledger after each step.

    python3 tests/cloud/mishaps.py target/release/seedbed --sequences 30

It needs boto3, and uses loopback addresses only. A seed fixes the steps, but not the timing of the processes. The script checks:

- A running cloud loses no acknowledged write: keys, files, documents, tasks, and deletions.
- A restore has all writes from before its backup, and a rescue all that its folders hold whole.
- No withdrawn token or user key works in a machine, backup or rescue that was made after the withdrawal.

A sequence ends at its first failure, and then keeps its folder.
"""

import argparse
import concurrent.futures
import dataclasses
import functools
import pathlib
import shutil
import sys
import tempfile
import traceback

from mishap_steps import STEPS, LostWrites, Operator


@dataclasses.dataclass
class Outcome:
    step: str
    acknowledged: int = 0
    lost: int = 0
    has_failed: bool = False


def run_sequence(options, seed):
    def say(text):
        print(f"seed {seed}: {text}", flush=True)

    folder = pathlib.Path(tempfile.mkdtemp(prefix=f"mishaps-{seed}-"))
    operator = Operator(folder, options.program.resolve(), seed, lambda text: say(f"  {text}"))
    steps = [Operator.found]
    if options.upgrade_from:
        operator.cloud.program = options.upgrade_from.resolve()
        steps.append(Operator.upgrade)
    steps += operator.dice.choices(STEPS, k=options.steps)
    outcomes = []
    try:
        for step in steps:
            say(step.__name__)
            outcomes.append(Outcome(step.__name__))
            before = operator.ledger.tick
            try:
                step(operator)
            finally:
                outcomes[-1].acknowledged = operator.ledger.tick - before
            operator.check()
    except Exception as failure:
        outcomes[-1].has_failed = True
        outcomes[-1].lost = failure.count if isinstance(failure, LostWrites) else 0
        status = operator.cloud.seedbed("cloud", "status", status=None)
        say(f"FAILED; the folder is {folder}\n{traceback.format_exc()}{status.out}{status.err}")
        return outcomes
    finally:
        operator.kill_all()
    shutil.rmtree(folder)
    say("passed")
    return outcomes


def print_table(outcomes):
    print(f"\n{'step':12} {'times':>6} {'failed':>7} {'acknowledged':>13} {'lost':>5}")
    for step in [*sorted({outcome.step for outcome in outcomes}), "all"]:
        rows = [outcome for outcome in outcomes if step in (outcome.step, "all")]
        failed = sum(row.has_failed for row in rows)
        acknowledged = sum(row.acknowledged for row in rows)
        print(f"{step:12} {len(rows):6} {failed:7} {acknowledged:13} {sum(row.lost for row in rows):5}")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=pathlib.Path, help="the command seedbed")
    parser.add_argument("--seed", type=int, default=0, help="the seed of the first sequence")
    parser.add_argument("--sequences", type=int, default=30)
    parser.add_argument("--steps", type=int, default=6, help="the drawn steps of each sequence")
    parser.add_argument("--jobs", type=int, default=2, help="the sequences that run at a time")
    parser.add_argument("--upgrade-from", type=pathlib.Path, help="an earlier release, which founds each cloud")
    options = parser.parse_args()
    seeds = range(options.seed, options.seed + options.sequences)
    with concurrent.futures.ProcessPoolExecutor(options.jobs) as pool:
        outcomes = [outcome for sequence in pool.map(functools.partial(run_sequence, options), seeds) for outcome in sequence]
    print_table(outcomes)
    return any(outcome.has_failed for outcome in outcomes)


if __name__ == "__main__":
    sys.exit(main())
