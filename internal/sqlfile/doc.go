// Package sqlfile reads named queries from embedded .sql files, and scans their results into structs by column name.
//
// A package keeps the queries of NAME.go in NAME.sql. Each query starts with a header that declares its name and
// parameters, and ends at the next header:
//
//	-- name: accuracy(schema, model, condition)
//	-- The share of correct outcomes of one model line.
//	-- example: condition = true
//	SELECT avg(correct::INTEGER) AS accuracy
//	FROM "$schema".outcomes
//	WHERE model_line = $model AND {condition}
//
// The query decides how an argument is inserted:
//
//	$name     as a literal: a quoted string, a number, a boolean, NULL for a nil pointer, or a list in brackets
//	"$name"   as a quoted identifier
//	{name}    as SQL, which must not contain unquoted text from users
//
// Arguments are inserted as text because the HTTP API and CREATE VIEW take no bound parameters. A query that runs on a
// database connection may also have the placeholders ? and $1, which are left to the driver.
//
// TestEveryQueryPrepares in package analytics prepares every query of the module with the arguments of its example
// lines, and checks that each call names an existing query and passes the declared number of arguments. A wrong name
// or number is therefore a programming error, and panics.
package sqlfile
