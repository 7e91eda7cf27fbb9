#!/bin/bash
# An array of gate machines, without GPUs:
#
#     export HONE_TOKEN_FILE=$HOME/gates.token   # from hone token create gates --role gate
#     sbatch deploy/slurm/gates.sbatch --lake /shared/lake --gate-cmd sharp="python3 gate.py"
#
# Options for sbatch, such as --array=0-15, go before the script's name; those after it go to
# "hone gate work". A minute before its time limit, a machine finishes its batches and exits.
#SBATCH --job-name=hone-gates
#SBATCH --array=0-2
#SBATCH --cpus-per-task=16
#SBATCH --time=04:00:00
#SBATCH --signal=B:TERM@60
#SBATCH --open-mode=append
set -euo pipefail

# A gate machine keeps nothing between jobs, so the job's ID serves as its name.
name=gates-$SLURM_JOB_ID
# exec: the signal is for the gate machine itself.
exec hone gate work --name "$name" --data "${TMPDIR:-/tmp}/hone-$name" --slots "${SLURM_CPUS_PER_TASK:-1}" --grace 50s "$@"
