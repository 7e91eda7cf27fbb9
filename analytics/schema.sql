-- name: insert_mapped(table, columns, expressions, source)
-- Inserts the rows of a source, with one expression for each column.
-- example: table = s.verdicts
-- example: columns = campaign, weather
-- example: expressions = campaign, weather::VARCHAR
-- example: source = s.samples
INSERT INTO {table}({columns})
SELECT {expressions}
FROM {source}

-- name: create_in_slice
-- Whether a row has one of the listed levels of each factor. A numeric factor is listed by its bins.
-- setup: DROP MACRO in_slice
CREATE MACRO in_slice(scenario, levels) AS coalesce(list_bool_and(list_transform(
	map_entries(levels::MAP(VARCHAR, VARCHAR[])),
	lambda factor: CASE
		WHEN NOT json_exists(to_json(scenario), '/' || factor.key) THEN error('the row has no factor ' || factor.key)
		ELSE coalesce(list_contains(factor.value, coalesce(
			to_json(scenario) ->> ('/' || factor.key || '__level'),
			to_json(scenario) ->> ('/' || factor.key)
		)), false)
	END
)), true)
