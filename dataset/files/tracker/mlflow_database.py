"""Prints the runs of MLflow's SQLite database as JSON, each with the last value of its metrics."""

import json
import sqlite3
import sys
from pathlib import Path
from typing import Any

# The table latest_metrics has the highest step instead, which a resumed training may have abandoned.
QUERY = """
SELECT run_uuid, name, key, value, is_nan
FROM metrics JOIN runs USING (run_uuid)
WHERE lifecycle_stage = 'active'
ORDER BY timestamp, step
"""

runs: dict[str, Any] = {}
try:
    database = sqlite3.connect(Path(sys.argv[1]).absolute().as_uri() + "?mode=ro", uri=True)
    for run, name, key, value, is_nan in database.execute(QUERY):
        is_finite = not is_nan and abs(value) < sys.float_info.max  # MLflow stores infinity as the largest number
        runs.setdefault(run, {"name": name, "metrics": {}})["metrics"][key] = value if is_finite else None
except sqlite3.Error as error:
    sys.exit(str(error))

json.dump(runs, sys.stdout)
