"""A model of Ultralytics, as far as the callback uses it. As a script, it is a training."""

from collections import defaultdict
from types import SimpleNamespace as Object

import hone


def evaluate(model, whole=0.6, split="val", examples=20, classes=3, *, training=False):
    metrics = Object(keys=["metrics/mAP50(B)"], results_dict={"metrics/mAP50(B)": whole}, ap_class_index=range(classes))
    metrics.class_result = [[0.9], [0.2], [0.7]].__getitem__
    validator = Object(args=Object(split=split), metrics=metrics, names=["bolt", "hex_nut", "screw"])
    validator.dataloader = Object(dataset=range(examples))
    validator.training = training
    for hook in model.callbacks["on_val_end"]:
        hook(validator)


def train(model, figures, best=None):
    """Validates after each epoch. With best, it finally validates the best checkpoint."""
    for epoch, whole in enumerate(figures):
        for hook in model.callbacks["on_train_epoch_end"]:
            hook(Object(epoch=epoch))
        evaluate(model, whole, training=True)
    if best is not None:
        evaluate(model, best)
    for hook in model.callbacks["on_train_end"]:
        hook(None)


def with_callback(**options):
    model = type("YOLO", (), {"__module__": "ultralytics", "callbacks": defaultdict(list)})()
    hone.add_callback(model, options.pop("metrics", {"mAP50": "map"}), **options)
    return model


if __name__ == "__main__":
    model = with_callback(space="parts", model="production")
    evaluate(model, 0.1)
    evaluate(model)
    evaluate(model, 0.5, "test", classes=0)
