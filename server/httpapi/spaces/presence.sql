-- name: presences(sliceCounts, observations)
-- One row of counts per slice, in the order of the list, from one scan of any query's rows.
SELECT unnest([{sliceCounts}], recursive := true)
FROM ({observations})

-- name: sliceCounts(weight, in_slice, known, present, expected)
-- The total weight of the rows that satisfy each condition of one slice. It is NULL if there are none.
-- within: SELECT {} FROM s._things
-- example: weight = _weight
-- example: in_slice = weather IN ('fog')
-- example: known = weather IS NOT NULL
-- example: present = true
-- example: expected = weather IS NOT NULL
{
	in_slice: sum({weight}) FILTER ({in_slice}),
	recorded: sum({weight}) FILTER ({known} AND {present}),
	expected: sum({weight}) FILTER ({expected}),
	known: sum({weight}) FILTER ({known})
}
