-- name: levelUses(schema)
-- Each level's shares of the requested samples, the committed samples and the evaluated examples.
SELECT factor, level, requested, made, evaluated
FROM "$schema".drift

-- name: trainingSamples(schema)
FROM "$schema".samples
WHERE split = 'train'

-- name: outcomes(schema)
FROM "$schema".outcomes
