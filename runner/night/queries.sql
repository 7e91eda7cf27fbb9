-- name: overlapping_sets(line, version)
-- The evaluation sets that share examples with a model's training data.
SELECT unnest(overlapping) FROM main.models WHERE model_line = $line AND model_version = $version
