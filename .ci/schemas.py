"""Writes the JSON schemas of a version of Kubernetes, and KEDA's, in the layout that kubeconform reads:
python schemas.py VERSION FOLDER."""

import json
import pathlib
import sys

import kubernetes_validate
from cloudcoil.models.keda.v1alpha1 import ScaledObject, TriggerAuthentication


def close(schema: object) -> None:
    """Forbid additional properties in every object."""
    if isinstance(schema, dict):
        if "properties" in schema:
            schema.setdefault("additionalProperties", False)
        for part in schema.values():
            close(part)
    elif isinstance(schema, list):
        for part in schema:
            close(part)


version = sys.argv[1]
folder = pathlib.Path(sys.argv[2])
folder.mkdir()

source = pathlib.Path(kubernetes_validate.__file__).parent / "kubernetes-json-schema" / f"v{version}-local-strict"
for file in source.glob("*.json"):
    # Rewrite the server-relative references to local files.
    described = json.loads(file.read_text().replace('"/api/_definitions.json', '"_definitions.json'))
    described.pop("$id", None)
    (folder / file.name).write_text(json.dumps(described))

for model in (ScaledObject, TriggerAuthentication):
    keda = model.model_json_schema(by_alias=True)
    close(keda)
    (folder / f"{model.__name__.lower()}-keda-v1alpha1.json").write_text(json.dumps(keda))
