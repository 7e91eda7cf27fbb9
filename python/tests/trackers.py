"""Logs one training with an experiment tracker, into the working directory: python trackers.py TRACKER."""

import os
import sys

import offline  # noqa: F401

NAME = "control-1"

# The last evaluation is not the best, and a training step follows it.
STEPS = [
    {"loss": 2.0, "val/map": 0.1, "val/map_bolt": 0.1, "val/map_hex_nut": 0.1, "val/map_screw": 0.1},
    {"loss": 1.0, "val/map": 0.8, "val/map_bolt": 0.8, "val/map_hex_nut": 0.8, "val/map_screw": 0.8},
    {"loss": 0.5, "val/map": 0.6, "val/map_bolt": 0.9, "val/map_hex_nut": 0.2, "val/map_screw": 0.7},
    {"loss": 0.25},
]


def pytorch():
    import numpy as np
    from torch.utils.tensorboard import SummaryWriter

    with SummaryWriter(NAME) as writer:
        for step, figures in enumerate(STEPS):
            writer.add_image("batch", np.zeros((3, 2, 2)), step)
            writer.add_text("note", "text", step)
            for name, value in figures.items():
                writer.add_scalar(name, value, step, new_style="screw" in name, double_precision=True)


def subfolders():
    from torch.utils.tensorboard import SummaryWriter

    with SummaryWriter(NAME) as writer:
        writer.add_scalar("test/map", 0.5)
        writer.add_scalars("iou", {"train": 0.9, "test": 0.4})
        writer.add_hparams({"rate": 0.1}, {"test/map": 0.7})


def synced():
    import wandb

    settings = wandb.Settings(x_disable_meta=True, x_disable_stats=True, x_disable_machine_info=True)
    with wandb.init(project="parts", name=NAME, dir=".", settings=settings, sync_tensorboard=True):
        subfolders()


def keras():
    import tensorflow as tf

    with tf.summary.create_file_writer(NAME).as_default():
        for step, figures in enumerate(STEPS):
            tf.summary.histogram("weights", [1.0, 2.0], step, buckets=2)
            for name, value in figures.items():
                tf.summary.scalar(name, value, step)

    # The model passes its input on, so three of the four examples are correct.
    model = tf.keras.Sequential([tf.keras.layers.Dense(1, kernel_initializer="ones")])
    model.compile("sgd", "mse", metrics=["accuracy"], run_eagerly=True)
    ones = tf.ones((4, 1))
    board = tf.keras.callbacks.TensorBoard("fit", write_graph=False)
    model.fit(ones, ones, validation_data=(ones, tf.constant([1.0, 1, 1, 0])), epochs=2, callbacks=[board], verbose=0)


def wandb():
    import wandb

    settings = wandb.Settings(host="host", x_disable_meta=True, x_disable_stats=True, x_disable_machine_info=True)
    with wandb.init(project="parts", name=NAME, dir=".", settings=settings) as run:
        run.config["text"] = "longer than a block " * 2000
        for figures in STEPS:
            run.log(figures)
        run.log({"nested": {"map": 0.3}, "diverged": float("nan"), "note": "text"})
        run.summary["test/map"] = 0.5


def mlflow():
    import mlflow

    with mlflow.start_run(run_name=NAME):
        for step, figures in enumerate(STEPS):
            mlflow.log_metrics(figures, step)
        mlflow.log_metric("diverged", float("nan"))
    mlflow.search_runs().to_csv("runs.csv")


def mlflow_files():
    os.environ.update(MLFLOW_ALLOW_FILE_STORE="true", MLFLOW_TRACKING_URI="mlruns")
    mlflow()


def dvclive():
    from dvclive import Live

    with Live("dvclive", exp_name=NAME, save_dvc_exp=False, dvcyaml=None) as live:
        for figures in STEPS:
            for name, value in figures.items():
                live.log_metric(name, value)
            live.next_step()


if __name__ == "__main__":
    globals()[sys.argv[1]]()
