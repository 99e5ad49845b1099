#!/usr/bin/env bash
# Runs a scenario on a Slurm cluster: each task of the array does one part of the runs.
#
#   job=$(sbatch --parsable --array=0-9 slurm.sh 10 scenario.toml --seeds 1000)
#   sbatch --dependency="afterany:$job" --wrap 'seedbed merge results/scenario/shard-*-of-10'
#
# The first argument is the number of parts. Submit it in a folder that all machines see. A part that ended early continues
# where it stopped when it is submitted again, such as with --array=3.
#SBATCH --job-name=seedbed
#SBATCH --cpus-per-task=2
#SBATCH --output=seedbed-%A-%a.log
set -euo pipefail
# Without the number, the array must have all parts.
parts=auto
if [[ ${1-} =~ ^[0-9]+$ ]]; then
    parts=$1
    shift
fi
exec seedbed run "$@" --shard "$parts" --jobs "${SLURM_CPUS_PER_TASK:-1}"
