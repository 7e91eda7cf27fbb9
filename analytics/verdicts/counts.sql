-- name: counted_outcomes(model, outcomes, object, is_anonymous, levels, partitions, partition)
-- A model's outcomes in one partition of the groups. Grouping by a hash is twice as fast as by a string.
-- example: model = 0
-- example: outcomes = {identified_by_name}
-- example: object = object
-- example: is_anonymous = false
-- example: levels = weather
SELECT
	$model AS _model,
	_failed,
	_example,
	hash(coalesce(_task, '')) AS _task,
	hash({object}) AS _object,
	starts_with({object}, 'true:') AS _is_true_object,
	if("group" <> example, hash("group"), NULL) AS _group,
	_source,
	{is_anonymous} AS _anonymous,
	-- The same number of a count may stand for another scenario in each model.
	if(_anonymous, hash({levels}), 0) AS _scenario,
	{levels}
FROM ({outcomes})
WHERE hash("group") % $partitions = $partition

-- name: is_missing(has_example, rate, other_rates)
-- 1 if a model lacks an outcome that others have. In an example that it has, a named object counts if it is a true
-- one, or if another is correct on it: any other may be their false detection.
-- within: SELECT {} FROM (SELECT hash('') AS _object, false AS _is_true_object)
-- example: has_example = true
-- example: rate = 0
-- example: other_rates = 0, 1
CASE
	WHEN NOT {has_example} AND least({other_rates}) IS NOT NULL THEN 1
	WHEN {rate} IS NULL AND least({other_rates}) = 0 AND _object <> hash('') THEN 1
	WHEN {rate} IS NULL AND least({other_rates}) IS NOT NULL AND _is_true_object THEN 1
	ELSE 0
END

-- name: counts(outcomes, any_levels, rates, presence, pairings, paired_rates, any_paired, complete, slice_numbers, in_slices, group_counts, side_means, products, control_runs, model_runs, control_missing, model_missing)
-- The Sums of each slice: one row for the examples drawn from the target, and one for the others.
--
-- The models of both sides are numbered, the control's first. Most parameters have one term for each model; the
-- examples show that of model 0. Request.countQuery builds them.
-- example: outcomes = {counted_outcomes}
-- example: any_levels = any_value(weather) AS weather
-- example: rates = avg(_failed) FILTER (_model = 0) AS _rate0
-- example: presence = count(_rate0) OVER example > 0 AS _has0
-- example: pairings = _has0 AS _paired0
-- example: paired_rates = if(_paired0, _rate0, NULL) AS _paired_rate0
-- example: any_paired = _paired0
-- example: complete = (_paired0 OR NOT _has0)
-- example: slice_numbers = [0, 1]
-- example: in_slices = true, coalesce(weather = 'fog', false)
-- example: group_counts = count(_paired_rate0) AS _n0, coalesce(sum(_paired_rate0), 0) AS _k0
-- example: side_means = (_n0) / 1 AS _na, (_k0) / 1 AS _ka, (_n0) / 1 AS _nb, (_k0) / 1 AS _kb
-- example: products = [sum(_na * _na), sum(_na * _ka), sum(_na * _nb), sum(_na * _kb)]
-- example: control_runs = {n: sum(_n0), k: sum(_k0)}
-- example: model_runs = {n: sum(_n0), k: sum(_k0)}
-- example: control_missing = 0
-- example: model_missing = 0
WITH objects AS (
	-- One row for each object of an example, with each model's failure rate on it.
	SELECT
		_example,
		_task,
		_object,
		bool_or(_is_true_object) AS _is_true_object,
		bool_or(_anonymous) AS _anonymous,
		min(_group) AS _named_group,
		coalesce(bool_and(_source = 'target'), false) AS _target,
		{rates},
		{any_levels}
	FROM ({outcomes})
	GROUP BY _example, _task, _object, _scenario
), examples AS (
	-- Adds the example's group, and whether each model was evaluated on the example.
	SELECT *, coalesce(min(_named_group) OVER example, _example) AS _group, {presence}
	FROM objects
	WINDOW example AS (PARTITION BY _example, _task)
), paired AS (
	-- A model's rate counts only if the example is paired for that model.
	SELECT *, {pairings}, {paired_rates}, {any_paired} AS _paired, {complete} AS _complete,
		{control_missing} AS _control_missing, {model_missing} AS _model_missing
	FROM examples
), sliced AS (
	-- Repeats each row for every slice that contains it.
	SELECT *, unnest(list_where($slice_numbers, [{in_slices}])) AS _slice
	FROM paired
), by_group AS (
	-- _n# and _k# are a model's rows and failures in the group.
	SELECT
		_slice,
		_target,
		count(DISTINCT _example) FILTER (_slice = 0 AND _paired) AS _examples,
		count(DISTINCT _example) FILTER (_slice = 0 AND NOT _complete) AS _unpaired,
		sum(_control_missing) AS _missing_a,
		sum(_model_missing) AS _missing_b,
		{group_counts}
	FROM sliced
	GROUP BY _slice, _target, _group
)
SELECT
	_slice,
	_target,
	sum(_examples) AS examples,
	sum(_unpaired) AS unpaired,
	[sum(_missing_a), sum(_missing_b)]::DOUBLE[] AS missing,
	[count(*) FILTER (_na > 0), count(*) FILTER (_nb > 0)] AS groups,
	[sum(_na), sum(_nb)] AS n,
	[sum(_ka), sum(_kb)] AS k,
	[{products}] AS products,
	[[{control_runs}], [{model_runs}]] AS runs
-- _na and _ka are the means of _n# and _k# over the control's models, and _nb and _kb those over the other side's.
FROM (SELECT *, {side_means} FROM by_group)
GROUP BY _slice, _target
