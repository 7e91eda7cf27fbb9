"""A space of three classes, for the tests of trainers and trackers."""

CLASSES = ["bolt", "hex_nut", "screw"]
FIGURES = {"(whole set)": 0.6, "(class) bolt": 0.9, "(class) hex_nut": 0.2, "(class) screw": 0.7}

SPACE = """
name: parts
factors: [{name: label, levels: [bolt, hex_nut, screw]}]
tasks: [{name: detect, metrics: [{name: map, better: higher}], verdict: {metric: map, whole_set: true}}]
"""


def with_space(server):
    (server.directory / "parts.yaml").write_text(SPACE)
    server.hone("space", "put", str(server.directory / "parts.yaml"))
    return server


def posted(server, line):
    """The metric of each row of a line, by version and evaluation set."""
    query = f"SELECT * FROM parts.outcomes WHERE model_line = '{line}' AND map IS NOT NULL"
    found = {}
    for row in server.client.sql(query):
        found.setdefault((row["model_version"], row["eval_set"]), {})[row["example"]] = round(row["map"], 4)
    return found
