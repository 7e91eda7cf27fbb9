-- name: failingExamples(schema, line, columns, conditions, order)
-- example: columns = iou
-- example: conditions = NOT correct
-- example: order = posted_at DESC
SELECT example, {columns}, model_version, eval_set, uri, sample
FROM "$schema".current_outcomes
WHERE model_line = $line AND origin = 'real' AND _source = 'target'
	AND {conditions}
ORDER BY {order}, example
LIMIT 200
