#!/bin/bash
# One night of a project. To run it daily, add this line with scrontab -e:
#
#     0 4 * * * sbatch /path/to/night.sbatch /shared/task
#
# The arguments go to "hone night". scrontab does not pass your environment on, so give the path of hone at the end of
# this file. A job that is requeued continues its night, or runs the next one if midnight has passed.
#SBATCH --job-name=hone-night
#SBATCH --gpus=1
#SBATCH --cpus-per-task=8
#SBATCH --time=20:00:00
#SBATCH --dependency=singleton
#SBATCH --requeue
#SBATCH --signal=B:TERM@60
#SBATCH --open-mode=append
set -euo pipefail

# exec: the signal is for the night itself.
exec /shared/task/.venv/bin/hone night "$@"
