-- name: matchingFiles(pattern)
-- setup: COPY (SELECT 1 AS loss) TO 'rows.csv'
-- example: pattern = '*.csv'
SELECT file
FROM glob($pattern)
ORDER BY file
