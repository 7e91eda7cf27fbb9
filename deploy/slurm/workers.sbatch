#!/bin/bash
# An array of workers, each with one GPU:
#
#     export HONE_TOKEN_FILE=$HOME/gpus.token   # from hone token create gpus --role worker
#     sbatch deploy/slurm/workers.sbatch --generator-cmd parts="python3 generator.py"
#     sbatch deploy/slurm/workers.sbatch --run-code-of perception
#     sbatch --nodes=1 --gpus=8 deploy/slurm/workers.sbatch --gpus-per-process 4 --generator-cmd clips="sh launch.sh"
#
# Two minutes before its time limit, a worker stops accepting units, finishes those that it can, and returns the rest.
# Options for sbatch, such as --array=0-63, go before the script's name; arguments after it are passed to "hone work".
#SBATCH --job-name=hone
#SBATCH --array=0-7
#SBATCH --gpus=1
#SBATCH --cpus-per-task=4
#SBATCH --time=04:00:00
#SBATCH --signal=B:TERM@120
#SBATCH --open-mode=append
set -euo pipefail

# A worker delivers the units that its predecessor of the same name left, so this folder must be shared.
folder=${HONE_WORKERS:-$PWD/hone-workers}
mkdir -p "$folder"

# claim NAME takes a name that no live job has. The file NAME.job-ID records the owner. Unlike flock,
# mkdir and rename are atomic across the nodes of any shared file system.
claim() {
	local record owner live mine=$folder/$1.job-$SLURM_JOB_ID
	if mkdir "$folder/$1" 2>/dev/null; then
		touch "$mine"
		return
	fi
	if [[ ! -d $folder/$1 ]]; then
		echo "cannot create $folder/$1" >&2
		exit 1
	fi
	[[ ! -e $mine ]] || return 0 # this job was requeued
	record=("$folder/$1".job-*)
	owner=${record[0]##*.job-}
	[[ -e ${record[0]} ]] && live=$(squeue --all --noheader --format=%A) &&
		! grep -qxF "$owner" <<<"$live" && mv "${record[0]}" "$mine" 2>/dev/null
}

# The checksum keeps the names of other folders and users apart.
prefix=$SLURM_JOB_NAME-$(cksum <<<"$UID $folder" | cut -d' ' -f1)
number=$SLURM_ARRAY_TASK_ID
until claim "$prefix-$number"; do
	number=$((number + SLURM_ARRAY_TASK_COUNT))
done
name=$prefix-$number

if ((${SLURM_GPUS_ON_NODE:-0} > 0)); then
	set -- --gpus all "$@"
fi
# exec: the signal is for the worker itself.
exec hone work --name "$name" --data "$folder/$name" --grace 110s "$@"
