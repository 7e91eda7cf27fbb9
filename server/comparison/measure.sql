-- The figures of one seed's two models, by slice and by the fold that is left out. See Request.measure.
WITH outcomes AS (
	SELECT
		_side,
		_example,
		{{.Value}} AS _value,
		if("group" <> example, hash("group"), _example) AS _group,
		coalesce(_source = 'target', false) AS _target,
		[{{.Slices}}] AS _slices
	FROM (SELECT 0 AS _side, * FROM ({{.Control}}) UNION ALL SELECT 1, * FROM ({{.Model}}))
), examples AS (
	SELECT _example, min(_group) AS _group, bool_and(_target) AS _target, min(_side) < max(_side) AS _paired
	FROM outcomes
	GROUP BY _example
), counted AS (
	-- As for accuracy, only the examples that were drawn from the target count, unless there are too few.
	SELECT *, (dense_rank() OVER (ORDER BY _group) - 1) % {{.Folds}} AS _fold
	FROM examples
	WHERE _paired AND (_target OR (SELECT count(*) FROM examples WHERE _paired AND _target) < 2)
), sliced AS (
	SELECT counted.*, _side, _value, unnest(_slices) AS _slice
	FROM outcomes JOIN counted USING (_example)
)
SELECT
	_slice,
	_omitted,
	{{.Summary}} FILTER (_side = 0) AS _control,
	{{.Summary}} FILTER (_side = 1) AS _model,
	count(DISTINCT _group) FILTER (_omitted < 0),
	count(DISTINCT _example) FILTER (_omitted < 0),
	(SELECT count(*) FROM examples WHERE NOT _paired),
	bool_or(NOT _target)::INTEGER,
	{{.Seed}}
FROM sliced, range({{.First}}, {{.End}}) AS folds (_omitted)
WHERE _slice IS NOT NULL AND _fold <> _omitted
GROUP BY _slice, _omitted
HAVING _control IS NOT NULL AND _model IS NOT NULL
