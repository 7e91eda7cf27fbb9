"""Turns off the telemetry, online checks and downloads of training libraries. Import it before them."""

import os

os.environ.update(
    DO_NOT_TRACK="true",
    DVC_NO_ANALYTICS="1",
    DVC_STUDIO_OFFLINE="true",
    HF_HUB_DISABLE_TELEMETRY="1",
    HF_HUB_OFFLINE="1",
    ITERATIVE_DO_NOT_TRACK="1",
    MLFLOW_DISABLE_TELEMETRY="true",
    MLFLOW_MODEL_CATALOG_URI="",
    NO_GCE_CHECK="true",
    WANDB_ERROR_REPORTING="false",
    WANDB_MODE="offline",
    YOLO_AUTOINSTALL="false",
    YOLO_OFFLINE="true",
)
